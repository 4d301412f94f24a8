import type { StoreReading } from '../backup/snapshot-facts.ts';
import type { HostSurvey, OwnData } from '../disk-facts.ts';
import { withoutNeedlessRestore } from '../lifecycle/going-back.ts';
import { firstLaunchNeverServed } from '../member/status.ts';
import type { CloudPlace } from '../probe-facts.ts';
import { anyData, type NodeContext, type Update } from './context.ts';
import { beforeLaunch } from './identities.ts';

/** Takes in one look at this node's disks. */
export function takeSurvey(context: NodeContext, survey: HostSurvey): Update {
  const condemned = stillCondemned(context, survey);
  const data = dataSeen(context, survey, condemned);
  // Nothing was ever acknowledged from here, so the launch may be made again (S18).
  const isUnused =
    data.kind === 'none' && (survey.abandonedStart || firstLaunchNeverServed(context));
  return {
    dataIsSeen: true,
    condemned,
    occupied: survey.occupied ?? null,
    lostAddress: survey.lostAddress ?? null,
    data,
    identity: isUnused
      ? beforeLaunch(context.identity)
      : withoutNeedlessRestore(context.identity, data),
    etcdVersion: survey.etcd?.version ?? context.etcdVersion,
    lastEtcdVersion: survey.etcd === undefined ? context.lastEtcdVersion : survey.etcd.last,
    ...takePlace(context, survey.place),
  };
}

/** Takes in what the cloud has said of this machine since the start, if anything. */
export function takePlace({ settings }: NodeContext, place: CloudPlace | undefined): Update {
  if (place === undefined) return {};
  const { machineIsUnknown: _, ...known } = settings;
  // A zone that the operator named stands.
  return { settings: { ...place, ...known } };
}

/**
 * Returns etcd's verdict that its data is damaged, while it is about the same data: data that was
 * repaired or replaced is judged anew.
 */
function stillCondemned(
  { condemned }: NodeContext,
  { stamp }: HostSurvey,
): NodeContext['condemned'] {
  if (condemned === null || stamp === null) return null;
  return condemned.stamp === null || condemned.stamp === stamp ? { ...condemned, stamp } : null;
}

function dataSeen(
  { adoptedPid }: NodeContext,
  { data, check, checkError }: HostSurvey,
  condemned: NodeContext['condemned'],
): OwnData {
  // Whatever its files look like: an etcd runs on them.
  if (adoptedPid !== null) return data.kind === 'readable' ? data : anyData;
  const seen: OwnData = condemned ? { kind: 'unreadable', problem: condemned.problem } : data;
  if (seen.kind !== 'unreadable' || check === undefined) return seen;
  // etcd's last error often names the wrong file, so the check has precedence.
  const isExplained = typeof check === 'object' && check.damaged !== null;
  const problem = isExplained ? check.problem : seen.problem;
  return { kind: 'unreadable', problem, check, ...(checkError !== undefined && { checkError }) };
}

export function noteUnreadable(_: NodeContext, problem: string): Update {
  return { condemned: { problem, stamp: null }, answer: { kind: 'silent' } };
}

/** Forgets what the cluster and the store answered for the last decision: both are asked again. */
export function forgetOthers({ store }: NodeContext): Update {
  return {
    answer: { kind: 'silent' },
    store: store === 'none' ? 'none' : 'unread',
    storeSentence: null,
    storeOrigin: null,
    storeContent: null,
  };
}

/**
 * Marks the last look at disks and addresses as outdated: once we have acted, the program at our
 * addresses may be our own etcd.
 */
export function forgetSurvey(_: NodeContext): Update {
  return { dataIsSeen: false, occupied: null, lostAddress: null };
}

/** S2: members that have taken another snapshot since they were missed are not lost. */
export function takeStore(
  { indexWhenMissed }: NodeContext,
  { fact, sentence, ...more }: StoreReading,
): Update {
  const { origin = null, content = null, commands } = more;
  const read = { store: fact, storeSentence: sentence, storeOrigin: origin, storeContent: content };
  const areAlive = origin !== null && (origin.raftIndex ?? null) !== indexWhenMissed;
  return {
    ...read,
    storesDiffer: false,
    ...(areAlive && { membersPresumedLost: null }),
    ...(commands && { commandsSeen: commands.map(({ key }) => key) }),
  };
}
