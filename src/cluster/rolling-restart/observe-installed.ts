import { isDeepStrictEqual } from 'node:util';
import { distinctUntilChanged, map, type Observable, repeat, timer } from 'rxjs';
import { desiredStateIn } from '../../../machines/desired-state.ts';
import type { NodeObservers } from '../../../machines/effects.ts';
import type { InstalledReading } from '../../../machines/installed-etcd/facts.ts';
import type { NodeEvent } from '../../../machines/node/events.ts';
import type { InstalledFacts } from '../../../machines/rolling-restart/installed-version.ts';
import { lastRequestedSettings } from '../../../machines/rolling-restart/next-settings.ts';
import { readClusterRequests } from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import {
  type InstalledVersions,
  installedOn,
  readInstalledVersions,
} from '../../adapters/etcd/e2d-keys/installed-versions.ts';
import { abortable$ } from '../../adapters/etcd/probes/repeat-probe.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import type { EtcdHost } from '../local-member/host.ts';
import { probeCluster } from '../membership/transfer-leadership.ts';
import type { NodeResources } from '../shared/resources.ts';

type Resources = NodeResources<Partial<Pick<EtcdHost, 'installedVersion'>>>;

const pollIntervalMs = { changing: 2_000, settled: 15_000 };
const timeoutMs = 5_000;

/** Reports the installed etcd versions when they change. The reading is null if it is unknown. */
export function observeInstalled(
  resources: Resources,
  { readsCluster }: NodeObservers['observeInstalled'],
): Observable<NodeEvent> {
  const { clock, scheduler } = resources;
  let pauseMs = 0;
  const read = async (signal: AbortSignal) => {
    pauseMs = pollIntervalMs.changing;
    const reading = await readInstalled(resources, readsCluster, signal);
    if (reading?.reports.followed === reading?.version) pauseMs = pollIntervalMs.settled;
    return reading;
  };
  // The probes report an etcd that does not answer.
  return abortable$((signal) => read(signal).catch(() => null)).pipe(
    repeat({ delay: () => timer(pauseMs, scheduler) }),
    distinctUntilChanged((a, b) => isDeepStrictEqual(a, b)),
    map((reading) => ({ type: 'installed.read', atMs: clock.nowMs(), reading })),
  );
}

/** Returns null if no etcd is installed. */
async function readInstalled(
  resources: Resources,
  readsCluster: boolean,
  signal: AbortSignal,
): Promise<InstalledReading | null> {
  const version = (await resources.host.installedVersion?.(signal)) ?? null;
  if (version === null) return null;
  const stored = await readInstalledVersions(resources.own, { signal, timeoutMs });
  const { memberId: id, version: running } = await resources.own.status({ signal, timeoutMs });
  // Hide this member's outdated report, so that the chart reports again.
  const { [id]: _, ...others } = stored.members;
  const members = installedOn(stored, { id, running }) === null ? others : stored.members;
  const { followed, refusal } = stored;
  const reports = {
    members,
    ...(followed !== undefined && { followed }),
    ...(refusal && { refusal: { ...refusal, message: sanitize(refusal.message) } }),
  };
  const cluster = readsCluster && (await readCluster(resources, stored, signal).catch(() => null));
  return { version, reports, ...(cluster && { cluster }) };
}

async function readCluster(
  resources: Resources,
  stored: InstalledVersions,
  signal: AbortSignal,
): Promise<InstalledFacts> {
  const { record } = await readClusterRequests(resources.own, { signal, timeoutMs });
  const { members, statuses } = await probeCluster(resources, signal);
  const desired = desiredStateIn(record);
  // Members run a requested version whatever they have installed, so it outdates no report.
  const isRequested = lastRequestedSettings(desired).version !== undefined;
  const reports = isRequested ? { members: stored.members } : stored;
  return {
    record: desired,
    members: members.map(({ id, learner }) => {
      const running = learner ? null : (statuses[id]?.version ?? null);
      return { running, installed: installedOn(reports, { id, running }) };
    }),
  };
}
