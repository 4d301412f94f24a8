/**
 * Effects, observers and timers are events in the event log, so their ids never change. People see
 * these names instead. An id that is not listed is plain already.
 */
const plainNames: ReadonlyMap<string, string> = new Map(
  Object.entries({
    // Effects and observers
    askForOrder: 'confirmAnnouncedRollback',
    awaitSilence: 'awaitOldMembers',
    claimShutdown: 'claimShutdownRecord',
    concludeSettings: 'recordSettingsApplied',
    concludeSize: 'recordSizeReached',
    confirmLoss: 'confirmClusterLost',
    discardStaged: 'deleteStagedData',
    endBeforeRestart: 'stopEtcdForRestart',
    endDifferingEtcd: 'stopCorruptEtcd',
    endHungEtcd: 'killHungEtcd',
    endReplacedEtcd: 'stopStaleEtcd',
    endUnfollowedEtcd: 'stopRestoredEtcd',
    expireMovedAside: 'deleteExpiredData',
    fetchAhead: 'prefetchSnapshot',
    fetchEtcd: 'downloadEtcd',
    fetchForCopy: 'downloadTargetEtcd',
    followChanges: 'streamChanges',
    followControl: 'syncControlFiles',
    followRotation: 'applyCaRotationStep',
    forgetPlan: 'discardOldAgreement',
    handOverBeforeLeaving: 'transferLeadershipBeforeLeaving',
    handOverBeforeRestart: 'transferLeadershipBeforeRestart',
    handOverLeadership: 'transferLeadership',
    keepRecord: 'watchClusterRecordInEtcd',
    lowerStorage: 'downgradeData',
    meetPeers: 'startGossip',
    move: 'updatePeerUrl',
    noteCluster: 'saveStandbyRole',
    noteSuccessor: 'recordNewerCluster',
    observeControl: 'observeControlFiles',
    observeLoop: 'detectE2dStalls',
    observeStore: 'observeBackupStore',
    pinRestore: 'saveAgreement',
    promote: 'promoteLearner',
    proveSnapshot: 'testRestore',
    publishCertificates: 'publishCertificateStatus',
    readmitClients: 'unblockWrites',
    readProofs: 'readRestoreTestResults',
    recordCluster: 'createClusterRecordIfMissing',
    relist: 'updatePeerUrlsForTls',
    rememberAddress: 'saveAddress',
    rememberAdmission: 'saveMemberId',
    rememberIdentity: 'saveIdentity',
    rememberListing: 'saveMigrationProgress',
    rememberReach: 'saveRaftIndex',
    rememberRival: 'recordOtherCluster',
    remove: 'removeMember',
    reportStop: 'recordStopInBackupStore',
    rouseEtcd: 'stopStuckEtcd',
    secureBeforeAdmission: 'snapshotBeforeJoin',
    secureBeforeRemoval: 'snapshotBeforeRemoval',
    secureBeforeRestore: 'snapshotBeforeRestore',
    secureBeforeUpgrade: 'snapshotBeforeUpgrade',
    storeChanges: 'uploadChangeLog',
    storeLastChanges: 'uploadLastChanges',
    surveyCluster: 'findRunningCluster',
    surveyHost: 'checkDisks',
    surveyRivals: 'probeOtherCluster',
    surveySuccessor: 'checkForNewerCluster',
    takeDataBack: 'moveOldDataBack',
    takeLaunchBack: 'undoIncompleteStart',
    takeSnapshotMeanwhile: 'snapshotDuringOperation',
    takeTurn: 'acquireRestartLock',
    thinStore: 'pruneSnapshots',
    vouchForOrder: 'confirmRollback',
    weighDefragmentation: 'estimateDefragDowntime',
    writeIdentity: 'writeIdentityFile',
    yieldTurn: 'releaseRestartLock',
    // Timers
    capRetry: 'rateLimitRetry',
    certificateRetry: 'restartRetry',
    changeRetry: 'membershipChangeRetry',
    changesRetry: 'uploadRetry',
    claimRetry: 'rollbackRetry',
    comparison: 'snapshotListWait',
    contradictionHeld: 'missingAddressTimeout',
    controlRetry: 'controlFilesRetry',
    cutOffPause: 'isolatedRestartDelay',
    deference: 'betterZoneWait',
    defragHearsay: 'abandonedRestoreWait',
    defragmentationPause: 'nextDefragCheck',
    departureDeadline: 'leaveClusterTimeout',
    equippingDeadline: 'etcdDownloadTimeout',
    establishment: 'stableQuorumWait',
    handOverDeadline: 'leadershipTransferTimeout',
    hearsay: 'peerUpdatesWait',
    leaveDeadline: 'exitStepTimeout',
    obstructionPause: 'blockedEtcdRetry',
    obstructionRetry: 'blockedCertificateRetry',
    orderDeadline: 'restoreRequestExpiry',
    planRetry: 'nextAgreementCheck',
    presumeLost: 'missingMembersTimeout',
    proofPause: 'nextRestoreTestCheck',
    relistRetry: 'peerUrlRetry',
    removalDoubt: 'removalConfirmationWait',
    replacementPause: 'newSnapshotDelay',
    rivalHeld: 'otherClusterWait',
    securingDeadline: 'snapshotTimeout',
    settleRetry: 'saveIdentityRetry',
    snapshotPause: 'nextSnapshotCheck',
    spaceRetry: 'freeSpaceRetry',
    standInPause: 'backupTakeoverDelay',
    trial: 'newVersionTestPeriod',
    trialDeadline: 'changedEtcdStartTimeout',
    turnDeadline: 'restartTimeout',
  }),
);

/** The effects that run all the time on a healthy node. A long age does not mean they are stuck. */
export const backgroundEffects: ReadonlySet<string> = new Set([
  'expireMovedAside',
  'keepRecord',
  'publishCertificates',
  'rememberReach',
]);

/** Returns the name that people see for the id of an effect, an observer or a timer. */
export function plainName(id: string): string {
  return plainNames.get(id) ?? id;
}

/** The inverse of `plainName`. */
export function recordedName(name: string): string {
  return [...plainNames].find(([, plain]) => plain === name)?.[0] ?? name;
}

/** Replaces the id in the type of a timer's or an effect's event, such as `timer.hearsay`. */
export function plainEventType(type: string): string {
  return type.replace(/(?<=^timer\.|^xstate\.(?:done|error)\.actor\.).+/, plainName);
}

/** A step's summary in JSON names its timer or effect by id. This replaces that id. */
export function plainSummary(step: { readonly event: string; readonly summary: string }): string {
  const id = step.event.slice(step.event.lastIndexOf('.') + 1);
  return plainEventType(step.event) === step.event
    ? step.summary
    : step.summary.replace(id, plainName(id));
}
