import { isDeepStrictEqual } from 'node:util';
import { catchError, distinctUntilChanged, map, type Observable, of } from 'rxjs';
import type { ControlReading } from '../../../machines/control-files/control-files.ts';
import type { NodeObservers } from '../../../machines/effects.ts';
import { desiredSizeOf } from '../../../machines/membership/size.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import { lastRequestedSettings } from '../../../machines/rolling-restart/next-settings.ts';
import { readAgreedSpec } from '../../adapters/etcd/e2d-keys/agreed-spec.ts';
import { readClusterRequests } from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { abortable$, repeatProbe$ } from '../../adapters/etcd/probes/repeat-probe.ts';
import type { ReadOnlySnapshotHost } from '../backup/host.ts';
import { readControl } from '../backup/listing/read-control.ts';
import { requireBackupStore } from '../backup/require-backup-store.ts';
import type { NodeResources } from '../shared/resources.ts';
import { toErrorInfo } from '../shared/to-error-data.ts';

/** An operator should see within a minute that a command has been picked up. */
const maxReadIntervalMs = 30_000;
const timeoutMs = 5_000;

/**
 * Reads the control files and the cluster's own state every 30 seconds, or at the snapshot interval
 * if that is shorter.
 */
export function observeControl(
  resources: NodeResources<ReadOnlySnapshotHost>,
  { lineage }: NodeObservers['observeControl'],
): Observable<NodeEvent> {
  const { clock, config, scheduler } = resources;
  const everyMs = Math.min(config.snapshots?.intervalMs ?? maxReadIntervalMs, maxReadIntervalMs);
  const read = () =>
    abortable$((signal) => readControlAndCluster(resources, lineage, signal)).pipe(
      catchError((error) => of(toErrorInfo(error))),
    );
  return repeatProbe$({ everyMs$: of(everyMs), scheduler }, read).pipe(
    distinctUntilChanged((a, b) => isDeepStrictEqual(a, b)),
    map((reading) => ({ type: 'control.read', atMs: clock.nowMs(), reading })),
  );
}

async function readControlAndCluster(
  { own: localEtcd, host, config }: NodeResources<ReadOnlySnapshotHost>,
  lineage: string,
  signal: AbortSignal,
): Promise<ControlReading> {
  const bounds = { signal, timeoutMs };
  const agreed = await readAgreedSpec(localEtcd, lineage, bounds);
  const { record } = await readClusterRequests(localEtcd, bounds);
  const desired = {
    memberCount: desiredSizeOf(record),
    etcdVersion: lastRequestedSettings(record).version ?? '',
  };
  const objects = await requireBackupStore(host).openControl(signal);
  const restoredFrom = record.parent?.snapshotId;
  const requiresEncryption = Boolean(config.snapshots?.encryptionKeyFile);
  return {
    files: await readControl(objects, { signal, requiresEncryption }),
    agreed,
    ordered: desired,
    ...(restoredFrom === undefined ? {} : { restoredFrom }),
  };
}
