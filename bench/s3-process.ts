/**
 * Runs an S3 server in a separate process. Prints its URL, and exits when stdin closes. Given a
 * path, it serves TLS, and writes its CA certificate there.
 */
import { writeFileSync } from 'node:fs';
import { CertificateAuthority } from '../test/support/certificates.ts';
import { LoopbackBlock } from '../test/support/loopback.ts';
import { startS3Server } from '../test/support/s3-server/s3-server.ts';

const [caFile] = process.argv.slice(2);
const [host, authority] = [new LoopbackBlock().next(), new CertificateAuthority()];
if (caFile !== undefined) writeFileSync(caFile, authority.certificate);
const server = await startS3Server({
  host,
  buckets: ['bench'],
  credentials: [{ accessKeyId: 'bench', secretAccessKey: 'bench-secret' }],
  ...(caFile !== undefined && { tls: authority.issue('s3', [host]) }),
});
console.log(server.url);
process.stdin.resume().once('end', () => void server.close());
