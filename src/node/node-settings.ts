import type { NodeSettings, SnapshotSettings } from '../../machines/node/settings.ts';
import { digestOf } from '../../machines/plain-data.ts';
import { usualLagEntries } from '../../machines/quorum.ts';
import { e2dVersion } from '../base/config/e2d-version.ts';
import { chartFields } from '../base/config/fields.ts';
import type { NodeConfig, SnapshotConfig } from '../base/config/node-config.ts';
import { parseStoreUrl } from '../base/config/store-url.ts';
import { platformOf } from '../base/errors/say.ts';

/** How long a learner must stay close to the leader before it is promoted (S13). */
const learnerSteadyMs = 100;
/** A longer gap between two observations interrupts the evidence against a member. */
const observationGapMs = 5_000;
/** How long a caught-up learner may take to serve before its etcd is restarted. */
const muteGraceMs = 400;
export const stopGraceMs = 10_000;

/** Returns the chart's input: the operator's settings, and values that are chosen at each start. */
export function settingsOf(
  config: NodeConfig,
  perStart: Pick<NodeSettings, 'nonce' | 'jitter' | 'machine' | 'zone' | 'lifecycleHooks'>,
): NodeSettings {
  const platform = platformOf(process.env);
  const kubernetesNode = process.env['POD_NODE_NAME'];
  return {
    peerUrl: config.urls.peerAdvertise,
    ...(config.tls?.migration ? { peerUrls: bothSchemesOf(config.urls.peerAdvertise) } : {}),
    clientUrl: config.urls.clientAdvertise,
    ...chartFields('node', config),
    ...(config.gossipLabel === null || config.observes ? {} : { hasGossipLabel: true }),
    ...(config.clusterExists && { clusterExists: true }),
    ...(config.login?.isInitial && { initialAuth: true }),
    policy: { ...chartFields('policy', config), learnerLagMaxEntries: usualLagEntries },
    learnerSteadyMs,
    observationGapMs,
    muteGraceMs,
    stopGraceMs,
    keepEtcdOnExit: config.onExit === 'keep-etcd',
    ...(config.onExit === 'leave' ? { leavesOnExit: true } : {}),
    ...(config.etcd.version === null && config.etcd.binDir === null ? {} : { etcdIsNamed: true }),
    ...(config.etcd.binDir === null ? {} : { etcdIsPlaced: true }),
    ...(config.etcd.followsInstalled && !config.observes && { followsInstalled: true }),
    restorePolicy: config.snapshots?.restorePolicy ?? 'auto',
    snapshots: config.snapshots && snapshotSettingsOf(config.snapshots),
    ...(config.restoreFrom && {
      restoreFrom: {
        url: parseStoreUrl(config.restoreFrom.snapshots.url).place,
        point: config.restoreFrom.point,
      },
    }),
    ...(config.kubernetesService && { kubernetesService: config.kubernetesService }),
    ...perStart,
    ...(config.zone === null ? {} : { zone: config.zone }),
    ...(kubernetesNode && { hostMark: digestOf(kubernetesNode).slice(-8) }),
    e2dVersion: e2dVersion(),
    ...('pod' in platform && { platform }),
  };
}

export function snapshotSettingsOf(snapshots: SnapshotConfig): SnapshotSettings {
  return {
    url: parseStoreUrl(snapshots.url).place,
    intervalMs: snapshots.intervalMs,
    ...(snapshots.schedule === null ? {} : { isScheduled: true }),
    ...chartFields('snapshots', snapshots),
    ...(snapshots.backupDelayMs !== null && {
      backupDelayMs: snapshots.backupDelayMs,
      awaitsChangeLog: true,
      keepsWriter: true,
      coversMemberChanges: true,
      buildsDatabase: true,
      ...withoutNulls(chartFields('continuous', snapshots)),
    }),
    ...(snapshots.controlStore ? { controlStore: true } : {}),
  };
}

function withoutNulls<T extends object>(fields: T) {
  const entries = Object.entries(fields).filter(([, value]) => value !== null);
  return Object.fromEntries(entries) as { [K in keyof T]?: NonNullable<T[K]> };
}

function bothSchemesOf(url: string): readonly string[] {
  return ['http:', 'https:'].map((scheme) => url.replace(/^https?:/, scheme));
}
