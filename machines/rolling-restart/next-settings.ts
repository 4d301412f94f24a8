import type { ClusterOrders, EtcdSettings } from '../cluster-orders.ts';
import { digestOf } from '../digest.ts';
import type { VersionCopy } from '../version-copy.ts';

const none: EtcdSettings = { flags: {} };

/** Raft's time-outs in milliseconds, as etcd has them by itself. */
const timeouts = { 'heartbeat-interval': 100, 'election-timeout': 1_000 } as const;

/**
 * Returns the settings that every member is to run with next. Members restart one after the other,
 * and the heartbeats of those that are first must suit those that are last: so election time-outs
 * are raised everywhere before heartbeats, and lowered after them. Versions of etcd that cannot
 * live with one another are kept apart by those between.
 */
export function nextSettings({
  settings = none,
  wantedSettings,
}: Pick<ClusterOrders, 'settings' | 'wantedSettings'>): EtcdSettings {
  if (wantedSettings === undefined) return settings;
  const { via = [], ...wanted } = wantedSettings;
  const [stop] = via.slice(via.indexOf(settings.version ?? '') + 1);
  if (stop !== undefined) return { ...settings, version: stop };
  const [now, then] = [timeoutsIn(settings), timeoutsIn(wanted)];
  const between = {
    heartbeat: Math.min(now.heartbeat, then.heartbeat),
    election: Math.max(now.election, then.election),
  };
  const isAt = (one: typeof now) =>
    one.heartbeat === between.heartbeat && one.election === between.election;
  if (isAt(now) || isAt(then)) return wanted;
  const flags = {
    ...wanted.flags,
    'heartbeat-interval': String(between.heartbeat),
    'election-timeout': String(between.election),
  };
  return { ...wanted, flags: inOrder(flags) };
}

/** Returns the settings that were ordered last, whether or not every member has them yet. */
export function settingsOrdered({
  settings = none,
  wantedSettings = settings,
}: Pick<ClusterOrders, 'settings' | 'wantedSettings'>): EtcdSettings {
  return wantedSettings;
}

/**
 * Returns the settings of before as a restored cluster is to have them: as an order, for its etcd
 * may be another one by now that does not take them, and then goes on without. Where it was
 * restored for a version of etcd, it begins with that.
 */
export function settingsAnew(
  before: Pick<EtcdSettings, 'flags'> | undefined,
  { etcdVersion: version }: Partial<VersionCopy> = {},
): Pick<ClusterOrders, 'settings' | 'wantedSettings'> {
  const { flags = {} } = before ?? {};
  const own = version === undefined ? {} : { version };
  return {
    ...(version === undefined ? {} : { settings: { flags: {}, version } }),
    ...(Object.keys(flags).length === 0 ? {} : { wantedSettings: { flags, ...own } }),
  };
}

/** Returns the time-outs of raft that an etcd with these settings has, in milliseconds. */
export function timeoutsIn({ flags }: EtcdSettings) {
  const of = (flag: keyof typeof timeouts) => Number(flags[flag] ?? timeouts[flag]);
  return { heartbeat: of('heartbeat-interval'), election: of('election-timeout') };
}

/** Returns the versions of etcd that a member may have been told to run: the former one first. */
export function versionsOrdered(
  orders: Pick<ClusterOrders, 'settings' | 'wantedSettings'> | null,
): readonly string[] {
  const { settings = none } = orders ?? {};
  const { version } = nextSettings(orders ?? {});
  return [settings.version, version].filter((one) => one !== undefined);
}

/** Returns the flags in the order of their names, so that equal ones look alike everywhere. */
export function inOrder(flags: EtcdSettings['flags']): EtcdSettings['flags'] {
  return Object.fromEntries(Object.entries(flags).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The mark of an etcd that was started without any shared settings. */
export const unmarked = '0';

/**
 * Returns a mark of the settings that a member's etcd is started with. Another mark means that it
 * has to restart: for other flags, or because an operator wants it to.
 */
export function markOf(settings: EtcdSettings, memberId: string | null): string {
  const { flags, version, restarts = {} } = settings;
  const restart = restarts[memberId ?? ''] ?? 0;
  if (restart === 0 && version === undefined && Object.keys(flags).length === 0) return unmarked;
  return digestOf(JSON.stringify([flags, restart, version])).slice(0, 8);
}
