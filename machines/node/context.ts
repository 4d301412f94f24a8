import type { Identity } from '../facts.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';
import type { NodeSettings } from './settings.ts';

const blankIdentity: Identity = {
  nodeId: '',
  name: '',
  peerUrl: '',
  requiredSize: 0,
  memberId: null,
  clusterId: null,
  lineage: null,
  plan: null,
};

export const supervisorContext = defineContext({
  publishes: {
    // The first step fills these in.
    settings: {} as NodeSettings,
    identity: blankIdentity,
    data: { kind: 'none' },
    dataIsSeen: false,
    occupied: null,
    lostAddress: null,
    condemned: null,
    store: 'unread',
    storeSentence: null,
    storePoint: null,
    unencryptedPoint: undefined,
    storeOrigin: null,
    storeContent: null,
    restoreSource: undefined,
    storesDiffer: false,
    membersMissed: null,
    indexWhenMissed: null,
    membersPresumedLost: null,
    shutdownCheck: undefined,
    commandsSeen: null,
    etcdVersion: '',
    lastEtcdVersion: null,
    pid: null,
    adoptedPid: null,
    removedByCluster: false,
    peers: [],
    strangers: [],
    servingStrangers: undefined,
    unheard: [],
    undiscovered: [],
    answer: { kind: 'silent' },
    successor: null,
    decision: null,
    path: null,
    order: null,
    proposals: 0,
    launch: null,
    planStep: null,
    lastChange: null,
    fault: null,
  },
  privateFields: { failedPreparations: 0 },
  reads: ['probe', 'observation', 'hasServed', 'failedStarts', 'vouchedPlan', 'servicePhase'],
});

export type SupervisorContext = ContextOf<typeof supervisorContext>;
export type SupervisorUpdate = UpdateOf<typeof supervisorContext>;
