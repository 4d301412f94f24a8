import { X509Certificate } from 'node:crypto';
import { decodePem } from '../../base/files/pem-file.ts';
import type { CertificateProblem } from './examine.ts';
import { type PemBlock, pemBlocks, pemBlocksForEtcd } from './pem.ts';
import { readRawTlsFile } from './read-tls-file.ts';

/** What etcd loads from a file. */
export type PemContent = 'certificate' | 'key' | 'ca';

const etcdCurves = ['secp224r1', 'prime256v1', 'secp384r1', 'secp521r1'];
const etcdKeyTypes = ['rsa', 'ec', 'ed25519'];
/** The object identifier of a prime field, which only explicit curve parameters contain. */
const primeFieldOid = Buffer.from('06072a8648ce3d0101', 'hex');

/**
 * Returns the problems of a file that e2d can read and etcd cannot. etcd opens the file itself, and
 * silently skips each PEM block that is not in Go's strict format. Rejects with `E2D_TLS_FILE`.
 */
export async function checkEtcdCanRead(
  path: string,
  content: PemContent,
): Promise<readonly CertificateProblem[]> {
  const bytes = await readRawTlsFile(path);
  const isWanted = ({ label }: PemBlock) =>
    content === 'key' ? label.endsWith('PRIVATE KEY') : label === 'CERTIFICATE';
  const wanted = pemBlocks(decodePem(bytes).toString()).filter(isWanted);
  const seen = new Set(pemBlocksForEtcd(bytes).map(({ der }) => der.toString('hex')));
  const skipped = wanted.flatMap(({ der }, at) => (seen.has(der.toString('hex')) ? [] : [at + 1]));
  const [first] = skipped;
  if (first === undefined) {
    const blocksToCheck = { certificate: wanted.slice(0, 1), ca: wanted, key: [] }[content];
    return blocksToCheck.flatMap(({ der }) => keyProblems(path, der, content));
  }
  const isUnusable = content === 'ca' ? skipped.length === wanted.length : first === 1;
  const what = isUnusable
    ? path
    : `${content === 'key' ? 'key' : 'certificate'} ${first} in ${path}`;
  const [cause, remedy] = causeOf(bytes);
  const code = isUnusable ? 'unreadable-by-etcd' : 'skipped-by-etcd';
  return [{ code, path, sentence: `etcd cannot read ${what}, because ${cause}.`, remedy }];
}

function causeOf(bytes: Buffer): readonly [cause: string, remedy: string] {
  const text = bytes.toString();
  const encodingRemedy = 'Save it as UTF-8 without a BOM, and with LF or CRLF line endings.';
  if (!text.includes('-----BEGIN ')) return ['the file is encoded as UTF-16', encodingRemedy];
  if (text.includes('\uFEFF-----')) return ['the file has a byte order mark (BOM)', encodingRemedy];
  if (/-----\r(?!\n)|\r-----/.test(text)) return ['the file has CR line endings', encodingRemedy];
  if (/[^\n]-----(BEGIN|END) |-----(BEGIN|END) [A-Z0-9 ]{1,40}-----[ \t]*\S/.test(text)) {
    return [
      'a BEGIN or END marker is indented or shares its line with other text',
      'Put each marker at the start of its own line.',
    ];
  }
  return ['its base64 text is damaged', 'Copy the file again from its source.'];
}

/** OpenSSL, which e2d uses, supports more keys than Go does. */
function keyProblems(path: string, der: Buffer, content: PemContent): CertificateProblem[] {
  const key = unsupportedKey(der, content);
  if (key === null) return [];
  const message = `etcd cannot read ${path}, because a certificate in it has ${key}.`;
  const remedy = 'Reissue it with an RSA key, or an ECDSA key on the named curve P-256.';
  return [{ code: 'unreadable-by-etcd', path, sentence: message, remedy }];
}

function unsupportedKey(der: Buffer, content: PemContent): string | null {
  try {
    const { asymmetricKeyType: type = '', asymmetricKeyDetails } = new X509Certificate(der)
      .publicKey;
    // Go loads a CA with an unknown key type, but fails on one with an unknown curve.
    if (!etcdKeyTypes.includes(type)) return content === 'ca' ? null : `a key of type ${type}`;
    if (type !== 'ec') return null;
    if (der.includes(primeFieldOid)) return 'a key with explicit curve parameters';
    const curve = asymmetricKeyDetails?.namedCurve ?? '';
    return etcdCurves.includes(curve) ? null : `a key on the curve ${curve}`;
  } catch {
    // `checkCertificate` and `checkCaBundle` report a certificate that cannot be parsed.
    return null;
  }
}
