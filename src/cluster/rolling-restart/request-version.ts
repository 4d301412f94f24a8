import { lastRequestedSettings } from '../../../machines/rolling-restart/next-settings.ts';
import { withChecksum } from '../../../machines/versions/checksums.ts';
import {
  readClusterRequests,
  requestSettings,
} from '../../adapters/etcd/e2d-keys/cluster-requests.ts';
import { enforcePreflight } from '../../base/preflight/enforce.ts';
import type { EtcdHost, LaunchPlan } from '../local-member/host.ts';
import type { NodeResources } from '../shared/resources.ts';
import { chooseChecksum } from './choose-checksum.ts';
import { changeToVersion, planVersion } from './plan-version.ts';
import { checkRestarts } from './preflight/check-request.ts';
import { versionRefused } from './version-refused.ts';

const timeoutMs = 5_000;

export type VersionHost = Pick<EtcdHost, 'preflight' | 'releases'>;

interface VersionRequest {
  readonly version: string;
  /** The requester's name in the cluster's history. */
  readonly by: string;
  /** True if every node already has this version, so that none needs a checksum. */
  readonly isInstalled?: boolean;
}

/** Checks and requests an etcd version without an operator, as "e2d cluster set" would. */
export async function requestVersion(
  {
    own: etcd,
    endpoints,
    clock,
    host,
    gossip,
    onHashing = () => undefined,
  }: NodeResources<VersionHost>,
  { version, by, isInstalled = false }: VersionRequest,
  signal: AbortSignal,
): Promise<void> {
  const bounds = { signal, timeoutMs };
  const { record } = await readClusterRequests(etcd, bounds);
  const { releases } = host;
  const cacheDir = releases?.cacheDir ?? null;
  const plan = await planVersion(version, { etcd, endpoints, cacheDir, bounds, onHashing });
  // No operator has seen or confirmed what a copy of the keys would lose.
  if ('why' in plan) throw versionRefused(plan.why);
  const { checksum } =
    isInstalled || releases === undefined
      ? {}
      : await chooseChecksum({
          version: plan.to,
          record,
          running: plan.running,
          members: (await etcd.memberList(bounds)).members,
          nodes: gossip?.peers() ?? [],
          readPublished: () => releases.publishedChecksum(plan.to, signal),
        });
  const change = {
    what: `etcd ${plan.to}`,
    changed: changeToVersion(plan),
    since: plan.from,
    checksum,
  };
  const after = {
    ...withChecksum(record, checksum),
    wantedSettings: change.changed(lastRequestedSettings(record)),
  };
  const checkNode = async (launches: LaunchPlan) => host.preflight?.(launches, signal) ?? [];
  const cluster = { own: etcd, endpoints, signal };
  enforcePreflight(await checkRestarts({ before: record, after }, cluster, checkNode));
  await requestSettings(etcd, { by, at: clock.wallTime(), ...change }, bounds);
}
