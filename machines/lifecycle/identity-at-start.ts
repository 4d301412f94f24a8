import { clusterSize, setOptions, type Wording, words } from '../advice/wording.ts';
import type { OwnData } from '../disk-facts.ts';
import type { Identity } from '../facts.ts';
import { isLoopbackPeerUrl, isSameAddress } from '../quorum.ts';
import { shellWords } from '../shell-quote.ts';
import { quotedCommand } from '../suggested-command.ts';
import { generatedNodeName } from './admission.ts';
import { withTlsAfterRestore } from './restored-alone.ts';

/** The node as its configuration describes it. */
export interface ConfiguredNode {
  /** Null if no name is configured. */
  readonly name: string | null;
  readonly peerUrl: string;
  readonly requiredSize: number;
  readonly dataDir: string;
}

interface RefusedStart {
  readonly kind: 'refused';
  readonly code: 'E2D_IDENTITY_CHANGED' | 'E2D_TLS_MIGRATION';
  /** The message for the operator. */
  readonly sentence: string;
  readonly remedy: Wording;
}

export type IdentityAtStart =
  | { readonly kind: 'known'; readonly identity: Identity }
  /** The node needs a new identity. See `newIdentity`. */
  | {
      readonly kind: 'new';
      /** Null if the node needs a new id. */
      readonly nodeId: string | null;
      readonly keptFields: Partial<Identity>;
    }
  | RefusedStart;

/**
 * Completes the identity of a member that lost power right after the bootstrap, before it had
 * recorded its member and cluster ids. They are taken from its data.
 */
export function withIdsOfData(remembered: Identity, data: OwnData): Identity {
  const { plan, memberId, lineage } = remembered;
  const member = data.kind === 'readable' ? data.member : null;
  const wasBootstrapped = plan?.stage === 'launched' && plan.plan.snapshot === undefined;
  if (!wasBootstrapped || memberId !== null || member === null) return remembered;
  const { memberId: id, clusterId } = member;
  return { ...remembered, memberId: id, clusterId, lineage: lineage ?? plan.plan.id, plan: null };
}

/**
 * Returns the stored identity if it matches the configuration, or else a new one.
 *
 * A node that was never a member and has agreed to no plan gets a new identity at every start. Its
 * machine may have been cloned with the state dir, and node ids must be unique (S7).
 *
 * A plan does not bind a node whose etcd never wrote data and whose configuration has changed,
 * because the plan can no longer be carried out. A node that did launch etcd has data, and the
 * others wait for it (S2).
 *
 * The cluster size comes from the cluster record, which each member remembers. The flag counts only
 * for a new cluster. A restored cluster starts with the size that it had before.
 */
export function identityAtStart(
  started: ConfiguredNode,
  stored: Identity | null,
  data: OwnData,
): IdentityAtStart {
  const remembered = stored && withTlsAfterRestore(stored, started.peerUrl);
  const isBound = remembered?.memberId || remembered?.plan || data.kind !== 'none';
  const { peerUrl, requiredSize } = started;
  if (remembered === null || !isBound) {
    const keptFields = { ...keptByNewIdentity(remembered), ...movedWithoutIdentity(data, peerUrl) };
    return { kind: 'new', nodeId: null, keptFields };
  }
  const name = started.name ?? remembered.name;
  const size = hasReachedSize(remembered) ? remembered : { requiredSize };
  const wanted = { ...movedTo(peerUrl, remembered), name, requiredSize: size.requiredSize };
  if (isSame(remembered, wanted)) return { kind: 'known', identity: remembered };
  if (remembered.memberId === null && data.kind === 'none') {
    const nodeId = coordinatesPlan(remembered) ? remembered.nodeId : null;
    return { kind: 'new', nodeId, keptFields: keptByNewIdentity(remembered) };
  }
  return (
    refuseStart(remembered, wanted, { data, dataDir: started.dataDir }) ?? {
      kind: 'known',
      identity: wanted,
    }
  );
}

/** Tells whether the node's size comes from a running or restored cluster, and not from a flag. */
export function hasReachedSize({ plan, memberId }: Identity): boolean {
  if (plan === null) return memberId !== null;
  const { snapshot } = plan.plan;
  return snapshot !== undefined && !snapshot.isByHand;
}

/**
 * Refuses a changed name, address or size that other nodes rely on. Returns null if it is allowed.
 */
function refuseStart(
  remembered: Identity,
  wanted: Identity,
  { data, dataDir }: { readonly data: OwnData; readonly dataDir: string },
): RefusedStart | null {
  const { plan, memberId, peerUrl } = remembered;
  // A step of the TLS migration that was found safe keeps the member's identity. A node without
  // data rejoins at any address (S8). Otherwise the other members decide whether it may move. If
  // there are none, it may move unless its data is a copy (S22).
  const mayMove =
    memberId !== null || data.kind === 'none' || isSameAddress(peerUrl, wanted.peerUrl);
  const isPinned = plan !== null || !mayMove;
  // Returns a refusal if the flag's value has changed. It does not throw.
  const changeRefusal = (flag: string, known: string, given: string) =>
    refuseChange({ flag, known, given, dataDir });
  return (
    refuseOtherRestore(remembered, wanted) ??
    changeRefusal('--name', remembered.name, wanted.name) ??
    (plan === null ? null : refuseSchemeTooEarly(peerUrl, wanted.peerUrl)) ??
    (isPinned ? changeRefusal('--peer-addr', peerUrl, wanted.peerUrl) : null) ??
    refuseOtherSize(remembered.requiredSize, wanted.requiredSize)
  );
}

/**
 * S22: the state dir is lost, and the cluster lists the data's member at another address. Either
 * the machine has moved or this is a copy. The ids are taken from the data, so that the cluster is
 * asked.
 */
function movedWithoutIdentity(data: OwnData, peerUrl: string): Partial<Identity> {
  if (data.kind !== 'readable' || data.member === null || data.listedAt === undefined) return {};
  const { member, listedAt: movedFrom, members = [] } = data;
  // A sole member has no one to ask. Its address is updated once it serves.
  const isAlone = members.length === 1;
  const isHere = isAlone || isSameAddress(movedFrom, peerUrl) || isLoopbackPeerUrl(movedFrom);
  return isHere ? {} : { ...member, movedFrom };
}

/** A new identity keeps only the cluster for which the node was a standby (S2). */
function keptByNewIdentity(before: Identity | null): Partial<Identity> {
  const { standsBy } = before ?? {};
  return standsBy === undefined ? {} : { standsBy };
}

export function newIdentity(
  { name, peerUrl, requiredSize }: ConfiguredNode,
  nodeId: string,
  keptFields: Partial<Identity>,
): Identity {
  return {
    nodeId,
    name: name ?? generatedNodeName(nodeId),
    peerUrl,
    requiredSize,
    memberId: null,
    clusterId: null,
    lineage: null,
    plan: null,
    ...keptFields,
  };
}

/**
 * Tells whether other nodes wait for this node as the coordinator of their plan. It then keeps its
 * id, because only the coordinator can tell them that the plan is cancelled.
 */
function coordinatesPlan({ nodeId, plan }: Identity): boolean {
  return plan?.plan.coordinator === nodeId && plan.plan.members.length > 1;
}

/**
 * Returns the identity at this peer URL. `movedFrom` keeps the URL from the member list until the
 * list is updated.
 */
function movedTo(peerUrl: string, remembered: Identity): Identity {
  const { movedFrom = remembered.peerUrl, mayBeCopy: _, ...rest } = remembered;
  const isBack = isSameAddress(movedFrom, peerUrl) || remembered.memberId === null;
  return isBack ? { ...rest, peerUrl } : { ...remembered, peerUrl, movedFrom };
}

function isSame(a: Identity, b: Identity): boolean {
  return a.name === b.name && a.peerUrl === b.peerUrl && a.requiredSize === b.requiredSize;
}

/**
 * Refuses data that was manually restored for another node and never started. It can simply be
 * restored again for the right node.
 */
function refuseOtherRestore({ plan, ...known }: Identity, wanted: Identity): RefusedStart | null {
  const snapshot = plan?.plan.snapshot;
  if (plan?.stage !== 'launched' || snapshot?.isByHand !== true) return null;
  const flagsOf = ({ name, peerUrl, requiredSize }: Omit<Identity, 'plan'>) => [
    '--name',
    name,
    '--peer-addr',
    peerUrl,
    '-n',
    String(requiredSize),
  ];
  const restore = quotedCommand('snapshot', 'restore', snapshot.id, ...flagsOf(wanted));
  return {
    kind: 'refused',
    sentence:
      `This data was restored for a node with ${shellWords(flagsOf(known))}, but e2d was ` +
      `started with ${shellWords(flagsOf(wanted))}.`,
    code: 'E2D_IDENTITY_CHANGED',
    remedy: `Run ${restore} with the same other flags as before.`,
  };
}

/** S4: a node that has agreed to a plan must keep its planned URL until its cluster runs. */
function refuseSchemeTooEarly(known: string, wanted: string): RefusedStart | null {
  if (known === wanted || !isSameAddress(known, wanted)) return null;
  return {
    kind: 'refused',
    sentence:
      `This node takes part in an unfinished bootstrap or restore as ${known}, but was started ` +
      `as ${wanted}.`,
    code: 'E2D_TLS_MIGRATION',
    remedy: words`${setOptions('its previous TLS options', { verb: 'start', nodes: 'it' })}, and keep them until "e2d status --check" passes.`,
  };
}

function refuseOtherSize(known: number, wanted: number): RefusedStart | null {
  if (known === wanted) return null;
  return {
    kind: 'refused',
    sentence:
      `This node takes part in an unfinished bootstrap or restore with -n ${known}, but was ` +
      `started with -n ${wanted}.`,
    code: 'E2D_IDENTITY_CHANGED',
    remedy: words`${setOptions(clusterSize(known), { verb: 'start', nodes: 'it' })}. Once the cluster is running, run "${{ action: 'resize-command', size: wanted }}".`,
  };
}

function refuseChange({
  flag,
  known,
  given,
  dataDir,
}: Record<'flag' | 'known' | 'given' | 'dataDir', string>): RefusedStart | null {
  if (known === given) return null;
  const text =
    `Start it with ${flag} ${known}. If this is a new node, give it its own data directory ` +
    `instead of ${dataDir}.`;
  return {
    kind: 'refused',
    sentence: `This node is known to its cluster with ${flag} ${known}, but was started with ${given}.`,
    code: 'E2D_IDENTITY_CHANGED',
    remedy: [{ action: 'earlier-values', name: known, text }],
  };
}
