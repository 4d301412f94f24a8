import { readFile, rename } from 'node:fs/promises';
import { resolve } from 'node:path';
import { serveTimeoutMs } from '../../../machines/database-time.ts';
import { shellWords } from '../../../machines/shell-quote.ts';
import { versionConflictOfMember } from '../../../machines/versions/version-conflicts.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { type EtcdCluster, probeCluster } from '../membership/transfer-leadership.ts';
import { releaseRefused, unfinishedError } from './errors.ts';
import {
  acquireRestartLock,
  type HandOverHost,
  neverAborts,
  refuseWithoutMargin,
} from './restart.ts';
import { disabledManifestPath } from './supervisor.ts';
import { systemctl } from './systemd.ts';

/** An etcd that is being handed back to the kubelet. */
export interface ReturningEtcd {
  readonly name: string;
  /** The original path of its manifest, from which "e2d adopt" moved it. */
  readonly manifest: string;
  /** The service that runs e2d, if any. */
  readonly service: string | null;
  /** The directory of its WAL files, if that is not `member/wal`. */
  readonly walDir: string | null;
}

/**
 * Throws `E2D_ADOPT_REFUSED` if the kubelet could not start this etcd, or if the cluster cannot
 * spare the member during the restart (S14, S23).
 */
export async function refuseReturn(
  { name, manifest, service, walDir }: ReturningEtcd,
  cluster: EtcdCluster,
  signal: AbortSignal,
): Promise<void> {
  const disabledPath = disabledManifestPath(manifest);
  if (service === null) {
    throw releaseRefused(
      'e2d does not run as a service on this node, so it would keep running alongside the kubelet.',
      `Stop e2d yourself, then restore the manifest: mv ${shellWords([disabledPath, manifest])}`,
    );
  }
  const text = await readFile(disabledPath, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw releaseRefused(
      `Cannot restore ${manifest}: ${disabledPath}, where "e2d adopt" would have moved it, does not exist.`,
      'Pass the original path of the manifest with --manifest.',
    );
  });
  refuseOtherWalDir({ path: disabledPath, text }, walDir);
  const { version } = await cluster.own.status({ signal, timeoutMs: 5_000 });
  const seen = await probeCluster(cluster, signal);
  const memberVersions = Object.values(seen.statuses).flatMap((status) => status?.version ?? []);
  // etcd-manager's manifest lists several versions, and it picks the matching one.
  const manifestVersions = [...text.matchAll(/\betcd:v?(\d+\.\d+\.\d+)/g)].map(
    ([, one = '']) => one,
  );
  const conflicts = manifestVersions.map((one) =>
    versionConflictOfMember(one, version, memberVersions),
  );
  const [conflict = null] = conflicts;
  if (conflict !== null && !conflicts.includes(null)) {
    throw releaseRefused(
      `${disabledPath} would start an incompatible etcd version: ${conflict.sentence} (S23).`,
      `First edit it to use the running version, ${version}.`,
    );
  }
  refuseWithoutMargin(name, seen);
}

/** A join, a restore or a changed option moves the WAL. etcd must not start with the old one. */
export function refuseOtherWalDir(
  { path, text }: { readonly path: string; readonly text: string },
  walDir: string | null,
): void {
  const [, listed] = /^[^#\n]*-wal-dir[= ]["']?([^\s"',\]]+)/m.exec(text) ?? [];
  const isSame =
    walDir === null
      ? listed === undefined || resolve(listed).endsWith('/member/wal')
      : listed !== undefined && resolve(listed) === walDir;
  if (isSame) return;
  throw releaseRefused(
    `${path} would start etcd without its WAL, which is in ${walDir ?? 'the data directory'}.`,
    walDir === null
      ? 'First remove --wal-dir from it.'
      : `First edit it to pass --wal-dir=${walDir}, and to mount that path into the pod.`,
  );
}

/** Stops e2d and its etcd, and waits until the kubelet has started etcd again. */
export async function returnToKubelet(
  { name, manifest, service }: ReturningEtcd,
  cluster: EtcdCluster,
  { signal, uninterrupted }: HandOverHost,
): Promise<void> {
  const { own } = cluster;
  const probe = () => probeCluster(cluster, signal);
  const { dbSizeBytes } = await own.status({ signal, timeoutMs: 5_000 });
  const lock = await acquireRestartLock({ own, name, probe }, signal);
  await uninterrupted(async (waiting) => {
    if (service !== null) await systemctl(['disable', '--now', service], neverAborts);
    await rename(disabledManifestPath(manifest), manifest);
    const untilMs = systemClock.nowMs() + serveTimeoutMs(dbSizeBytes);
    const serves = () => own.status({ signal: waiting, timeoutMs: 1_000 }).catch(() => null);
    while ((await serves()) === null) {
      if (waiting.aborted || systemClock.nowMs() > untilMs) {
        throw unfinishedError(
          `${manifest} was restored, but etcd is not serving yet.`,
          'Wait until it serves before you release other members. Run "journalctl -u kubelet" ' +
            'for details.',
        );
      }
      await pause(500, systemClock, waiting).catch(() => undefined);
    }
    await lock.release(own);
  });
}
