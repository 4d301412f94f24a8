import type { MemberId } from '../facts.ts';
import type { MembershipChange } from '../membership/evidence.ts';
import type { NodeEffects } from './effects.ts';

/** What the words for a wish need besides the wish. */
interface About {
  /** The name of the node that has it. */
  readonly node: string;
  /** Returns the name of a member, or its id where that is not known. */
  readonly nameOf: (id: MemberId) => string;
}

/** Something that a shadow would have done. */
export interface Wish {
  /** The end of a sentence that begins with "e2d would have". It is the same for the same wish. */
  readonly words: string;
  /** The member that would be gone by it; null for none. */
  readonly removes: MemberId | null;
}

type InWords<Input> = (input: Input, about: About) => string;

/**
 * What each effect would change of a cluster, in words. Null: nothing but e2d's own notes, or a
 * part of what another effect tells. A new effect does not compile before it is entered here.
 */
const changes: {
  readonly [Name in keyof NodeEffects]: InWords<NodeEffects[Name]['input']> | null;
} = {
  launchEtcd: (_, { node }) => `started etcd on ${node}`,
  stopEtcd: (_, { node }) => `ended etcd on ${node}`,
  endHungEtcd: (_, { node }) => `ended etcd on ${node}, if its process hangs`,
  addLearner: (_, { node }) => `had ${node} join the cluster, as a learner first`,
  replaceMember: ({ memberId }, { nameOf }) =>
    `replaced member ${nameOf(memberId)}, whose data is gone, by an empty one in the same place`,
  changeMembership: ({ change }, about) => changeInWords(change, about),
  freeSpace: () => 'made room in the database, which is full',
  readmitClients: null,
  defragment: ({ memberIds }, { nameOf }) =>
    `defragmented the databases of ${memberIds.map(nameOf).join(', ')}`,
  handOverLeadership: null,
  moveDataAside: null,
  installSnapshot: null,
  takeDataBack: null,
  prepare: null,
  writeIdentity: null,
  expireMovedAside: null,
  chooseSnapshot: null,
  fetchAhead: null,
  stageSnapshot: null,
  discardStaged: null,
  vouchForOrder: null,
  confirmLoss: null,
  awaitMachinesGone: null,
  awaitSilence: null,
  reportStop: null,
  recordShutdown: null,
  followControl: null,
  takeSnapshot: null,
  storeChanges: null,
  thinStore: null,
  readProofs: null,
  proveSnapshot: null,
  recordCluster: null,
  keepRecord: null,
  concludeSize: null,
  concludeSettings: null,
  meetPeers: null,
  rememberReach: null,
  rememberListing: null,
  publishCertificates: null,
  publishEndpoints: null,
  renewCertificates: null,
  followRotation: null,
  takeTurn: null,
  fetchEtcd: null,
  lowerStorage: null,
  yieldTurn: null,
  weighDefragmentation: null,
  useGossipKeys: null,
  leaveCluster: null,
  leaveGossip: null,
};

/** Returns the sentence for a wish and the reason for it. */
export function wishInWords({ words }: Pick<Wish, 'words'>, because: string): string {
  return `e2d would have ${words}: ${because}${because.endsWith('?') ? '' : '.'}`;
}

/** Returns what an effect, new or recorded, would change; null where that is nothing to tell. */
export function wishOf(effect: string, input: unknown, about: About): Wish | null {
  const inWords = effect in changes ? changes[effect as keyof NodeEffects] : null;
  if (inWords === null) return null;
  // An effect is recorded with the very input that it was given.
  const words = (inWords as InWords<unknown>)(input, about);
  return { words, removes: removedBy(effect, input) };
}

function removedBy(effect: string, input: unknown): MemberId | null {
  if (effect === 'replaceMember') return (input as NodeEffects['replaceMember']['input']).memberId;
  if (effect !== 'changeMembership') return null;
  const { change } = input as NodeEffects['changeMembership']['input'];
  return change.kind === 'remove' ? change.memberId : null;
}

function changeInWords(change: MembershipChange, { node, nameOf }: About): string {
  switch (change.kind) {
    case 'remove':
      return `removed member ${nameOf(change.memberId)}`;
    case 'promote':
      return `made ${nameOf(change.memberId)} a voter`;
    case 'move':
      return `listed member ${nameOf(change.memberId)} at ${change.peerUrl}`;
    case 'relist':
      return `listed member ${nameOf(change.memberId)} at ${change.peerUrls.join(' and ')}`;
    case 'addLearner':
      return `had ${node} join the cluster, as a learner first`;
  }
}
