import { runOn, words } from '../advice/wording.ts';
import { distrustOf } from '../backup/encryption.ts';
import type { OfferedPoint, StoreFact } from '../backup/snapshot-facts.ts';
import type { OwnData } from '../disk-facts.ts';
import type { Identity, Peer, PeerLog } from '../facts.ts';
import { lineageOfNode } from '../lifecycle/ancestry.ts';
import { dataClaim } from '../lifecycle/lifecycle-facts.ts';
import { desiredSizeOf } from '../membership/size.ts';
import { joinWithAnd } from '../phrases.ts';
import { quorumOf, runsWithQuorum } from '../quorum.ts';
import {
  type Advice,
  adviceOf,
  type Remedy,
  resetNodes,
  runCommand,
  takeAction,
} from '../remedy.ts';
import { namedPoint, type SuggestedPoint } from '../suggested-command.ts';
import { rankSources, type Survivor } from './rank-sources.ts';
import {
  checkOf,
  conditionOf,
  isBeingChecked,
  type ReportedData,
  reportOfCheck,
  survivorOf,
} from './survivor.ts';

export interface DamageFacts {
  readonly data: OwnData;
  readonly identity: Identity;
  readonly peers: readonly Peer[];
  readonly store: StoreFact;
  /** See `StoreReading.point`. */
  readonly storePoint?: OfferedPoint | null;
  readonly unencryptedPoint?: string | undefined;
  /** The end of this node's log, if its data is intact. */
  readonly log?: PeerLog | undefined;
}

export interface DamageAdvice {
  readonly reason: string;
  /** Null while facts are still being collected. */
  readonly advice: Advice | null;
  /** True if quorum cannot return even when all missing machines do. */
  readonly isPermanent: boolean;
}

type Node = ReportedData &
  Pick<Peer, 'lineage' | 'wasRemoved' | 'mayBeCopy' | 'wasMember'> & { readonly isOwn: boolean };

/** The best way to continue with the nodes that are here. */
interface RecoveryOption {
  readonly reason: string;
  readonly remedy: (when?: string) => readonly Remedy[];
}

/**
 * S28: advises on a cluster that has no quorum because data is damaged. Returns null if no data is
 * damaged, or if the other nodes that are here can form a quorum and replace the damaged members.
 */
export function adviseOnDamage(facts: DamageFacts): DamageAdvice | null {
  const nodes = nodesOf(facts);
  const damaged = nodes.filter(({ data }) => data === 'unreadable');
  const unknown = nodes.filter(({ data }) => data === 'unknown');
  const intact = nodes.filter(
    (one) => one.data === 'readable' && !one.wasRemoved && !one.mayBeCopy,
  );
  // A growing cluster has at least the members that are here, and at most its full size.
  const { requiredSize } = facts.identity;
  const fullSize = Math.max(requiredSize, desiredSizeOf(facts.identity));
  const size = Math.max(requiredSize, Math.min(damaged.length + intact.length, fullSize));
  const shortOfQuorum = quorumOf(size) - intact.length - unknown.length;
  if (damaged.length === 0 || shortOfQuorum <= 0 || facts.peers.some(runsWithQuorum)) return null;
  const cause = causeOf(damaged, size);
  const unread = isBeingChecked(facts.data) ? nodes.slice(0, 1) : unknown;
  const option = unread.length > 0 ? null : bestRecoveryOption(nodes, facts);
  if (option === null) {
    const subject = unread.length > 0 ? `The data on ${namesOf(unread)}` : 'The backup store';
    return { reason: `${cause}${subject} has not been read yet`, advice: null, isPermanent: false };
  }
  // A node without data or history may be a spare, so it does not account for a member.
  const members = nodes.filter((one) => one.data !== 'none' || one.wasMember);
  const start = takeAction(
    'start-members',
    'Start any member that is down. It may have more data.',
  );
  const remedies =
    members.length >= fullSize
      ? option.remedy()
      : [start, ...option.remedy('If none can be started')];
  return {
    reason: `${cause}${option.reason}`,
    advice: adviceOf(remedies),
    // At a size in between, one damaged node may be a learner, which quorum does not need.
    isPermanent: [requiredSize, fullSize].includes(size) && fullSize - nodes.length < shortOfQuorum,
  };
}

/** Returns this node, followed by the live peers of its cluster. */
function nodesOf({ data, identity, peers, log }: DamageFacts): readonly Node[] {
  const own = {
    name: identity.name,
    clientUrl: '',
    clusterId: identity.clusterId,
    lineage: lineageOfNode(identity),
    data: dataClaim(data, identity),
    log: log ?? null,
    ...reportOfCheck(checkOf(data)),
    isOwn: true,
  };
  const others = peers
    .filter(({ liveness }) => liveness === 'alive')
    .filter(({ clusterId }) => !clusterId || !own.clusterId || clusterId === own.clusterId);
  return [own, ...others.map((peer) => ({ ...peer, isOwn: false }))];
}

function causeOf(damaged: readonly Node[], size: number): string {
  if (size === 1 && damaged.every(({ isOwn }) => isOwn)) return '';
  return `Quorum is lost, and the data on ${namesOf(damaged)} is ${conditionOf(damaged)}. `;
}

/** Returns null until the backup store has been read, if the answer depends on it. */
function bestRecoveryOption(
  nodes: readonly Node[],
  { store, storePoint, unencryptedPoint, data, identity }: DamageFacts,
): RecoveryOption | null {
  // "e2d recover" needs the node's lineage. Intact data is never skipped for lack of one.
  const eligible = nodes.filter(({ lineage, data }) => lineage !== null || data === 'readable');
  const survivors = eligible.map((node) => survivorOf(node, node.isOwn));
  const on = nodes.filter((node) => node.data !== 'none').map(({ name }) => name);
  const reset = (when: string) => resetNodes({ when, on });
  if (survivors.some(({ damage }) => damage === 'unchecked')) {
    return withUnchecked(survivors, { store, data }, reset);
  }
  const best = bestOf(survivors);
  if (best !== undefined) {
    const reason =
      best.damage === undefined
        ? `The data on ${best.name} is intact`
        : `The database on ${best.name} is readable`;
    return { reason, remedy: (when) => [recoverOn(best, when)] };
  }
  if (store === 'unread') return null;
  const [host] = eligible;
  if (store === 'none' || store === 'empty') return withoutBackup(survivors, reset);
  // A backup that this node's lineage does not lead to may be another cluster's.
  const point =
    store !== 'unreadable' || storePoint?.peerUrls.includes(identity.peerUrl) ? storePoint : null;
  const restore = (when?: string) => {
    if (host === undefined) return reset(`${when ? `${when}, then to` : 'To'} restore the backup`);
    if (point) return recoverOn(host, when, namedPoint(point.name));
    return store === 'snapshot' ? recoverOn(host, when) : chooseBackupOn(host, when);
  };
  if (store !== 'unreadable' || point) {
    const reason = 'No usable data is left here, but there is a backup';
    if (store !== 'inDoubt') return { reason, remedy: (when) => [restore(when)] };
    if (unencryptedPoint !== undefined) {
      const distrust = distrustOf(`Backup ${unencryptedPoint}`);
      return { reason: `${reason}. ${distrust} (S34)`, remedy: (when) => [restore(when)] };
    }
    // S1: the newest snapshot may still return.
    const text = 'The newest snapshot cannot be read. Supply its key or its missing files.';
    const supply = takeAction('repair-backup-store', text);
    return { reason, remedy: () => [supply, restore('If no newer data can return')] };
  }
  const repair = takeAction('repair-backup-store', 'Make the backup store readable.');
  return {
    reason: 'No usable data is left here, and the backup store cannot be read',
    remedy: () => [repair, ...withoutBackup(survivors, reset).remedy('If the backup is lost too')],
  };
}

/**
 * S1: unchecked data may be the most complete, so "e2d recover" examines it first. Only the node
 * that has it advises a backup or a reset, as the last resort if its check never succeeds (S28).
 */
function withUnchecked(
  survivors: readonly Survivor[],
  { store, data }: Pick<DamageFacts, 'store' | 'data'>,
  reset: (when: string) => Remedy,
): RecoveryOption | null {
  const unchecked = survivors.filter(({ damage }) => damage === 'unchecked');
  const best = bestOf(survivors.filter(({ damage }) => damage !== 'unchecked'));
  if (best === undefined && store === 'unread') return null;
  const error = data.kind === 'unreadable' ? data.checkError : undefined;
  const failure =
    error === undefined ? '' : `. The check on this node failed (${error}), and e2d retries it`;
  const fix = takeAction('fix-cause', 'Fix the cause of the failed check.');
  const ifLost = 'If that data is permanently unreadable';
  const lastResort = (): readonly Remedy[] => {
    if (best !== undefined) return [recoverOn(best, ifLost, 'this-node')];
    if (!unchecked.some(({ isOwn }) => isOwn)) return [];
    if (store === 'none' || store === 'empty')
      return withoutBackup(survivors, reset).remedy(ifLost);
    const text = words`${ifLost}, pick a snapshot from "e2d snapshot list", and ${runOn('a node with a working disk', 'recover', '--source', 'ID')}.`;
    return [takeAction('choose-backup', text)];
  };
  return {
    reason: `The database on ${namesOf(unchecked)} may still be readable${failure}`,
    remedy: (when) => [
      ...(error === undefined ? [] : [fix]),
      ...unchecked.map((node) => recoverOn(node, when)),
      ...lastResort(),
    ],
  };
}

/** A node whose data is not known yet may have the most, and can read its own files. */
function bestOf(survivors: readonly Survivor[]): Survivor | undefined {
  const { sources, withUnknownRevision } = rankSources({
    survivors,
    snapshots: [],
    clusterId: null,
    lineage: '',
  });
  const [best] = sources.flatMap(({ source, excludedBecause }) =>
    source.kind === 'survivor' && excludedBecause === null ? [source.survivor] : [],
  );
  return withUnknownRevision.find(({ status }) => status === null) ?? best;
}

function withoutBackup(
  survivors: readonly Survivor[],
  reset: (when: string) => Remedy,
): RecoveryOption {
  const [suspect] = survivors
    .filter(({ damage }) => damage === 'unexplained')
    .toSorted((a, b) => (b.status?.revision ?? 0) - (a.status?.revision ?? 0));
  if (suspect !== undefined) {
    return {
      reason: `There is no backup. etcd rejects the data on ${suspect.name}, but its database is readable up to revision ${suspect.status?.revision}`,
      remedy: (when) => [recoverOn(suspect, when, 'this-node')],
    };
  }
  const repair = takeAction(
    'repair-disk',
    words`If you have a copy of a data directory, ${{ action: 'stop' }} and put it back. If you have a snapshot file, ${{ action: 'run-offline', args: ['snapshot', 'restore', 'FILE'] }}.`,
  );
  return {
    reason: 'There is no backup. Only the damaged files are left, and e2d keeps them',
    remedy: (when = 'Otherwise') => [repair, reset(`${when}, to start an empty cluster`)],
  };
}

function recoverOn(
  { name, isOwn }: Pick<Survivor, 'name' | 'isOwn'>,
  when: string | undefined,
  source?: SuggestedPoint | 'this-node',
): Remedy {
  return runCommand(source ? ['recover', '--source', source] : ['recover'], {
    ...(when && { when }),
    ...(!isOwn && { on: [name] }),
  });
}

/** S28: "e2d recover" does not guess which of several backups is the right one. */
function chooseBackupOn({ name, isOwn }: Node, when = 'To continue'): Remedy {
  const on = isOwn ? undefined : [name];
  const recover = { action: 'run', args: ['recover', '--source', 'ID@latest'], on } as const;
  const text = words`${when}, pick a snapshot from "e2d snapshot list", and ${recover}.`;
  return takeAction('choose-backup', text, on);
}

function namesOf(nodes: readonly Pick<Node, 'name'>[]): string {
  return joinWithAnd(nodes.map(({ name }) => name).sort());
}
