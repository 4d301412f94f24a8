import type { StateValue } from 'xstate';

/**
 * The states that had another key when they were released, by the id of their parent. Checkpoints,
 * JSON and the public names in `state-names.ts` keep the released key.
 */
const releasedKeys: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'node.active': {
    replacingOwnMember: 'replacingSelf',
    movingOldDataAside: 'makingRoom',
    undoingRestore: 'takingBack',
    stoppingStaleEtcd: 'yielding',
  },
  'node.active.deciding': {
    gatheringFacts: 'surveying',
    becomingStandbyNode: 'noting',
    recordingNewerCluster: 'notingSuccessor',
    confirmingRemoval: 'doubting',
    snapshotListsDiffer: 'comparing',
    peersOverdue: 'overdue',
    addressMissing: 'contradicted',
    awaitingMissingMembers: 'presuming',
    awaitingOldMembers: 'awaitingSilence',
  },
  'node.active.deciding.awaitingOperator': { blocked: 'asking', otherClusterInUse: 'besideRival' },
  'join.active': {
    waitingForBetterZone: 'deferring',
    checkingIfSnapshotNeeded: 'beginning',
    takingSnapshot: 'securing',
    changingMembership: 'requesting',
    rateLimited: 'capped',
  },
  'remove-dead-then-rejoin.active': {
    checkingIfSnapshotNeeded: 'beginning',
    takingSnapshot: 'securing',
    changingMembership: 'requesting',
    rateLimited: 'capped',
  },
  'bootstrap-new.active': {
    agreeingOnInitialMembers: 'agreeing',
    savingAgreement: 'pinning',
    agreementSaved: 'pinned',
  },
  'restore-from-snapshot.active': {
    checkingIfSnapshotNeeded: 'beginning',
    discardingOldAgreement: 'forgetting',
    downloadingEtcd: 'equipping',
    takingSnapshot: 'securing',
    agreeingOnSnapshotAndMembers: 'agreeing',
    savingAgreement: 'pinning',
    agreementSaved: 'pinned',
    choosingSnapshot: 'choosing',
    prefetchingSnapshot: 'fetchingAhead',
    stagingData: 'staging',
    withdrawingProposal: 'withdrawing',
    confirmingRollback: 'vouching',
    checkingForOtherRecovery: 'heralding',
    confirmingClusterLost: 'confirming',
    stoppingOldEtcd: 'shuttingOut',
    installingData: 'installing',
    retrying: 'faltering',
  },
  'register-address.active': { updatingPeerUrl: 'asking', savingAddress: 'remembering' },
  'clear-data.active': {
    checkingForData: 'checking',
    stoppingOldEtcd: 'stoppingOld',
    savingMemberId: 'remembering',
    retrying: 'faltering',
  },
  'undo-restore.active': { stoppingEtcd: 'ending', movingOldDataBack: 'moving' },
  'member.active': { role: 'standing', hangCheck: 'pulse', splitBrainCheck: 'succession' },
  'member.active.etcd': {
    checkingIfRunning: 'choosing',
    abortingStuckStart: 'rousing',
    stoppingCorrupt: 'condemning',
    undoingIncompleteStart: 'takingBack',
    blocked: 'obstructed',
  },
  'member.active.etcd.restarting': { transferringLeadership: 'handingOver', terminating: 'ending' },
  'member.active.role': {
    learner: 'learning',
    registering: 'settling',
    voter: 'voting',
    updatingPeerUrl: 'moving',
    peerUrlUpdated: 'moved',
  },
  'member.active.role.registering': {
    ensuringClusterRecord: 'recording',
    clusterRecordRead: 'recorded',
    savingIdentity: 'remembering',
    identitySaved: 'remembered',
    startingGossip: 'meetingPeers',
  },
  'member.active.hangCheck': {
    unresponsive: 'silent',
    responsive: 'beating',
    killingIfHung: 'ending',
  },
  'member.active.splitBrainCheck': {
    awaitingQuorum: 'undisputed',
    quorumJustGained: 'recent',
    noOtherCluster: 'established',
    recordingOtherCluster: 'withstanding',
    bothAcceptedWrites: 'contested',
    waitingForPeers: 'heard',
    otherClusterFound: 'disputed',
  },
  'membership.active': {
    memberSuspected: 'suspecting',
    takingSnapshot: 'securing',
    recheckingMember: 'secured',
    removingMember: 'removing',
    transferringLeadership: 'handingOver',
    recordingSize: 'concluding',
    recordingSettings: 'concludingSettings',
    rateLimited: 'capped',
  },
  'backup.active.snapshots': {
    waiting: 'resting',
    newSnapshotNeeded: 'replacing',
    checkingRetention: 'taken',
    pruning: 'thinning',
  },
  'backup.active.restoreTests': {
    readingResults: 'looking',
    checkingIfDue: 'looked',
    testing: 'proving',
  },
  'backup.active.changeLog': { streaming: 'following' },
  'backup.active.changeLog.streaming': { buffering: 'waiting', uploading: 'storing' },
  'certificates.active': { rotatingCa: 'rotating', blocked: 'obstructed' },
  'rolling-restart.active': {
    checkingLock: 'resuming',
    idle: 'watching',
    isolatedByOldCa: 'cutOff',
    downloadingEtcd: 'fetching',
    takingSnapshot: 'securing',
    downgradingData: 'lowering',
    acquiringLock: 'asking',
    verifyingNewVersion: 'proving',
    releasingLock: 'yielding',
    retrying: 'pausing',
  },
  'restore-requests.active': {
    checkingLastAttempt: 'choosing',
    idle: 'heeding',
    deletingStagedData: 'clearing',
    confirmingRollback: 'asking',
    retrying: 'pausing',
  },
  'defrag.active': {
    idle: 'enough',
    estimatingDowntime: 'weighing',
    cooldown: 'resting',
    freeingSpace: 'freeing',
    awaitingWritable: 'pausing',
    writesBlocked: 'shutOut',
    unblockingWrites: 'readmitting',
  },
  'tls-migration.active': {
    idle: 'watching',
    savingProgress: 'remembering',
    updatingPeerUrls: 'relisting',
    peerUrlsUpdated: 'relisted',
    retrying: 'pausing',
  },
  'k8s-endpoints.active': { idle: 'left', retrying: 'pausing' },
  'control-store.active': { idle: 'left', syncing: 'following', retrying: 'pausing' },
  'shutdown.active': {
    checkingIfEtcdStops: 'choosing',
    uploadingChanges: 'storingChanges',
    transferringLeadership: 'handingOver',
    checkingIfMemberLeaves: 'staying',
    leavingCluster: 'departing',
    recordingStopInBackupStore: 'reportingStop',
    undoingIncompleteStart: 'takingBack',
    forced: 'hurrying',
  },
  'shutdown.active.undoingIncompleteStart': {
    checkingForData: 'looking',
    savingIdentity: 'writing',
  },
  'shutdown.active.forced': {
    checkingIfEtcdStops: 'choosing',
    undoingIncompleteStart: 'takingBack',
  },
  'shutdown.active.forced.undoingIncompleteStart': {
    checkingForData: 'looking',
    savingIdentity: 'writing',
  },
};

/** Returns the id under which a state was released. */
export function releasedId(id: string): string {
  const keys = id.split('.');
  return keys.map((key, depth) => releasedKey(keys.slice(0, depth).join('.'), key)).join('.');
}

/** Returns the id that a released state has now. Any other id is returned unchanged. */
export function currentId(id: string): string {
  return id.split('.').reduce((parent, key) => `${parent}.${currentKey(parent, key)}`);
}

/** Gives a state value its released keys. `parent` is the id of its chart or parent state. */
export function releasedValue(parent: string, value: StateValue): StateValue {
  if (typeof value === 'string') return releasedKey(parent, value);
  return Object.fromEntries(
    Object.entries(value).map(([key, inner = {}]) => [
      releasedKey(parent, key),
      releasedValue(`${parent}.${key}`, inner),
    ]),
  );
}

/** The inverse of `releasedValue`. */
export function currentValue(parent: string, value: StateValue): StateValue {
  if (typeof value === 'string') return currentKey(parent, value);
  return Object.fromEntries(
    Object.entries(value).map(([released, inner = {}]) => {
      const key = currentKey(parent, released);
      return [key, currentValue(`${parent}.${key}`, inner)];
    }),
  );
}

const renames = new Map(
  Object.entries(releasedKeys).map(([id, keys]) => [id, Object.entries(keys)]),
);

function releasedKey(parent: string, key: string): string {
  return renames.get(parent)?.find(([current]) => current === key)?.[1] ?? key;
}

function currentKey(parent: string, key: string): string {
  return renames.get(parent)?.find(([, released]) => released === key)?.[0] ?? key;
}
