import type { NodeEffects } from '../../../machines/effects.ts';
import type { ErrorInfo } from '../../../machines/facts.ts';
import { failedPart } from '../../cluster/backup-only/failed-part.ts';

/** What each effect is for, as the end of "Cannot ...". */
const goals: Readonly<Record<string, string>> = {
  prepare: 'prepare this node to run etcd',
  writeIdentity: "write this node's identity file",
  moveDataAside: 'move the old data aside',
  expireMovedAside: 'delete old data that was moved aside',
  meetPeers: 'start gossip',
  useGossipKeys: 'switch to the new gossip keys',
  leaveGossip: 'tell the other nodes that this node is stopping',
  launchEtcd: 'start etcd',
  stopEtcd: 'stop etcd',
  endHungEtcd: 'check or kill the unresponsive etcd',
  handOverLeadership: 'transfer leadership',
  recordCluster: 'read or create the cluster record in etcd',
  keepRecord: 'check the cluster record in etcd',
  rememberReach: 'save the raft log position',
  addLearner: 'add this node as a learner',
  replaceMember: "replace this node's old member",
  changeMembership: 'change the membership',
  concludeSize: 'record the new cluster size',
  leaveCluster: 'leave the cluster',
  chooseSnapshot: 'choose a backup to restore',
  fetchAhead: 'download the backup in advance',
  stageSnapshot: 'prepare the restored data',
  discardStaged: 'delete the data of a cancelled restore',
  vouchForOrder: 'confirm the rollback request with the cluster',
  confirmLoss: 'confirm that the old cluster is lost',
  installSnapshot: 'move the restored data into place',
  awaitMachinesGone: 'ask the cloud provider about the missing members',
  takeDataBack: 'put the previous data back',
  takeSnapshot: 'take a snapshot',
  storeChanges: 'upload the latest changes',
  finishBackup: 'back up the last writes',
  thinStore: 'prune old snapshots',
  readProofs: 'read the results of restore tests',
  proveSnapshot: 'run a restore test',
  recordAlive: 'record in the backup store that this cluster is running',
  finishSource: 'back up the last writes',
  publishCertificates: "register this node's etcd user and certificates",
  renewCertificates: 'renew the certificates',
  followRotation: 'continue the CA rotation',
  takeTurn: 'take the restart lock',
  yieldTurn: 'release the restart lock',
  fetchEtcd: 'get the requested etcd version',
  lowerStorage: "downgrade etcd's data",
  concludeSettings: 'record that the rolling restart is complete',
  reportInstalled: 'report the installed etcd version',
  requestInstalled: 'request the installed etcd version',
  recordInstalledOutcome: 'record the result of the etcd version change',
  freeSpace: 'free space in the database',
  readmitClients: 'allow writes again after a cancelled restore',
  weighDefragmentation: 'check the databases for fragmentation',
  defragment: 'defragment the databases',
  rememberListing: 'save the progress of the TLS migration',
  publishEndpoints: 'update the Kubernetes service',
  followControl: 'process the control files',
  reportStop: 'record in the backup store that this member has stopped',
  recordShutdown: 'store the shutdown record',
  awaitSilence: 'check that the old members are down',
  completeHook: 'complete the Auto Scaling lifecycle hook',
  extendHook: 'extend the Auto Scaling lifecycle hook',
  handOverMember: 'remove this member before its instance terminates',
} satisfies Record<Exclude<keyof NodeEffects, 'connectSource'>, string>;

/** Says what e2d could not do when an effect or an observer failed, as a sentence. */
export function describeFailedEffect(name: string, error: ErrorInfo): string {
  return name === 'connectSource'
    ? `Cannot ${failedPart(error).cannot}, so nothing is backed up. e2d keeps retrying.`
    : `Cannot ${goals[name] ?? 'continue a background check'}.`;
}
