import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  type Authority,
  createCa,
  type IssueOptions,
  type KeyPair,
  openCa,
} from '../../../../src/adapters/x509/authority.ts';
import { pemBlocks } from '../../../../src/adapters/x509/pem.ts';
import { readCertificates } from '../../../../src/adapters/x509/read-certificates.ts';
import { toPem } from '../../../../src/base/files/pem-file.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';

const now = new Date('2030-01-01T12:00:40.500Z');
const hourMs = 3_600_000;
const lifetimeMs = 43_800 * hourMs;
const lifetime = {
  from: new Date('2029-01-01T00:00:00Z'),
  to: new Date('2034-01-01T00:00:00Z'),
};
const leaf: IssueOptions = {
  profile: 'peer',
  commonName: 'etcd peer',
  hosts: ['10.0.0.5'],
  lifetimeMs: 1000 * hourMs,
  now,
};

function read(pem: string) {
  const [certificate] = readCertificates(pem);
  if (certificate === undefined) throw new Error('there is no certificate');
  return certificate;
}

async function make(algorithm: 'ecdsa-p256' | 'rsa-2048' = 'ecdsa-p256', at = now) {
  return createCa({ algorithm, commonName: 'e2d-ca', lifetimeMs, now: at });
}

function refusal(code: string, message: RegExp) {
  return expect.objectContaining({ code, message: expect.stringMatching(message) });
}

let pair: KeyPair;
let ca: Authority;

beforeAll(async () => {
  pair = await make();
  ca = openCa(pair);
});

describe('a new CA', () => {
  test.each([
    ['ecdsa-p256', 'EC PRIVATE KEY', { algorithm: 'ec', curve: 'prime256v1' }],
    ['rsa-2048', 'RSA PRIVATE KEY', { algorithm: 'rsa', bits: 2048 }],
  ] as const)('has a key of the kind %s', async (algorithm, label, key) => {
    const made = await make(algorithm);
    expect(pemBlocks(made.key).map((block) => block.label)).toEqual([label]);
    const certificate = read(made.certificate);
    expect(certificate.key).toMatchObject(key);
    expect(certificate.usages.ca).toBe(true);
    expect(certificate.subject).toBe('CN=e2d-ca');
    expect(certificate.x509.checkPrivateKey(createPrivateKey(made.key))).toBe(true);
    expect(certificate.x509.verify(certificate.x509.publicKey)).toBe(true);
    expect(openCa(made).algorithm).toBe(algorithm);
  });

  test('is valid from five minutes ago, rounded to the minute, until the end of its lifetime', () => {
    const { notBefore, notAfter } = ca;
    expect(notBefore).toEqual(new Date('2030-01-01T11:56:00Z'));
    expect(notAfter).toEqual(new Date(Date.UTC(2034, 11, 31, 12, 0, 40)));
    expect(read(pair.certificate)).toMatchObject({ notBefore, notAfter });
  });
});

describe('an issued certificate', () => {
  test.each([
    ['server', { server: true, client: false }],
    ['peer', { server: true, client: true }],
    ['client', { server: false, client: true }],
  ] as const)('of the profile %s has its usages', async (profile, usages) => {
    const issued = read((await ca.issue({ ...leaf, profile })).certificate);
    expect(issued.usages).toEqual({ ca: false, ...usages });
  });

  test('has its key, and each name once with the right type', async () => {
    const hosts = ['db1.example', '10.0.0.5', 'fd00::5', '10.0.0.5', 'DB1.example', '[fd00:0::5]'];
    const issued = await ca.issue({ ...leaf, organizations: ['e2d:viewers', 'x'], hosts });
    const certificate = read(issued.certificate);
    expect(certificate.names).toEqual({ dns: ['db1.example'], ips: ['10.0.0.5', 'fd00::5'] });
    expect(certificate.subject).toBe('O=e2d:viewers, O=x, CN=etcd peer');
    expect(certificate.issuer).toBe('CN=e2d-ca');
    expect(certificate.x509.checkPrivateKey(createPrivateKey(issued.key))).toBe(true);
    expect(ca.hasSigned(issued.certificate)).toBe(true);
  });

  test('has a unique, positive serial of 20 bytes', async () => {
    const all = await Promise.all(Array.from({ length: 8 }, () => ca.issue(leaf)));
    const serials = all.map(({ certificate }) => read(certificate).serial);
    expect(new Set(serials).size).toBe(8);
    for (const serial of serials) expect(serial).toMatch(/^[4-7][0-9A-F]{39}$/);
  });

  test('has the requested key type', async () => {
    const issued = await ca.issue({ ...leaf, algorithm: 'rsa-2048' });
    expect(read(issued.certificate).key).toMatchObject({ algorithm: 'rsa', bits: 2048 });
    expect(issued.key).toMatch(/^-----BEGIN RSA PRIVATE KEY-----/);
  });

  test('never outlives its CA, and reports that it was shortened', async () => {
    const { isCutShort, notAfter, certificate } = await ca.issue({
      ...leaf,
      lifetimeMs: lifetimeMs + hourMs,
    });
    expect({ isCutShort, notAfter }).toEqual({ isCutShort: true, notAfter: ca.notAfter });
    expect(read(certificate).notAfter).toEqual(ca.notAfter);
    expect((await ca.issue(leaf)).isCutShort).toBe(false);
  });

  test('with a short lifetime is backdated only slightly', async () => {
    const { certificate } = await ca.issue({ ...leaf, lifetimeMs: 120_000 });
    expect(read(certificate)).toMatchObject({
      notBefore: new Date('2030-01-01T12:00:30Z'),
      notAfter: new Date('2030-01-01T12:02:40Z'),
    });
  });

  test('can expire after 2049', async () => {
    const far = new Date('2051-01-01T00:00:00Z');
    const late = openCa(await make('ecdsa-p256', far));
    const { certificate } = await late.issue({ ...leaf, now: far });
    expect(read(certificate).notAfter).toEqual(new Date(far.getTime() + 1000 * hourMs));
  });

  test.each([
    [{ hosts: [] }, /^A peer certificate requires at least one host/],
    [{ profile: 'server', hosts: [] }, /^A server certificate requires at least one host/],
    [{ hosts: ['a b'] }, /"a b" is neither/],
    [{ commonName: '' }, /must have 1 to 64 printable characters, but got ""/],
    [{ commonName: 'x'.repeat(65) }, /must have 1 to 64/],
    [{ organizations: ['a\nb'] }, /but got "a\\nb"/],
  ] as const)('is refused with %j', async (wrong, message) => {
    await expect(ca.issue({ ...leaf, ...wrong })).rejects.toEqual(refusal('E2D_PKI_NAME', message));
  });

  test.each([
    [new Date('2035-01-01T00:00:00Z'), /expired at 2034-12-31T12:00:40.000Z/],
    [
      new Date('2029-01-01T00:00:00Z'),
      /not valid before .* this machine's clock shows 2029-01-01T/,
    ],
  ])('is refused at %s', async (at, message) => {
    await expect(ca.issue({ ...leaf, now: at })).rejects.toEqual(
      refusal('E2D_PKI_AUTHORITY', message),
    );
  });
});

describe('a CA is opened', () => {
  test('with the PKCS#1 key that the Go e2d wrote', async () => {
    const der = await readFile('test/fixtures/e2d-go-snapshots/ca-key.der');
    const pem = toPem('RSA PRIVATE KEY', der);
    const old = openCa({
      certificate: certificateFor(pem),
      key: pem,
    });
    const { certificate } = await old.issue(leaf);
    expect(old.hasSigned(certificate)).toBe(true);
    expect(read(certificate).key.algorithm).toBe('rsa');
  });

  test('from a bundle, by the certificate that matches its key', async () => {
    const other = await make();
    const opened = openCa({
      certificate: `new:\n${other.certificate}old:\n${pair.certificate}`,
      key: pair.key,
    });
    expect(opened.certificate).toBe(pair.certificate);
  });

  test('with keys in PKCS#8 and on larger curves', async () => {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-384' });
    const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
    const opened = openCa({ certificate: certificateFor(key), key });
    expect(opened.hasSigned((await opened.issue(leaf)).certificate)).toBe(true);
  });

  const pem = (type: 'ed25519' | 'weak' | 'other') => {
    const key =
      type === 'ed25519'
        ? generateKeyPairSync('ed25519').privateKey
        : type === 'weak'
          ? generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey
          : generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
    return key.export({ type: 'pkcs8', format: 'pem' }).toString();
  };

  test.each([
    ['of another certificate', { key: pem('other') }, /does not match the CA certificate/],
    ['of an unsupported type', { key: pem('ed25519') }, /type ed25519/],
    ['that is weak', { key: pem('weak') }, /RSA key of 1024 bits; at least 2048 are required/],
    ['that is not a key', { key: 'no key' }, /Cannot read the private key/],
    ['without a certificate', { certificate: '' }, /contains no PEM certificate/],
    [
      'with too many certificates',
      { certificate: toPem('CERTIFICATE', Buffer.alloc(9)).repeat(257) },
      /257/,
    ],
    [
      'with a damaged certificate',
      { certificate: toPem('CERTIFICATE', Buffer.from('3003020101', 'hex')) },
      /Cannot parse the CA certificate/,
    ],
  ])('never with a key %s', (_, wrong, message) => {
    expect(() => openCa({ ...pair, ...wrong })).toThrow(refusal('E2D_PKI_AUTHORITY', message));
  });

  test('never with a certificate that is not a CA', async () => {
    const issued = await ca.issue(leaf);
    expect(() => openCa(issued)).toThrow(
      refusal('E2D_PKI_AUTHORITY', /"etcd peer" is not a CA certificate/),
    );
  });
});

describe('a renewed certificate', () => {
  test.each([
    [{ rsaBits: 3072 }, { modulusLength: 3072 }],
    [{ rsaBits: 1024 }, { modulusLength: 2048 }],
    [{ curve: 'P-384' }, { namedCurve: 'secp384r1' }],
  ])('with %o gets a key that is no weaker', async (key, expected) => {
    const issuer = new CertificateAuthority('other', lifetime);
    const old = issuer.issue('node', ['10.0.0.5'], { ...lifetime, ...key });
    const renewed = await openCa(issuer).renew(old.certificate, { now });
    expect(createPrivateKey(renewed.key).asymmetricKeyDetails).toMatchObject(expected);
  });

  test('keeps its names, usages and lifetime, and gets a new key', async () => {
    const old = await ca.issue({
      ...leaf,
      profile: 'server',
      organizations: ['x'],
      hosts: ['a.b', 'fd00::5'],
      algorithm: 'rsa-2048',
    });
    const later = new Date(now.getTime() + 700 * hourMs);
    const [before, after] = [
      read(old.certificate),
      read((await ca.renew(old.certificate, { now: later })).certificate),
    ];
    const fieldsOf = ({ subject, names, usages, key, issuer }: typeof before) => ({
      subject,
      names,
      usages,
      key,
      issuer,
    });
    expect(fieldsOf(after)).toEqual(fieldsOf(before));
    expect(after.notAfter.getTime() - before.notAfter.getTime()).toBe(700 * hourMs);
    expect(after.serial).not.toBe(before.serial);
    const spki = { type: 'spki', format: 'pem' } as const;
    expect(after.x509.publicKey.export(spki)).not.toBe(before.x509.publicKey.export(spki));
  });

  test.each([1, 10, 119, 3_599, 3_600, 3_660, 86_400])(
    'of %i minutes keeps its lifetime over repeated renewals',
    async (minutes) => {
      let { certificate } = await ca.issue({ ...leaf, lifetimeMs: minutes * 60_000 });
      let at = now;
      for (let time = 0; time < 3; time += 1) {
        at = new Date(at.getTime() + 37_000);
        certificate = (await ca.renew(certificate, { now: at })).certificate;
      }
      const leftMs = read(certificate).notAfter.getTime() - at.getTime();
      expect(Math.abs(leftMs - minutes * 60_000)).toBeLessThan(4_000);
    },
  );

  test('is refused if another CA signed the old one, even a CA with the same name', async () => {
    const foreign = await openCa(await make()).issue(leaf);
    await expect(ca.renew(foreign.certificate, { now })).rejects.toEqual(
      refusal('E2D_PKI_AUTHORITY', /was not signed by the CA "e2d-ca"/),
    );
    await expect(ca.renew('nothing', { now })).rejects.toEqual(
      refusal('E2D_PKI_FILE', /no PEM certificate/),
    );
  });
});

describe('a certificate reissued under another CA', () => {
  const later = new Date(now.getTime() + 700 * hourMs);

  test.each(['ecdsa-p256', 'rsa-2048'] as const)(
    'keeps its %s key, names, usages and lifetime',
    async (algorithm) => {
      const old = await ca.issue({
        ...leaf,
        profile: 'server',
        organizations: ['e2d:viewers', 'x'],
        hosts: ['a.b', 'fd00::5', '10.0.0.5'],
        algorithm,
      });
      const next = openCa(await make('rsa-2048', later));
      const trusted = `${next.certificate}${pair.certificate}`;
      const { certificate, ...result } = next.reissue(old.certificate, { trusted, now: later });
      const [before, after] = [read(old.certificate), read(certificate)];
      expect(after.x509.checkPrivateKey(createPrivateKey(old.key))).toBe(true);
      const identityOf = ({ subject, organizations, names, usages, key }: typeof before) => ({
        subject,
        organizations,
        names,
        usages,
        key,
      });
      expect(identityOf(after)).toEqual(identityOf(before));
      expect(after.serial).not.toBe(before.serial);
      expect([next.hasSigned(certificate), ca.hasSigned(certificate)]).toEqual([true, false]);
      expect(after.x509.checkIssued(new X509Certificate(next.certificate))).toBe(true);
      expect(result).toEqual({ notAfter: after.notAfter, isCutShort: false });
      expect(after.notAfter.getTime() - before.notAfter.getTime()).toBe(700 * hourMs);
      // Reissuing again changes only the dates, so an interrupted run can be repeated.
      const again = next.reissue(certificate, { trusted, now: later, lifetimeMs: hourMs });
      expect(identityOf(read(again.certificate))).toEqual(identityOf(before));
      expect(again.notAfter).toEqual(new Date(later.getTime() - 500 + hourMs));
    },
  );

  test('is refused if no trusted CA signed the old one, even with a matching name', async () => {
    const foreign = await openCa(await make()).issue(leaf);
    const options = { trusted: pair.certificate, now };
    expect(() => ca.reissue(foreign.certificate, options)).toThrow(
      refusal('E2D_PKI_AUTHORITY', /^The certificate to reissue was not signed by a trusted CA/),
    );
    expect(() => ca.reissue('nothing', options)).toThrow(
      refusal('E2D_PKI_FILE', /no PEM certificate/),
    );
  });

  test('is accepted through an intermediate CA that follows it in its file', async () => {
    const root = new CertificateAuthority('top', lifetime);
    const intermediate = new CertificateAuthority('between', { ...lifetime, below: root });
    const old = intermediate.issue('node', ['10.0.0.5'], lifetime);
    const chain = `${old.certificate}${intermediate.certificate}`;
    const options = { trusted: root.certificate, now };
    expect(read(ca.reissue(chain, options).certificate)).toMatchObject({
      commonName: 'node',
      issuer: 'CN=e2d-ca',
    });
    expect(() => ca.reissue(old.certificate, options)).toThrow(/was not signed by a trusted CA/);
  });

  test('is refused for a weak key and for a CA certificate', async () => {
    const old = new CertificateAuthority('old', lifetime);
    const weak = old.issue('node', ['10.0.0.5'], { ...lifetime, rsaBits: 1024 });
    const options = { trusted: old.certificate, now };
    expect(() => ca.reissue(weak.certificate, options)).toThrow(
      refusal('E2D_PKI_AUTHORITY', /has an RSA key of 1024 bits/),
    );
    expect(() => ca.reissue(old.certificate, options)).toThrow(
      refusal(
        'E2D_PKI_FILE',
        /"old" is a CA certificate\. A CA must be rotated, or renewed with --ca/,
      ),
    );
    await expect(ca.renew(pair.certificate, { now })).rejects.toEqual(
      refusal('E2D_PKI_FILE', /"e2d-ca" is a CA certificate/),
    );
  });
});

test('Node.js accepts the whole chain', async () => {
  const issued = new X509Certificate((await ca.issue(leaf)).certificate);
  const own = new X509Certificate(ca.certificate);
  expect(issued.checkIssued(own)).toBe(true);
  expect(issued.checkIP('10.0.0.5')).toBe('10.0.0.5');
  expect(issued.checkIP('10.0.0.6')).toBeUndefined();
});

/** A CA certificate for this key. */
function certificateFor(key: string): string {
  return new CertificateAuthority('old', { key, ...lifetime }).certificate;
}
