import type { OwnData } from '../disk-facts.ts';
import type { Identity } from '../facts.ts';
import { isEverybodys, isSameAddress } from '../quorum.ts';
import { nameOfUnnamed } from './admission.ts';
import { withTlsAfterRestore } from './restored-alone.ts';

/** The node as its configuration describes it. */
export interface StartedAs {
  /** Null where none is configured. */
  readonly name: string | null;
  readonly peerUrl: string;
  readonly requiredSize: number;
  readonly dataDir: string;
}

interface RefusedStart {
  readonly kind: 'refused';
  readonly code: 'E2D_IDENTITY_CHANGED' | 'E2D_TLS_MIGRATION';
  readonly sentence: string;
  readonly remedy: string;
}

export type IdentityAtStart =
  | { readonly kind: 'known'; readonly identity: Identity }
  /** See `newcomer`. */
  | {
      readonly kind: 'new';
      /** Null where the node is to have a new one. */
      readonly nodeId: string | null;
      readonly keeps: Partial<Identity>;
    }
  | RefusedStart;

/**
 * Completes the identity of a member whose cluster lost power right after its bootstrap, before the
 * member had written down its ids: they are in its data.
 */
export function withIdsOfData(remembered: Identity, data: OwnData): Identity {
  const { plan, memberId, lineage } = remembered;
  const member = data.kind === 'readable' ? data.member : null;
  const isBorn = plan?.stage === 'launched' && plan.plan.snapshot === undefined;
  if (!isBorn || memberId !== null || member === null) return remembered;
  const { memberId: id, clusterId } = member;
  return { ...remembered, memberId: id, clusterId, lineage: lineage ?? plan.plan.id, plan: null };
}

/**
 * Returns the node's identity: the remembered one if it fits the configuration, or a new one. A
 * node that was never a member, and has agreed to no plan, is new at every start: its machine may
 * have been copied since, state dir included, and no two nodes may have the same id (S7).
 *
 * A plan does not bind a node whose etcd never wrote data and that is now started with another
 * configuration: the plan cannot be carried out with it. A node that did launch etcd has data, and
 * the others wait for it (S2).
 *
 * The size of a cluster is what its record says, which a member remembers: the flag counts only
 * when a cluster begins. A restored one begins with the size that was reached before.
 */
export function identityAtStart(
  started: StartedAs,
  stored: Identity | null,
  data: OwnData,
): IdentityAtStart {
  const remembered = stored && withTlsAfterRestore(stored, started.peerUrl);
  const isBound = remembered?.memberId || remembered?.plan || data.kind !== 'none';
  const { peerUrl, requiredSize } = started;
  if (remembered === null || !isBound) {
    const keeps = { ...keptByNewcomer(remembered), ...movedWithoutIdentity(data, peerUrl) };
    return { kind: 'new', nodeId: null, keeps };
  }
  const name = started.name ?? remembered.name;
  const size = hasReachedSize(remembered) ? remembered : { requiredSize };
  const wanted = { ...movedTo(peerUrl, remembered), name, requiredSize: size.requiredSize };
  if (isSame(remembered, wanted)) return { kind: 'known', identity: remembered };
  if (remembered.memberId === null && data.kind === 'none') {
    const nodeId = isAwaited(remembered) ? remembered.nodeId : null;
    return { kind: 'new', nodeId, keeps: keptByNewcomer(remembered) };
  }
  return (
    refuseStart(remembered, wanted, { data, dataDir: started.dataDir }) ?? {
      kind: 'known',
      identity: wanted,
    }
  );
}

/** Tells whether the node's size is that of a cluster, running or to be restored, and no flag's. */
function hasReachedSize({ plan, memberId }: Identity): boolean {
  if (plan === null) return memberId !== null;
  const { snapshot } = plan.plan;
  return snapshot !== undefined && !snapshot.isByHand;
}

/** Returns why a node that others count on may not be started as another; null where it may. */
function refuseStart(
  remembered: Identity,
  wanted: Identity,
  { data, dataDir }: { readonly data: OwnData; readonly dataDir: string },
): RefusedStart | null {
  const { plan, memberId, peerUrl } = remembered;
  // A step of the TLS migration, which was found to be safe: the member stays who it is. One that
  // has no data joins anew, wherever it is (S8); others say whether it may move, and where there
  // are none it may unless its data is a copy (S22).
  const mayMove =
    memberId !== null || data.kind === 'none' || isSameAddress(peerUrl, wanted.peerUrl);
  const isPinned = plan !== null || !mayMove;
  const refuseOther = (flag: string, known: string, given: string) =>
    refuseChange({ flag, known, given, dataDir });
  return (
    refuseOtherRestore(remembered, wanted) ??
    refuseOther('--name', remembered.name, wanted.name) ??
    (plan === null ? null : refuseSchemeTooEarly(peerUrl, wanted.peerUrl)) ??
    (isPinned ? refuseOther('--peer-addr', peerUrl, wanted.peerUrl) : null) ??
    refuseOtherSize(remembered.requiredSize, wanted.requiredSize)
  );
}

/**
 * S22: the state dir is lost, and the data is of a member that its cluster lists elsewhere: its
 * machine has moved, or this is a copy. The member says who it is, so that the cluster is asked.
 */
function movedWithoutIdentity(data: OwnData, peerUrl: string): Partial<Identity> {
  if (data.kind !== 'readable' || data.member === null || data.listedAt === undefined) return {};
  const { member, listedAt: movedFrom, members = [] } = data;
  // The only member of a cluster has nobody to ask, and is listed anew once it serves.
  const isAlone = members.length === 1;
  const isHere = isAlone || isSameAddress(movedFrom, peerUrl) || isEverybodys(movedFrom);
  return isHere ? {} : { ...member, movedFrom };
}

/** All that a new node keeps of what it was: the cluster that it waited beside (S2). */
function keptByNewcomer(before: Identity | null): Partial<Identity> {
  const { standsBy } = before ?? {};
  return standsBy === undefined ? {} : { standsBy };
}

/** Returns the identity of a new node. */
export function newcomer(
  { name, peerUrl, requiredSize }: StartedAs,
  nodeId: string,
  keeps: Partial<Identity>,
): Identity {
  return {
    nodeId,
    name: name ?? nameOfUnnamed(nodeId),
    peerUrl,
    requiredSize,
    memberId: null,
    clusterId: null,
    lineage: null,
    plan: null,
    ...keeps,
  };
}

/**
 * Tells whether others wait for this node as the coordinator of their plan. It then keeps its id,
 * since only the coordinator can tell them that the plan is off.
 */
function isAwaited({ nodeId, plan }: Identity): boolean {
  return plan?.plan.coordinator === nodeId && plan.plan.members.length > 1;
}

/**
 * Returns the identity at this peer URL. `movedFrom` keeps the URL in the member list until the
 * member is listed here.
 */
function movedTo(peerUrl: string, remembered: Identity): Identity {
  const { movedFrom = remembered.peerUrl, mayBeCopy: _, ...known } = remembered;
  const isBack = isSameAddress(movedFrom, peerUrl) || remembered.memberId === null;
  return isBack ? { ...known, peerUrl } : { ...remembered, peerUrl, movedFrom };
}

function isSame(a: Identity, b: Identity): boolean {
  return a.name === b.name && a.peerUrl === b.peerUrl && a.requiredSize === b.requiredSize;
}

/**
 * Refuses data that was restored by hand for another node and never started: it can be restored
 * again, for the right node.
 */
function refuseOtherRestore({ plan, ...known }: Identity, wanted: Identity): RefusedStart | null {
  const snapshot = plan?.plan.snapshot;
  if (plan?.stage !== 'launched' || snapshot?.isByHand !== true) return null;
  const flagsOf = ({ name, peerUrl, requiredSize }: Omit<Identity, 'plan'>) =>
    `--name ${name} --peer-addr ${peerUrl} -n ${requiredSize}`;
  return {
    kind: 'refused',
    sentence: `The data here was restored for a node with ${flagsOf(known)}, and e2d is started with ${flagsOf(wanted)}.`,
    code: 'E2D_IDENTITY_CHANGED',
    remedy: `Restore it again for this node: "e2d snapshot restore ${snapshot.id} ${flagsOf(wanted)}", with the other flags of before.`,
  };
}

/** S4: a node that has agreed to a plan is the one of that plan until its cluster runs. */
function refuseSchemeTooEarly(known: string, wanted: string): RefusedStart | null {
  if (known === wanted || !isSameAddress(known, wanted)) return null;
  return {
    kind: 'refused',
    sentence: `This node has a part in a new or restored cluster, as ${known}, and was started as ${wanted} before that cluster was done.`,
    code: 'E2D_TLS_MIGRATION',
    remedy:
      'Go back to the options for TLS of before, until "e2d status --check" says that all is well.',
  };
}

function refuseOtherSize(known: number, wanted: number): RefusedStart | null {
  if (known === wanted) return null;
  return {
    kind: 'refused',
    sentence: `This node has a part in a new or restored cluster of ${known} (-n ${known}), and was started with -n ${wanted} before that cluster was done.`,
    code: 'E2D_IDENTITY_CHANGED',
    remedy: `Start it with -n ${known}; once the cluster runs, "e2d cluster set --size ${wanted}" changes its size.`,
  };
}

function refuseChange({
  flag,
  known,
  given,
  dataDir,
}: Record<'flag' | 'known' | 'given' | 'dataDir', string>): RefusedStart | null {
  if (known === given) return null;
  return {
    kind: 'refused',
    sentence: `This node is known to its cluster with ${flag} ${known}, but was started with ${given}.`,
    code: 'E2D_IDENTITY_CHANGED',
    remedy: `Start it with ${flag} ${known}, or give a new node a data dir of its own instead of ${dataDir}.`,
  };
}
