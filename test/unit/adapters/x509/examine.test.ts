import { describe, expect, test } from 'vitest';
import {
  type CertificateCheck,
  checkCaBundle,
  checkCertificate,
} from '../../../../src/adapters/x509/examine.ts';
import { CertificateAuthority, type KeyPair } from '../../../support/certificates.ts';

const now = new Date('2026-06-01T12:00:00Z');
const minute = (count: number) => new Date(now.getTime() + count * 60_000);
const validity = { from: minute(-60), to: minute(60) };
const root = new CertificateAuthority('root', validity);
const other = new CertificateAuthority('other', validity);
const good = root.issue('etcd server', ['10.0.0.1', '127.0.0.1'], {
  dnsNames: ['db1.example', '*.db.example'],
  ...validity,
});

function files(pair: KeyPair, bundle: string): CertificateCheck {
  return {
    certificate: { path: '/etc/s.crt', pem: pair.certificate },
    key: { path: '/etc/s.key', pem: pair.key },
    authorities: { path: '/etc/ca.crt', pem: bundle },
    purposes: ['server', 'client'],
    hosts: ['10.0.0.1'],
    now,
  };
}

const base = files(good, root.certificate);

/** `code: sentence` of each flaw. */
function problemsOf(request: CertificateCheck): readonly string[] {
  return checkCertificate(request).map(({ code, sentence }) => `${code}: ${sentence}`);
}

describe('finds no flaw', () => {
  const chained = new CertificateAuthority('between', { ...validity, below: root });
  const below = chained.issue('peer', ['10.0.0.1'], validity);

  test.each<[string, CertificateCheck]>([
    ['with a plain pair', base],
    ['without a key or CAs to check against', { ...base, key: undefined, authorities: undefined }],
    ['with a bundle of two CAs', files(good, other.certificate + root.certificate)],
    ['with a DNS name', { ...base, hosts: ['db1.example', 'DB1.example', 'x.db.example'] }],
    [
      'without an extended key usage',
      files(root.issue('x', ['10.0.0.1'], { ...validity, usages: null }), root.certificate),
    ],
    [
      'if it becomes valid within the allowed clock skew',
      files(root.issue('x', ['10.0.0.1'], { ...validity, from: minute(4) }), root.certificate),
    ],
    [
      'with an intermediate CA in the file',
      files({ ...below, certificate: below.certificate + chained.certificate }, root.certificate),
    ],
    ['with a trusted intermediate CA', files(below, chained.certificate)],
  ])('%s', (_, request) => {
    expect(problemsOf(request)).toEqual([]);
  });
});

describe('each flaw has its own message', () => {
  const leaf = (options: Parameters<CertificateAuthority['issue']>[2]) =>
    files(root.issue('x', ['10.0.0.1'], { ...validity, ...options }), root.certificate);
  const pem = (text: string) => ({ path: '/etc/s.crt', pem: text });
  const key = (text: string) => ({ path: '/etc/s.key', pem: text });
  const oldRoot = new CertificateAuthority('root', { from: minute(-90), to: minute(-1) });
  const below = new CertificateAuthority('between', { ...validity, below: root });

  test.each<[CertificateCheck, string]>([
    [
      { ...base, certificate: pem('') },
      'no-certificate: The file /etc/s.crt contains no certificate.',
    ],
    [
      { ...base, certificate: pem(good.certificate.replace('MII', 'AAA')) },
      'unreadable-certificate: Cannot use /etc/s.crt: Cannot parse ' + 'certificate 1 in the file.',
    ],
    [
      { ...base, key: key(good.certificate) },
      'unreadable-key: The file /etc/s.key contains no readable private key.',
    ],
    [
      { ...base, key: key('-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n') },
      'unreadable-key: The private key /etc/s.key is password-protected, which etcd does ' +
        'not support.',
    ],
    [
      { ...base, key: key(root.key) },
      'key-mismatch: The private key /etc/s.key does not match the certificate /etc/s.crt.',
    ],
    [
      leaf({ rsaBits: 1024 }),
      'weak-key: The RSA key of the certificate /etc/s.crt has only 1024 bits.',
    ],
    [
      leaf({ to: minute(-1) }),
      'expired: The certificate /etc/s.crt expired on 2026-06-01T11:59:00Z.',
    ],
    [
      leaf({ from: minute(6) }),
      'not-yet-valid: The certificate /etc/s.crt is not valid before 2026-06-01T12:06:00Z, ' +
        "and this machine's clock shows 2026-06-01T12:00:00Z.",
    ],
    [
      files(good, other.certificate),
      'unknown-authority: The certificate /etc/s.crt was not signed by any CA in ' +
        '/etc/ca.crt: its issuer is "CN=root".',
    ],
    [
      files(good, new CertificateAuthority('root', validity).certificate),
      'unknown-authority: The certificate /etc/s.crt was not signed by any CA in ' +
        '/etc/ca.crt: the CA named "CN=root" in that file has a different key.',
    ],
    [
      files(below.issue('x', ['10.0.0.1'], validity), root.certificate),
      'unknown-authority: The certificate /etc/s.crt was not signed by any CA in ' +
        '/etc/ca.crt: its issuer is "CN=between".',
    ],
    [
      files(oldRoot.issue('x', ['10.0.0.1'], validity), oldRoot.certificate),
      'expired-authority: The certificate /etc/s.crt was signed by the CA "CN=root" in ' +
        '/etc/ca.crt, which is only valid from 2026-06-01T10:30:00Z to 2026-06-01T11:59:00Z.',
    ],
    [
      leaf({ usages: ['server'] }),
      'wrong-usage: The certificate /etc/s.crt cannot be used by a client: it lacks the ' +
        'extended key usage clientAuth.',
    ],
    [
      leaf({ usages: ['client'] }),
      'wrong-usage: The certificate /etc/s.crt cannot be used by a server: it lacks the ' +
        'extended key usage serverAuth.',
    ],
    [
      { ...base, hosts: ['10.0.0.1', '10.0.0.2', 'a.b.db.example', 'etcd server'] },
      'wrong-host: The certificate /etc/s.crt is not valid for 10.0.0.2, a.b.db.example, ' +
        'etcd server: it lists only db1.example, *.db.example, 10.0.0.1, 127.0.0.1.',
    ],
    [
      {
        ...files(root.issue('db9.example', [], validity), root.certificate),
        hosts: ['db9.example'],
      },
      'wrong-host: The certificate /etc/s.crt is not valid for db9.example: it lists no hosts.',
    ],
    [
      files(root.issue('x', [], { ...validity, dnsNames: ['a\u001b[2J'] }), root.certificate),
      'wrong-host: The certificate /etc/s.crt is not valid for 10.0.0.1: it lists only a?[2J.',
    ],
    [
      {
        ...files(root.issue('x', Array(22).fill('10.0.0.1'), validity), root.certificate),
        hosts: ['10.0.0.2'],
      },
      'wrong-host: The certificate /etc/s.crt is not valid for 10.0.0.2: it lists ' +
        `only ${Array(20).fill('10.0.0.1').join(', ')} and 2 more.`,
    ],
  ])('%#', (request, sentence) => {
    expect(problemsOf(request)).toEqual([sentence]);
    expect(checkCertificate(request)[0]?.remedy).toMatch(/^[A-Z].*\.$/);
  });

  test('and all flaws are reported at once', () => {
    const pair = other.issue('x', [], { ...validity, to: minute(-1), usages: ['server'] });
    const request = files({ ...pair, key: root.key }, root.certificate);
    expect(checkCertificate(request).map(({ code }) => code)).toEqual([
      'key-mismatch',
      'expired',
      'unknown-authority',
      'wrong-usage',
      'wrong-host',
    ]);
  });
});

describe('a CA bundle', () => {
  const bundleProblems = (pem: string) =>
    checkCaBundle({ path: '/etc/ca.crt', pem }).map(({ code, sentence }) => `${code}: ${sentence}`);

  test('may hold several CAs, including an expired one', () => {
    const old = new CertificateAuthority('old', { from: minute(-90), to: minute(-1) });
    expect(bundleProblems(root.certificate + old.certificate)).toEqual([]);
    expect(problemsOf(files(good, old.certificate + root.certificate))).toEqual([]);
  });

  test.each([
    ['', 'no-certificate: The file /etc/ca.crt contains no certificate.'],
    [
      root.certificate + good.certificate,
      'no-authority: The certificate "CN=etcd server" in /etc/ca.crt is not a CA certificate.',
    ],
    [
      root.certificate + root.key,
      'not-only-certificates: The CA file /etc/ca.crt contains PEM blocks that are not ' +
        'certificates.',
    ],
  ])('%#', (pem, sentence) => {
    expect(bundleProblems(pem)).toEqual([sentence]);
  });

  test('a non-CA certificate cannot sign others, even if its own chain is valid', () => {
    const forger = new CertificateAuthority('leaf', {
      ...validity,
      below: root,
      isCa: false,
    });
    const forged = forger.issue('x', ['10.0.0.1'], validity);
    const chain = { ...forged, certificate: forged.certificate + forger.certificate };
    const messages = [expect.stringMatching(/^unknown-authority: .* its issuer is "CN=leaf"\.$/)];
    expect(problemsOf(files(chain, root.certificate))).toEqual(messages);
    expect(problemsOf(files(forged, root.certificate + forger.certificate))).toEqual([
      expect.stringMatching(/^unknown-authority: /),
    ]);
  });
});
