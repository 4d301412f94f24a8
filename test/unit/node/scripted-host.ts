import type { Identity } from '../../../machines/facts.ts';
import type { EtcdProcess } from '../../../src/adapters/etcd/process/etcd-process.ts';
import type { NodeResources } from '../../../src/cluster/shared/resources.ts';
import type { Host } from '../../../src/node/host.ts';
import { hostCheck } from '../../support/builders.ts';
import { load } from '../base/config/machine.ts';

/** The state of a host before e2d starts on it. */
export interface HostScript {
  readonly identity?: Identity | null;
  readonly survey?: Awaited<ReturnType<Host['inspectData']>>;
  readonly etcd?: EtcdProcess | null;
  readonly name?: string;
  readonly flags?: Readonly<Record<string, string>>;
  /** Whether the last etcd that used the data is known to have exited. */
  readonly hasEnded?: boolean;
  /** Whether the marker shows a registered member. */
  readonly hasRegistered?: boolean;
  /** Whether the persisted plan's snapshot is staged but not yet installed. */
  readonly isStaged?: boolean;
  /** The error that explains why no etcd binary is available. */
  readonly withoutEtcd?: Error;
}

export const runningEtcd: EtcdProcess = {
  pid: 7,
  exited: new Promise(() => undefined),
  stop: async () => undefined,
  release: () => undefined,
};

/**
 * Returns the resources of a single-member cluster on this host, and an ordered log of host calls.
 */
export async function nodeOn(script: HostScript) {
  const {
    identity = null,
    survey,
    etcd = null,
    name,
    flags,
    hasEnded = true,
    isStaged = false,
    withoutEtcd,
  } = script;
  const done: string[] = [];
  const written: Identity[] = [];
  /** Operations in the data directory fail too if the directory cannot be read. */
  const inDataDir = async <T>(answer: T): Promise<T> => {
    if (survey?.data.kind === 'unknown') throw new Error('EACCES: permission denied');
    return answer;
  };
  const host: Host = {
    ensureDirectories: async () => undefined,
    readIdentity: async () => identity,
    writeIdentity: async (one) => {
      written.push(one);
    },
    readTlsListing: async () => null,
    writeTlsListing: async () => undefined,
    ungossipedEtcds: { read: async () => new Map(), write: async () => undefined },
    newNodeId: () => '00000000000a',
    rememberReach: async () => undefined,
    rememberMember: async () => undefined,
    hasRegistered: async () => script.hasRegistered === true,
    readOwner: async () => null,
    inspectData: async () => survey ?? hostCheck(),
    clearAbandonedStart: async () => {
      done.push('clear');
    },
    moveDataAside: async (cause) => {
      done.push(`move aside: ${cause}`);
      return 'member.x';
    },
    takeDataBack: () => Promise.reject(new Error('there is no way back')),
    resumeTakingBack: async () => null,
    expireMovedAside: () => inDataDir(undefined),
    snapshots: null,
    certificates: null,
    chooseSnapshot: () => Promise.reject(new Error('not asked for')),
    fetchAhead: async () => null,
    stageSnapshot: () => Promise.reject(new Error('not asked for')),
    hasStaged: () => inDataDir(isStaged),
    installSnapshot: () => Promise.reject(new Error('not asked for')),
    concludeRestore: async () => undefined,
    discardStaged: () => inDataDir(undefined),
    findEtcd: async () => {
      if (withoutEtcd !== undefined) throw withoutEtcd;
      return { version: '3.6.14', last: null };
    },
    fetchEtcd: async () => undefined,
    fitEtcd: async () => null,
    adoptEtcd: async () => etcd,
    hasLastEtcdEnded: async () => hasEnded,
    processActivity: async () => ({ condition: 'other', responds: true, serves: false }),
    launchEtcd: async () => {
      done.push('launch');
      return runningEtcd;
    },
  };
  const config = await load({ flags: { ...flags, ...(name === undefined ? {} : { name }) } });
  const resources: Pick<NodeResources, 'config' | 'host' | 'etcd' | 'gossip' | 'underWay'> = {
    config,
    host,
    etcd: null,
    gossip: null,
    underWay: null,
  };
  const meetPeers = async () => null;
  return {
    resources: { ...resources, meetPeers } as unknown as NodeResources,
    config,
    done,
    written,
  };
}
