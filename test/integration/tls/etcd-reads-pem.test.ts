import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { get } from 'node:https';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  checkEtcdCanRead,
  type PemContent,
} from '../../../src/adapters/x509/etcd-compatibility.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { EtcdProcess } from '../../support/etcd-launcher.ts';
import { freePort } from '../../support/free-port.ts';
import { LoopbackBlock } from '../../support/loopback.ts';
import { pemForms } from '../../support/pem-forms.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { waitUntil } from '../../support/wait-until.ts';

type Files = Record<PemContent, Buffer | string>;

const host = new LoopbackBlock().next();
const ca = new CertificateAuthority();
const pair = ca.issue('etcd', [host]);
const clean = { ...pair, ca: ca.certificate };
const contents = ['certificate', 'key', 'ca'] as const;

/** Returns e2d's problems with the files, and whether a real etcd serves a client with them. */
async function verdictsOn(files: Files) {
  const directory = temporaryDirectory('pem');
  const at = (content: PemContent) => join(directory, content);
  for (const content of contents) await writeFile(at(content), files[content]);
  const peerHost = new LoopbackBlock().next();
  const clientUrl = `https://${host}:${await freePort(host)}`;
  const peerUrl = `http://${peerHost}:${await freePort(peerHost)}`;
  const etcd = new EtcdProcess(directory, 'one', { clientUrl, peerUrl });
  onTestFinished(async () => {
    await etcd.kill();
  });
  etcd.start('new', `one=${peerUrl}`, [
    ...['--cert-file', at('certificate'), '--key-file', at('key')],
    ...['--trusted-ca-file', at('ca'), '--client-cert-auth'],
  ]);
  const outcome = await waitUntil(() => outcomeOf(etcd), {
    what: 'etcd answers, rejects the client or exits',
    withinMs: 30_000,
    explain: () => etcd.log(),
  });
  const problems = await Promise.all(contents.map((one) => checkEtcdCanRead(at(one), one)));
  return { etcd: outcome, e2d: problems.flat().map(({ sentence }) => sentence) };
}

async function outcomeOf(etcd: EtcdProcess): Promise<'serves' | 'fails' | null> {
  if (!existsSync(`/proc/${etcd.pid}`)) return 'fails';
  // Node.js refuses an RSA key of 1024 bits by default, and the question is what etcd accepts.
  const ciphers = 'DEFAULT:@SECLEVEL=1';
  const tls = { ca: clean.ca, cert: pair.certificate, key: pair.key, agent: false, ciphers };
  return new Promise((resolve) => {
    get(`${etcd.clientUrl}/version`, { ...tls, signal: AbortSignal.timeout(5_000) }, (response) => {
      response.resume();
      resolve('serves');
    }).on('error', ({ message }) => resolve(/alert/.test(message) ? 'fails' : null));
  });
}

const forms = Object.entries(pemForms).map(([name, form]) => ({ name, ...form }));

test.each(forms.filter(({ cause }) => cause === null))(
  'both etcd and e2d accept files with $name',
  async ({ save }) => {
    const files = { certificate: save(pair.certificate), key: save(pair.key), ca: save(clean.ca) };
    expect(await verdictsOn(files)).toEqual({ etcd: 'serves', e2d: [] });
  },
);

test.each([
  ['an RSA key of 1024 bits', () => ca.issue('etcd', [host], { rsaBits: 1024 })],
  ['a leaf in a CA file of 150', () => ({ ca: pair.certificate + ca.certificate.repeat(149) })],
])('etcd serves with %s, so e2d must not refuse that', async (_, files) => {
  expect(await verdictsOn({ ...clean, ...files() })).toEqual({ etcd: 'serves', e2d: [] });
});

// etcd parses all three files with the same code, so each form is tried on one of them.
const refused = forms
  .filter(({ cause }) => cause !== null)
  .map((form, at) => ({ ...form, content: contents[at % contents.length] ?? 'ca' }));

test.each(refused)('neither accepts a $content file with $name', async (form) => {
  const { content, save, cause } = form;
  expect(await verdictsOn({ ...clean, [content]: save(clean[content]) })).toEqual({
    etcd: 'fails',
    e2d: [expect.stringContaining(String(cause))],
  });
});

test.each([
  ['ec_paramgen_curve:secp256k1', 'the curve secp256k1'],
  ['ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:explicit', 'explicit curve parameters'],
])('neither accepts a key from OpenSSL with %s', async (option, cause) => {
  const args = `req -x509 -nodes -subj /CN=etcd -keyout - -newkey ec -pkeyopt ${option}`;
  const pem = execFileSync('openssl', args.split(' '), { stdio: 'pipe' });
  expect(await verdictsOn({ ...clean, certificate: pem, key: pem })).toEqual({
    etcd: 'fails',
    e2d: [expect.stringContaining(cause)],
  });
});
