import { stat } from 'node:fs/promises';
import { uptime } from 'node:os';
import { readTrustedCas, type TrustedCas } from '../../certificates/trusted-cas.ts';
import type { TlsFiles } from '../../config/node-config.ts';
import type { ProcessIdentity } from '../../etcd/process/proc.ts';
import type { StartedFlags } from '../../etcd/process/started-flags.ts';

/** Linux reports a process's start time in these units on every supported architecture. */
const ticksPerSecond = 100;

/**
 * Returns the CAs that a running etcd trusts, so that e2d restarts it when they change. etcd reads
 * them only at its start, so they are unknown if a CA file has changed since.
 */
export async function trustedAtStart(
  { startTime }: ProcessIdentity,
  flags: StartedFlags,
  tls: TlsFiles | null,
  nowMs: number,
): Promise<TrustedCas | undefined> {
  if (tls === null || flags.get('peer-trusted-ca-file') !== tls.peerCaCertFile) return undefined;
  const clientCa = tls.clientCertAuth ? tls.caCertFile : undefined;
  if (flags.get('trusted-ca-file') !== clientCa) return undefined;
  const startedAtMs = nowMs - (uptime() - Number(startTime) / ticksPerSecond) * 1_000;
  for (const file of [tls.peerCaCertFile, clientCa ?? tls.peerCaCertFile]) {
    if ((await stat(file)).ctimeMs >= startedAtMs) return undefined;
  }
  return readTrustedCas(tls);
}
