import { execFileSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../src/adapters/etcd/client/create-endpoint.ts';
import { checkCertificate } from '../../../src/adapters/x509/examine.ts';
import { readCertificates } from '../../../src/adapters/x509/read-certificates.ts';
import { toPem } from '../../../src/base/files/pem-file.ts';
import { expiryAdvice } from '../../../src/cluster/certificates/expiry-advice.ts';
import { readRemoteFiles } from '../../../src/node/admin-api/remote-files.ts';
import { CertificateAuthority, type KeyPair } from '../../support/certificates.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = temporaryDirectory('chains');

const advertised = '203.0.113.5';
const root = new CertificateAuthority('root');
const middle = new CertificateAuthority('middle', { below: root });
const issuing = new CertificateAuthority('issuing', { below: middle });
const leaf = issuing.issue('etcd', [advertised]);
const past = { from: new Date(Date.now() - 2e8), to: new Date(Date.now() - 1e8) };
const expired = new CertificateAuthority('issuing', { below: root, key: issuing.key, ...past });

const pemOf = (...all: { certificate: string }[]) => all.map((one) => one.certificate).join('');
const carrying = (...cas: CertificateAuthority[]) => ({
  ...leaf,
  certificate: pemOf(leaf, ...cas),
});

function file(name: string, content: string): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

/** Runs openssl for certificates that the test CA cannot issue, and returns what it wrote. */
function openssl(command: string): KeyPair {
  execFileSync('openssl', `${command} -out out.crt`.split(' '), { cwd: directory, stdio: 'pipe' });
  const read = (name: string) => readFileSync(join(directory, name), 'utf8');
  return { certificate: read('out.crt'), key: read('out.key') };
}

const p256 = 'ec -pkeyopt ec_paramgen_curve:P-256';
const request = `req -nodes -keyout out.key -subj /CN=made`;
const selfSigned = (key: string, extension = '') =>
  openssl(
    `${request} -config ${file('empty.cnf', '')} -x509 -newkey ${key} -addext subjectAltName=IP:${advertised}${extension}`,
  );

function relabelled(pair: KeyPair, label: string, type: 'pkcs8' | 'sec1'): KeyPair {
  return { ...pair, key: toPem(label, createPrivateKey(pair.key).export({ type, format: 'der' })) };
}

function problemsOf(ca: string, { certificate, key }: KeyPair) {
  return checkCertificate({
    certificate: { path: 'leaf.crt', pem: certificate },
    key: { path: 'leaf.key', pem: key },
    authorities: { path: 'ca.crt', pem: ca },
    purposes: ['server', 'client'],
    hosts: [advertised],
    now: new Date(),
  }).filter(({ code }) => code !== 'weak-key');
}

/** Returns whether gRPC and HTTPS reach a server with the admin API's TLS setup, behind NAT. */
async function connects(ca: string, server: KeyPair, client = server): Promise<boolean[]> {
  const files = await readRemoteFiles({
    caCertFile: file('ca.crt', ca),
    certFile: file('server.crt', server.certificate),
    keyFile: file('server.key', server.key),
  });
  let requests = 0;
  const options = { ...files, requestCert: true, rejectUnauthorized: true, allowHTTP1: true };
  const listener = createSecureServer(options, (_, response) => {
    requests += 1;
    response.writeHead(404).end();
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const url = `https://${advertised}:2379`;
  const { certificate, key } = client;
  const endpoint = createEtcdEndpoint(url, {
    tls: { ca: Buffer.from(ca), certificate: Buffer.from(certificate), key: Buffer.from(key) },
    dialled: new Map([[url, `https://127.0.0.1:${(listener.address() as AddressInfo).port}`]]),
  });
  onTestFinished(() => {
    endpoint.close();
    listener.close();
  });
  const results: boolean[] = [];
  for (const call of [endpoint.status, endpoint.metrics]) {
    const before = requests;
    await call({ timeoutMs: 10_000 }).catch(() => null);
    results.push(requests > before);
  }
  return results;
}

const trusting = (pair: KeyPair): [string, KeyPair] => [pair.certificate, pair];

const usable: Record<string, () => [ca: string, pair: KeyPair]> = {
  'only the issuing intermediate': () => [pemOf(issuing), leaf],
  'only a higher intermediate': () => [pemOf(middle), carrying(issuing)],
  'the root, with a leaf file in any order': () => [pemOf(root), carrying(root, middle, issuing)],
  'a bundle with an expired copy of the CA': () => [pemOf(expired, issuing), leaf],
  'a bundle of 150 CAs': () => [pemOf(root).repeat(149) + pemOf(issuing), leaf],
  'a leaf in the CA file': () => [pemOf(leaf, issuing), leaf],
  'a self-signed leaf': () =>
    trusting(selfSigned(p256, ' -addext basicConstraints=critical,CA:FALSE')),
  'a root of version 1': () => {
    const ca = new CertificateAuthority('made');
    file('root.key', ca.key);
    file('out.key', ca.key);
    file('root.csr', openssl('req -new -key root.key -subj /CN=made').certificate);
    const { certificate } = openssl('x509 -req -in root.csr -signkey root.key');
    return [certificate, ca.issue('etcd', [advertised])];
  },
  'an RSA key of 1024 bits': () => [
    pemOf(issuing),
    issuing.issue('etcd', [advertised], { rsaBits: 1024 }),
  ],
  'a P-521 key': () => trusting(selfSigned('ec -pkeyopt ec_paramgen_curve:P-521')),
  "an Ed25519 key with cfssl's label": () =>
    trusting(relabelled(selfSigned('ed25519'), 'Ed25519 PRIVATE KEY', 'pkcs8')),
  'a key with the wrong label': () => [pemOf(issuing), relabelled(leaf, 'RSA PRIVATE KEY', 'sec1')],
};

test.each(Object.entries(usable))('checks and connections accept %s', async (_, make) => {
  const [ca, pair] = make();
  expect(problemsOf(ca, pair)).toEqual([]);
  expect(await connects(ca, pair)).toEqual([true, true]);
});

test('an intermediate does not vouch for its root or its siblings', async () => {
  const sibling = new CertificateAuthority('sibling', { below: middle });
  const pair = sibling.issue('etcd', [advertised]);
  const stranger = { ...pair, certificate: pemOf(pair, sibling, middle, root) };
  expect(problemsOf(pemOf(issuing), stranger)).toMatchObject([{ code: 'unknown-authority' }]);
  expect(await connects(pemOf(issuing), stranger, leaf)).toEqual([false, false]);
  expect(await connects(pemOf(issuing), leaf, stranger)).toEqual([false, false]);
});

test('a listener must present the advertised host, not the address that is dialled', async () => {
  const pair = issuing.issue('etcd', ['127.0.0.1']);
  expect(await connects(pemOf(issuing), pair)).toEqual([false, false]);
});

test.each([
  ['ca.crt', pemOf(expired), leaf],
  ['leaf.crt', pemOf(root), carrying(expired)],
])('an expired intermediate in %s is named and rejected', async (path, ca, pair) => {
  const sentence = expect.stringContaining(`the CA "CN=issuing" in ${path}, which is only valid`);
  expect(problemsOf(ca, pair)).toMatchObject([{ code: 'expired-authority', sentence }]);
  expect(await connects(ca, pair)).toEqual([false, false]);
});

test('a CA that is limited to servers cannot issue a client certificate', async () => {
  const signer = `-CA ${file('by.crt', root.certificate)} -CAkey ${file('by.key', root.key)}`;
  const { certificate, key } = selfSigned(
    p256,
    ` -addext basicConstraints=CA:TRUE -addext extendedKeyUsage=serverAuth ${signer}`,
  );
  const pair = new CertificateAuthority('made', { key }).issue('etcd', [advertised]);
  const sentence = expect.stringContaining(
    'in ca.crt, which lacks the extended key usage clientAuth',
  );
  expect(problemsOf(certificate, pair)).toMatchObject([{ code: 'wrong-usage', sentence }]);
  expect(await connects(certificate + pemOf(issuing), leaf, pair)).toEqual([false, false]);
});

test('automatic renewal is not promised for an intermediate that expires before its leaf', () => {
  const now = new Date();
  const soon = new CertificateAuthority('issuing', { below: root, to: new Date(+now + 60_000) });
  const signedBy = { path: 'ca.crt', certificates: readCertificates(pemOf(root)) };
  const certificates = readCertificates(pemOf(leaf, soon));
  const expiring = { path: 'leaf.crt', certificates, signedBy, renewedFrom: now, caKeyFile: 'key' };
  expect(expiryAdvice(expiring, now)).toContain('the CA "CN=issuing" in the file');
});
