import { sayOn } from '../advice/render.ts';
import { runThere, words } from '../advice/wording.ts';
import type { ClusterView, NodeContext } from '../context.ts';
import type { ClusterDesiredState, EtcdSettings } from '../desired-state.ts';
import type { EtcdLaunch, Member, Peer } from '../facts.ts';
import { ownStatus } from '../local-member/status.ts';
import { healthyVoters, isNodeOfMember, memberName } from '../quorum.ts';
import type { RestartReport } from '../status-report.ts';
import { hasDowngrade, minorOf, versionConflictOfMember } from '../versions/version-conflicts.ts';
import type { SettingsView } from './context.ts';
import { describeFallback, type Fallback, withdrawalAdvice, withFullStop } from './fallback.ts';
import { nextSettings, noSettingsHash, settingsHash } from './next-settings.ts';

/** The hash of the settings that are currently requested for this member. */
export function requestedSettingsHash({ identity }: Pick<NodeContext, 'identity'>): string {
  return settingsHash(nextSettings(identity), identity.memberId);
}

/** etcd failed to start on this node with the currently requested settings. */
export function refusesSettings(context: SettingsView): boolean {
  return (
    context.refusedSettings !== null && context.refusedSettings === requestedSettingsHash(context)
  );
}

/** A download can fail transiently, so it counts as a blocker only after this many attempts. */
const downloadAttempts = 3;

/**
 * Returns why the preflight blocks a restart with the requested settings, or null (S27). The text
 * follows "etcd on NAME".
 */
function ownBlocker(context: SettingsView): string | null {
  const { settingsBlocker, refusedSettings } = context;
  const { fault, deniedRestarts, turn } = context.restart;
  if (settingsBlocker?.mark === refusedSettings && refusesSettings(context)) {
    return `was not restarted: ${settingsBlocker.cause}`;
  }
  // While etcd restarts, its version is unknown, so the binary only seems to be missing.
  if (fault?.work !== 'order' || turn !== null || !etcdIsMissing(context)) return null;
  const isTransient = fault.code === 'E2D_ETCD_NOT_FOUND' && deniedRestarts < downloadAttempts;
  return isTransient ? null : `was not restarted: ${fault.message}`;
}

/** Returns the fallback from the settings that are requested now, or null if there was none. */
function ownFallback(context: SettingsView): Fallback | null {
  const { fallback } = context;
  return fallback && fallback.mark === requestedSettingsHash(context) ? fallback : null;
}

/**
 * Returns the settings for etcd's next start. These are the requested ones, or the previous ones if
 * etcd rejected those or the new version still has to be downloaded.
 */
function ownSettings(context: SettingsView): EtcdSettings {
  const { identity } = context;
  const { wantedSettings, ...withoutRequest } = identity;
  const isDue = hasBinaryForLaunch(context) && !waitsForDowngrade(context);
  return nextSettings(refusesSettings(context) || !isDue ? withoutRequest : identity);
}

/** `etcdVersion` is the version that e2d last found installed, which may not be the running one. */
function hasBinaryForLaunch(context: SettingsView): boolean {
  const { fetchedEtcd, etcdVersion } = context;
  return (
    !versionChanges(context) ||
    fetchedEtcd === requestedVersion(context) ||
    !lacksBinary(etcdVersion || undefined, context)
  );
}

/** An earlier minor version is requested, so etcd must downgrade its data first (S23). */
export function isDowngradeRequested({ identity }: Pick<NodeContext, 'identity'>): boolean {
  const [from, to] = [identity.settings?.version, requestedVersion({ identity })];
  return from !== undefined && to !== null && hasDowngrade(from, to);
}

/** An earlier version may only start under the restart lock, after the data is downgraded (S23). */
function waitsForDowngrade(context: SettingsView): boolean {
  const { turn } = context.restart;
  if (!isDowngradeRequested(context) || hasRequestedMinor(context)) return false;
  const isDowngraded = context.loweredSettings === requestedSettingsHash(context);
  return !isDowngraded || turn === null || turn.leaseId === null || !turn.isUsed;
}

/** `etcdVersion` alone is not enough: the data may have been upgraded since it was found. */
function hasRequestedMinor(context: SettingsView): boolean {
  const { etcdVersion, probedVersion = etcdVersion, data } = context;
  const versions = data.kind === 'readable' ? [etcdVersion, probedVersion] : [etcdVersion];
  return versions.every((version) => minorOf(version) === requestedMinor(context));
}

/** Returns the requested minor version, such as `3.5`, or an empty string. */
export function requestedMinor(context: Pick<NodeContext, 'identity'>): string {
  const version = requestedVersion(context);
  return version === null ? '' : minorOf(version);
}

/** Returns the settings for a launch of etcd and their hash, if there are any. */
export function settingsOfLaunch(
  context: SettingsView,
): Pick<EtcdLaunch, 'settings' | 'isVersionChange' | 'fallback'> {
  const settings = ownSettings(context);
  const mark = settingsHash(settings, context.identity.memberId);
  const { flags, version } = settings;
  const fallback = refusesSettings(context) ? ownFallback(context) : null;
  const isVersionChange =
    versionChanges(context) &&
    mark === requestedSettingsHash(context) &&
    context.data.kind === 'readable';
  return {
    ...(mark !== noSettingsHash && { settings: { flags, ...(version && { version }), mark } }),
    ...(isVersionChange && { isVersionChange }),
    ...(fallback && { fallback: { mark: fallback.mark, reason: fallback.reason } }),
  };
}

/**
 * This member is the next to restart with new settings. The leader goes last, so that leadership
 * moves only once. The rolling restart stops if etcd rejects the settings on any node.
 */
export function settingsAreDue(context: SettingsView): boolean {
  const { startedWith, identity, observation } = context;
  // This runs at every step of the chart, and almost always nothing is requested.
  if (startedWith === requestedSettingsHash(context) || refusesSettings(context)) return false;
  if (cannotRun(nextSettings(identity), context)) return false;
  // A member that joined while nothing was requested does not have to wait for the others.
  if (identity.wantedSettings === undefined) return true;
  const members = observation?.members ?? [];
  if (members.some((member) => isRefusedBy(member, context))) return false;
  if (withoutBinary(members, context).length > 0) return false;
  // The lock is denied while another member is down or joining (S14), and each denial lengthens the
  // back-off.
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

/** etcd is never stopped for a version that cannot read its data (S23). */
function cannotRun({ version }: EtcdSettings, context: SettingsView): boolean {
  const running = ownStatus(context)?.version;
  if (version === undefined || running === undefined || isDowngradeRequested(context)) return false;
  const { members = [], statuses = {} } = context.observation ?? {};
  const versions = Object.values(statuses).map((one) => one.version);
  const all = versions.length < members.length ? [running] : versions;
  return versionConflictOfMember(version, running, all) !== null;
}

interface DesiredView {
  readonly identity: ClusterDesiredState;
}

/** A new version must serve for this long before the next member restarts (S23). */
export const versionTrialMs = 10_000;

/** Returns the etcd version that is requested for all members, or null. */
export function requestedVersion({ identity }: DesiredView): string | null {
  return identity.wantedSettings === undefined ? null : (nextSettings(identity).version ?? null);
}

/** The requested version differs from the previous one. */
export function versionChanges(context: DesiredView): boolean {
  const version = requestedVersion(context);
  return version !== null && version !== context.identity.settings?.version;
}

/**
 * A member with this version needs different binaries for the request. Unless the request changes
 * the version, any patch release of the same minor version is enough, as at every start.
 */
function lacksBinary(running: string | undefined, context: SettingsView): boolean {
  const version = requestedVersion(context);
  if (version === null || running === version) return false;
  return versionChanges(context) || running === undefined || minorOf(running) !== minorOf(version);
}

/**
 * Another etcd version is requested, and this node has not fetched its binaries yet. A member that
 * joined during the upgrade may already run that version. It still has to fetch it, or its restart
 * would use the previous settings again.
 */
function etcdIsMissing(context: SettingsView): boolean {
  if (context.fetchedEtcd === requestedVersion(context)) return false;
  if (lacksBinary(ownStatus(context)?.version, context)) return true;
  return !hasBinaryForLaunch(context) && context.startedWith !== requestedSettingsHash(context);
}

/**
 * Returns the etcd version that all keys are to be copied for, or null. The request was made on
 * this node, or on a peer that has the version by now. Once there is a plan, all nodes have the
 * binaries.
 */
export function versionToCopyFor({
  order,
  identity,
  peers,
}: Pick<NodeContext, 'order' | 'identity' | 'peers'>): string | null {
  if (order?.etcdVersion !== undefined) return order.etcdVersion;
  const requester = peers.find(
    ({ liveness, status, lineage, plan, etcdFetched }) =>
      liveness === 'alive' &&
      status === 'restoring' &&
      lineage === identity.lineage &&
      plan === null &&
      etcdFetched !== undefined,
  );
  return requester?.etcdFetched ?? null;
}

/** Returns the etcd version to download now, or null. */
export function versionToFetch(context: SettingsView): string | null {
  if (etcdIsMissing(context)) return requestedVersion(context);
  if (context.identity.wantedSettings !== undefined) return null;
  const copyVersion = versionToCopyFor(context);
  return copyVersion === context.fetchedEtcd ? null : copyVersion;
}

/**
 * Returns the members that lack the requested binaries. No member restarts until all have them
 * (S23).
 */
function withoutBinary(members: readonly Member[], context: SettingsView): readonly Member[] {
  const version = requestedVersion(context);
  return members
    .filter((member) => isManaged(member, context))
    .filter((member) => {
      if (member.id === context.identity.memberId) return etcdIsMissing(context);
      const peer = context.peers.find((one) => isNodeOfMember(one, member));
      return peer?.etcdFetched !== version && lacksBinary(peer?.etcdVersion, context);
    });
}

/** No member runs the requested settings yet. That is when a version change takes its snapshot. */
export function noneRunsAsRequested(context: SettingsView): boolean {
  return !context.observation?.members.some((member) => runsAsRequested(member, context));
}

/** The member has an e2d. A member without one is never restarted, so no node waits for it. */
function isManaged(member: Member, { identity, peers }: ClusterView): boolean {
  return (
    member.id === identity.memberId ||
    peers.some((peer) => peer.liveness === 'alive' && isNodeOfMember(peer, member))
  );
}

/** The member's node reports that etcd does not start with the requested settings. */
function isRefusedBy(member: Member, context: SettingsView): boolean {
  const { identity, peers } = context;
  if (member.id === identity.memberId) {
    return (ownFallback(context) ?? ownBlocker(context)) !== null;
  }
  const reported = peers.find((peer) => isNodeOfMember(peer, member))?.refusedSettings;
  return reported === settingsHash(nextSettings(identity), member.id);
}

/** The member's node reports that it runs with the requested settings. */
function runsAsRequested(
  member: Member,
  { identity, startedWith, peers }: ClusterView<'startedWith'>,
): boolean {
  const isOwn = member.id === identity.memberId;
  const reported = isOwn
    ? startedWith
    : peers.find((peer) => isNodeOfMember(peer, member))?.settingsMark;
  return reported === settingsHash(nextSettings(identity), member.id);
}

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
 * Returns the settings to announce, and only during a rolling restart. If another member is
 * waiting, they are announced after this node has released the lock, so that its request for the
 * lock succeeds.
 */
export function announcedSettings(context: SettingsView): AnnouncedSettings {
  const { identity, startedWith, hasServed, fetchedEtcd, restart } = context;
  if (identity.wantedSettings === undefined) {
    const isCopied = fetchedEtcd !== null && fetchedEtcd === versionToCopyFor(context);
    return isCopied ? { etcdFetched: fetchedEtcd } : {};
  }
  const isRestartDone = restart.turn === null || allRunAsRequested(context);
  const fallback = ownFallback(context);
  const blocker = ownBlocker(context);
  return {
    ...(hasServed && isRestartDone ? { settingsMark: startedWith } : {}),
    ...(fetchedEtcd === null ? {} : { etcdFetched: fetchedEtcd }),
    ...(blocker && { refusedSettings: requestedSettingsHash(context), fallback: blocker }),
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
      const text = peers.find((peer) => isNodeOfMember(peer, member))?.fallback;
      const name = memberName(member);
      const hint = words`fell back. ${runThere([name], 'status')} for the cause`;
      return sayOn(context.settings.platform)`${name} ${text ?? hint}`;
    });
  // Until the previous binary answers or fails, it is not known whether the fallback works.
  const isDecided = own !== null && (own.hasServed === true || own.failure !== undefined);
  const ownMessage = isDecided ? describeFallback(own) : ownBlocker(context);
  const all = ownMessage === null ? others : [`${identity.name} ${ownMessage}`, ...others];
  return all.map((message) => withFullStop(`etcd on ${message}`));
}

/** Returns the progress of the rolling restart that an operator requested, or null. */
export function restartsUnderWay(context: SettingsView): RestartReport | null {
  const { identity, observation } = context;
  if (identity.wantedSettings === undefined) return null;
  const members = observation?.members ?? [];
  const namesOf = (some: readonly Member[]) => some.map(memberName).toSorted();
  const { fault, lastTurn } = context.restart;
  const refusal = lastTurn?.kind === 'refused' ? lastTurn.refusal.sentence : undefined;
  const why = ownFallback(context)?.reason ?? refusal;
  const unhealthy = members.filter(
    (member) => !healthyVoters(members, observation?.statuses ?? {}).includes(member),
  );
  const lacking = namesOf(withoutBinary(members, context)).join(', ');
  const missingBinaryMessage = `waiting for ${lacking} to prepare etcd ${requestedVersion(context)}`;
  const cause = lacking === '' ? why : missingBinaryMessage;
  const waitReason =
    unhealthy.length === 0 ? cause : `${namesOf(unhealthy).join(', ')} must be healthy first`;
  const blocker = fault?.work === 'order' ? fault.message : waitReason;
  const fallbacks = fallbackMessages(context);
  const refusedBy = namesOf(members.filter((member) => isRefusedBy(member, context)));
  // A node whose etcd is down lists no members.
  const isDown = members.length === 0 && fallbacks.length > 0;
  return {
    edition: identity.edition ?? 0,
    done: namesOf(members.filter((member) => runsAsRequested(member, context))),
    left: namesOf(members.filter((member) => !runsAsRequested(member, context))),
    refusedBy: isDown ? [identity.name] : refusedBy,
    ...(fallbacks.length > 0 && {
      fallbacks,
      advice: withdrawalAdvice(identity, context.settings.platform),
    }),
    ...(blocker === undefined ? {} : { obstacle: blocker }),
  };
}
