/** Runs an S3 server in a separate process. Prints its URL, and exits when stdin closes. */
import { startS3Server } from '../test/support/s3-server/s3-server.ts';

const server = await startS3Server({
  buckets: ['bench'],
  credentials: [{ accessKeyId: 'bench', secretAccessKey: 'bench-secret' }],
});
console.log(server.url);
process.stdin.resume().once('end', () => void server.close());
