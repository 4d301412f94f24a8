import type { EtcdSettings } from '../cluster-orders.ts';
import type { ClusterView, NodeContext } from '../context.ts';
import type { EtcdLaunch, Member, Peer } from '../facts.ts';
import { ownStatus } from '../member/status.ts';
import { healthyVoters, isBeside, memberName } from '../quorum.ts';
import type { RestartReport } from '../status-report.ts';
import { hasDowngrade, minorOf, misfitOfMember } from '../versions/fit.ts';
import type { SettingsView } from './context.ts';
import type { Fallback } from './fallback.ts';
import { describeFallback, withdrawalAdvice, withFullStop } from './fallback.ts';
import { markOf, nextSettings, unmarked } from './next-settings.ts';

/** The mark of the settings that are ordered for our member now. */
export function requestedMark({ identity }: Pick<NodeContext, 'identity'>): string {
  return markOf(nextSettings(identity), identity.memberId);
}

/** Tells whether etcd did not start here with the settings that are ordered now. */
export function refusesSettings(context: SettingsView): boolean {
  return context.refusedSettings !== null && context.refusedSettings === requestedMark(context);
}

/** A download can fail by chance, so it counts as a blocker only after this many attempts. */
const downloadAttempts = 3;

/**
 * S27: returns why the preflight keeps this node from restarting with the requested settings, in
 * words that follow "etcd on NAME". Returns null if it does not.
 */
function ownBlocker(context: SettingsView): string | null {
  const { settingsBlocker, refusedSettings } = context;
  const { fault, deniedRestarts } = context.restart;
  if (settingsBlocker?.mark === refusedSettings && refusesSettings(context)) {
    return `was not restarted: ${settingsBlocker.cause}`;
  }
  if (fault?.work !== 'order' || !etcdIsMissing(context)) return null;
  const mayPass = fault.code === 'E2D_ETCD_NOT_FOUND' && deniedRestarts < downloadAttempts;
  return mayPass ? null : `was not restarted: ${fault.message}`;
}

/** Returns the fallback from the settings that are requested now, or null if there was none. */
function ownFallback(context: SettingsView): Fallback | null {
  const { fallback } = context;
  return fallback && fallback.mark === requestedMark(context) ? fallback : null;
}

/**
 * The settings for our etcd's next start: those ordered or, where it refused them, or another
 * version is still to be fetched for its turn, those of before.
 */
function ownSettings(context: SettingsView): EtcdSettings {
  const { identity, fetchedEtcd, etcdVersion } = context;
  const { wantedSettings, ...reached } = identity;
  const isHere =
    !versionChanges(context) ||
    fetchedEtcd === requestedVersion(context) ||
    !lacksBinary(etcdVersion || undefined, context);
  const isDue = isHere && !waitsForStorage(context);
  return nextSettings(refusesSettings(context) || !isDue ? reached : identity);
}

/** S23: tells whether an earlier minor version is ordered, to which etcd takes its data first. */
export function versionGoesDown({ identity }: Pick<NodeContext, 'identity'>): boolean {
  const [from, to] = [identity.settings?.version, requestedVersion({ identity })];
  return from !== undefined && to !== null && hasDowngrade(from, to);
}

/** S23: an earlier version starts only in a turn: before it, the data is made that of it. */
function waitsForStorage(context: SettingsView): boolean {
  const { etcdVersion, restart } = context;
  const { turn } = restart;
  if (!versionGoesDown(context) || minorOf(etcdVersion) === requestedMinor(context)) return false;
  const isLowered = context.loweredSettings === requestedMark(context);
  return !isLowered || turn === null || turn.leaseId === null || !turn.isUsed;
}

/** The minor version that is ordered now, such as `3.5`; empty for none. */
export function requestedMinor(context: Pick<NodeContext, 'identity'>): string {
  const version = requestedVersion(context);
  return version === null ? '' : minorOf(version);
}

/** The settings for a launch of etcd, with their mark; none where there are none. */
export function settingsOfLaunch(
  context: SettingsView,
): Pick<EtcdLaunch, 'settings' | 'isVersionChange' | 'fallback'> {
  const settings = ownSettings(context);
  const mark = markOf(settings, context.identity.memberId);
  const { flags, version } = settings;
  const fallback = refusesSettings(context) ? ownFallback(context) : null;
  const isVersionChange =
    versionChanges(context) && mark === requestedMark(context) && context.data.kind === 'readable';
  return {
    ...(mark !== unmarked && { settings: { flags, ...(version && { version }), mark } }),
    ...(isVersionChange && { isVersionChange }),
    ...(fallback && { fallback: { mark: fallback.mark, reason: fallback.reason } }),
  };
}

/**
 * Tells whether our etcd is the next to restart with other settings. The leader is the last one, so
 * that only one hand-over is needed. Nobody goes on once etcd has refused them on one of the nodes.
 */
export function settingsAreDue(context: SettingsView): boolean {
  const { startedWith, identity, observation } = context;
  // Nearly always nothing is ordered, and this is asked at every step of the chart.
  if (startedWith === requestedMark(context) || refusesSettings(context)) return false;
  if (cannotRun(nextSettings(identity), context)) return false;
  // A member that came while nothing was ordered has nobody to wait for.
  if (identity.wantedSettings === undefined) return true;
  const members = observation?.members ?? [];
  if (members.some((member) => isRefusedBy(member, context))) return false;
  if (withoutBinary(members, context).length > 0) return false;
  // Nobody gets a turn while another member is away, or joins (S14), and who asks in vain asks less
  // often.
  const healthy = healthyVoters(members, observation?.statuses ?? {});
  if (healthy.length < members.length) return false;
  const leaderId = ownStatus(context)?.leaderId;
  const [next] = members
    .filter((member) => isManaged(member, context) && !runsAsRequested(member, context))
    .toSorted(
      (a, b) => Number(a.id === leaderId) - Number(b.id === leaderId) || (a.id < b.id ? -1 : 1),
    );
  return next?.id === identity.memberId;
}

/** S23: never is an etcd ended for a version that cannot go on with its data. */
function cannotRun({ version }: EtcdSettings, context: SettingsView): boolean {
  const running = ownStatus(context)?.version;
  if (version === undefined || running === undefined || versionGoesDown(context)) return false;
  const { members = [], statuses = {} } = context.observation ?? {};
  const versions = Object.values(statuses).map((one) => one.version);
  const all = versions.length < members.length ? [running] : versions;
  return misfitOfMember(version, running, all) !== null;
}

/** The version of etcd that every member is to have now by an order; null where none is named. */
export function requestedVersion({ identity }: Pick<NodeContext, 'identity'>): string | null {
  return identity.wantedSettings === undefined ? null : (nextSettings(identity).version ?? null);
}

/** Tells whether that is another one than before. */
export function versionChanges(context: Pick<NodeContext, 'identity'>): boolean {
  const version = requestedVersion(context);
  return version !== null && version !== context.identity.settings?.version;
}

/**
 * Tells whether a member with this version needs other programs for what is ordered. Where no other
 * version is, any patch level of the same minor version will do, as at every start.
 */
function lacksBinary(running: string | undefined, context: SettingsView): boolean {
  const version = requestedVersion(context);
  if (version === null || running === version) return false;
  return versionChanges(context) || running === undefined || minorOf(running) !== minorOf(version);
}

/** Another version of etcd is ordered, and its programs are not here yet. */
export function etcdIsMissing(context: SettingsView): boolean {
  const isFetched = context.fetchedEtcd === requestedVersion(context);
  return !isFetched && lacksBinary(ownStatus(context)?.version, context);
}

/**
 * The version of etcd that all keys are to be copied for, by an order to this node or to a peer
 * that has it by now; null for none. With a plan for it the programs are everywhere.
 */
export function versionToCopyFor({
  order,
  identity,
  peers,
}: Pick<NodeContext, 'order' | 'identity' | 'peers'>): string | null {
  if (order?.etcdVersion !== undefined) return order.etcdVersion;
  const orderer = peers.find(
    ({ liveness, status, lineage, plan, etcdFetched }) =>
      liveness === 'alive' &&
      status === 'restoring' &&
      lineage === identity.lineage &&
      plan === null &&
      etcdFetched !== undefined,
  );
  return orderer?.etcdFetched ?? null;
}

/** The version of etcd that is to be fetched now; null for none. */
export function versionToFetch(context: SettingsView): string | null {
  if (etcdIsMissing(context)) return requestedVersion(context);
  if (context.identity.wantedSettings !== undefined) return null;
  const copied = versionToCopyFor(context);
  return copied === context.fetchedEtcd ? null : copied;
}

/** S23: the members without the programs of the version ordered, before which nobody restarts. */
function withoutBinary(members: readonly Member[], context: SettingsView): readonly Member[] {
  const version = requestedVersion(context);
  return members
    .filter((member) => isManaged(member, context))
    .filter((member) => {
      if (member.id === context.identity.memberId) return etcdIsMissing(context);
      const peer = context.peers.find((one) => isBeside(one, member));
      return peer?.etcdFetched !== version && lacksBinary(peer?.etcdVersion, context);
    });
}

/** Tells whether nobody runs with what is ordered yet: a snapshot comes before another version. */
export function noneRunsAsRequested(context: SettingsView): boolean {
  return !context.observation?.members.some((member) => runsAsRequested(member, context));
}

/** Tells whether an e2d is beside a member: nobody waits for one that nobody would restart. */
function isManaged(member: Member, { identity, peers }: ClusterView): boolean {
  return (
    member.id === identity.memberId ||
    peers.some((peer) => peer.liveness === 'alive' && isBeside(peer, member))
  );
}

/** Tells whether a member's etcd does not start with what is ordered, by its own node's word. */
function isRefusedBy(member: Member, context: SettingsView): boolean {
  const { identity, peers } = context;
  if (member.id === identity.memberId) {
    return (ownFallback(context) ?? ownBlocker(context)) !== null;
  }
  const told = peers.find((peer) => isBeside(peer, member))?.refusedSettings;
  return told === markOf(nextSettings(identity), member.id);
}

/** Tells whether a member runs with the settings that are ordered now, by its own node's word. */
function runsAsRequested(
  member: Member,
  { identity, startedWith, peers }: ClusterView<'startedWith'>,
): boolean {
  const isOwn = member.id === identity.memberId;
  const told = isOwn ? startedWith : peers.find((peer) => isBeside(peer, member))?.settingsMark;
  return told === markOf(nextSettings(identity), member.id);
}

/** Tells whether every member runs with the settings that are ordered now. */
export function allRunAsRequested(context: ClusterView<'startedWith'>): boolean {
  const { identity, observation } = context;
  if (identity.wantedSettings === undefined || observation === null) return false;
  return observation.members.every((member) => runsAsRequested(member, context));
}

type AnnouncedSettings = Pick<
  Peer,
  'settingsMark' | 'etcdFetched' | 'refusedSettings' | 'fallback'
>;

/**
 * The settings of our etcd as the others are to know them: only while an order is carried out, and
 * once our turn is over, if another member waits for that: it then asks for its own, and not in
 * vain.
 */
export function announcedSettings(context: SettingsView): AnnouncedSettings {
  const { identity, startedWith, hasServed, fetchedEtcd, restart } = context;
  if (identity.wantedSettings === undefined) {
    const isCopied = fetchedEtcd !== null && fetchedEtcd === versionToCopyFor(context);
    return isCopied ? { etcdFetched: fetchedEtcd } : {};
  }
  const isOver = restart.turn === null || allRunAsRequested(context);
  const fallback = ownFallback(context);
  const blocker = ownBlocker(context);
  return {
    ...(hasServed && isOver ? { settingsMark: startedWith } : {}),
    ...(fetchedEtcd === null ? {} : { etcdFetched: fetchedEtcd }),
    ...(blocker && { refusedSettings: requestedMark(context), fallback: blocker }),
    ...(fallback && { refusedSettings: fallback.mark, fallback: describeFallback(fallback) }),
  };
}

/** Returns a message for each node where the requested settings failed or were blocked. */
function fallbackMessages(context: SettingsView): readonly string[] {
  const { identity, peers, observation } = context;
  const own = ownFallback(context);
  const others = (observation?.members ?? [])
    .filter((member) => member.id !== identity.memberId && isRefusedBy(member, context))
    .map((member) => {
      const told = peers.find((peer) => isBeside(peer, member))?.fallback;
      return `${memberName(member)} ${told ?? 'fell back: run "e2d status" there for the cause'}`;
    });
  // Until the previous binary answers or fails, it is not known whether the fallback works.
  const isDecided = own !== null && (own.hasServed === true || own.failure !== undefined);
  const here = isDecided ? describeFallback(own) : ownBlocker(context);
  const all = here === null ? others : [`${identity.name} ${here}`, ...others];
  return all.map((message) => withFullStop(`etcd on ${message}`));
}

/** The progress of the restarts that an operator's order asks for; null where there is none. */
export function restartsUnderWay(context: SettingsView): RestartReport | null {
  const { identity, observation } = context;
  if (identity.wantedSettings === undefined) return null;
  const members = observation?.members ?? [];
  const namesOf = (some: readonly Member[]) => some.map(memberName).toSorted();
  const { fault, lastTurn } = context.restart;
  const refusal = lastTurn?.kind === 'refused' ? lastTurn.refusal.sentence : undefined;
  const why = ownFallback(context)?.reason ?? refusal;
  const away = members.filter(
    (member) => !healthyVoters(members, observation?.statuses ?? {}).includes(member),
  );
  const lacking = namesOf(withoutBinary(members, context)).join(', ');
  const lack = `waiting for ${lacking} to prepare etcd ${requestedVersion(context)}`;
  const hindrance = lacking === '' ? why : lack;
  const awaited =
    away.length === 0 ? hindrance : `${namesOf(away).join(', ')} must be healthy first`;
  const obstacle = fault?.work === 'order' ? fault.message : awaited;
  const fallbacks = fallbackMessages(context);
  const refusedBy = namesOf(members.filter((member) => isRefusedBy(member, context)));
  // A node whose etcd is down lists no members.
  const isDown = members.length === 0 && fallbacks.length > 0;
  return {
    edition: identity.edition ?? 0,
    done: namesOf(members.filter((member) => runsAsRequested(member, context))),
    left: namesOf(members.filter((member) => !runsAsRequested(member, context))),
    refusedBy: isDown ? [identity.name] : refusedBy,
    ...(fallbacks.length > 0 && { fallbacks, advice: withdrawalAdvice(identity) }),
    ...(obstacle === undefined ? {} : { obstacle }),
  };
}
