import type { NodeSettings } from '../../../machines/node/settings.ts';
import { usualLagEntries } from '../../../machines/quorum.ts';
import { e2dVersion } from '../../base/config/e2d-version.ts';
import type { SnapshotConfig } from '../../base/config/node-config.ts';
import { throttledLogger } from '../../base/log/throttled-logger.ts';
import type { BackupHost } from '../../cluster/backup/backup-host.ts';
import { StoreManager } from '../../cluster/backup/manager.ts';
import { revisionOf } from '../../cluster/backup/store-watch.ts';
import { BackupSource, type SourceDeps } from '../../cluster/backup-only/backup-source.ts';
import { usableMemberUrls } from '../../cluster/backup-only/member-urls.ts';
import { snapshotSettingsOf } from '../node-settings.ts';

interface BackupTarget {
  readonly endpoints: readonly string[];
  readonly snapshots: SnapshotConfig;
}

interface BackupOnlyHost extends Omit<SourceDeps, 'urls' | 'clock' | 'backup'> {
  readonly host: BackupHost;
}

/** Connects the parts of `e2d backup`, on a real machine or on a simulated one. */
export function composeBackupOnly(
  { endpoints: urls, snapshots }: BackupTarget,
  { host, ...deps }: BackupOnlyHost,
) {
  const [{ clock }, { log }] = [host, deps];
  const backup: StoreManager = new StoreManager({
    ...host,
    config: { ...snapshots, retention: { ...snapshots.retention, prunesAncestors: true } },
    lineage: async () => source.current?.lineage ?? null,
    revision: async () => source.current && revisionOf(source.current.endpoint),
    otherMembers: {
      urlsOf: (members) => [...usableMemberUrls(members, urls), ...urls],
      dial: deps.dial,
      release: (endpoint) => endpoint.close(),
    },
    runOf: (endpoint) => (endpoint === source.current?.endpoint ? source.current.run : null),
    onProblem: throttledLogger((message) => log.warn({ rule: 'S19' }, message), clock),
    onOtherCluster: (warning) => log.warn({ rule: 'S33' }, `An operator is needed: ${warning}.`),
  });
  const source: BackupSource = new BackupSource({ ...deps, urls, clock, backup });
  return { backup, source };
}

/** The settings that concern membership have no effect, because no chart that reads them runs. */
export function backupOnlySettings(
  { endpoints, snapshots }: BackupTarget,
  startValues: Pick<NodeSettings, 'nonce' | 'jitter'>,
): NodeSettings {
  return {
    sourceEndpoints: endpoints,
    snapshots: snapshotSettingsOf(snapshots),
    clientUrl: endpoints[0] ?? '',
    peerUrl: '',
    requiredSize: 1,
    policy: {
      healthCheckTimeoutMs: 0,
      learnerTimeoutMs: 0,
      maxRemovalsPerHour: 0,
      learnerLagMaxEntries: usualLagEntries,
    },
    learnerSteadyMs: 0,
    observationGapMs: 0,
    muteGraceMs: 0,
    bootstrapTimeoutMs: 0,
    stopGraceMs: 0,
    keepEtcdOnExit: true,
    restorePolicy: 'manual',
    ...startValues,
    e2dVersion: e2dVersion(),
  };
}
