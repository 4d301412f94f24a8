import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { tracedE2d } from './traced-e2d.ts';

export const backupDelaySeconds = 5;

/** Starts a server that prints its URLs. In this process, it would delay the measured writes. */
async function startServer(script: string, args: readonly string[]) {
  const argv = ['--import', 'tsx', join(import.meta.dirname, '..', script), ...args];
  const child = spawn(process.execPath, argv, { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  const [line] = await once(createInterface(child.stdout), 'line', {
    signal: AbortSignal.timeout(120_000),
  });
  const stop = () => {
    child.stdin.end();
    return exited;
  };
  return { urls: String(line), stop };
}

export function startProxies(roundTripMs: number, urls: readonly string[]) {
  return startServer('proxy-process.ts', [String(roundTripMs), ...urls]);
}

/** Starts an empty S3 mock, and returns an e2d command that writes encrypted backups to it. */
export async function startStore(roundTripMs: number) {
  const caFile = join(tmpdir(), 's3-ca.crt');
  const s3 = await startServer('s3-process.ts', [caFile]);
  const proxy = roundTripMs === 0 ? null : await startProxies(roundTripMs, [s3.urls]);
  const keyFile = join(tmpdir(), 'backup.key');
  writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });
  const e2d = tracedE2d({
    AWS_EC2_METADATA_DISABLED: 'true',
    E2D_SNAPSHOT_BACKUP_URL: 's3://bench/e2d/',
    E2D_S3_ENDPOINT: (proxy ?? s3).urls,
    E2D_S3_CA_CERT: caFile,
    E2D_S3_REGION: 'us-east-1',
    E2D_AWS_ACCESS_KEY: 'bench',
    E2D_AWS_SECRET_KEY: 'bench-secret',
    E2D_SNAPSHOT_ENCRYPTION_KEY_FILE: keyFile,
    E2D_BACKUP_DELAY: `${backupDelaySeconds}s`,
    // The restore test has its own phase.
    E2D_SNAPSHOT_VERIFY_INTERVAL: 'off',
  });
  return { e2d, stop: () => Promise.all([proxy?.stop(), s3.stop()]) };
}
