import { defer, type Observable } from 'rxjs';
import type {
  ErrorInfo,
  Member,
  MemberId,
  MemberList,
  MemberStatus,
  RaftProgress,
} from '../../../../machines/facts.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import type { EndpointPool } from '../client/endpoint-pool.ts';
import { plainErrorOf } from '../client/etcd-error.ts';
import { type MemberStatusResults, queryMembers } from './member-statuses.ts';
import type { ProbeTiming } from './probe-local-etcd.ts';
import { abortable$, repeatProbe$ } from './repeat-probe.ts';
import { stallTracker } from './stalled-members.ts';

/** The answers of all members at their client endpoints, as seen from this node. */
export interface MembersProbe {
  readonly atMs: number;
  /** The member list from a linearizable read of the local endpoint. An error means no quorum. */
  readonly members: MemberList | ErrorInfo;
  /** The members that were queried. Without quorum, these come from the endpoint's local list. */
  readonly asked: readonly Member[];
  /**
   * The statuses of members that answered with the right id. `faults` has the errors of the others.
   */
  readonly statuses: Readonly<Record<MemberId, MemberStatus>>;
  /** The error of each member that did not answer. */
  readonly faults: Readonly<Record<MemberId, ErrorInfo>>;
  /**
   * The leader's raft progress. It is read only while there is a learner or an unreachable member.
   */
  readonly progress: RaftProgress | null;
  readonly isFull?: true;
}

type Lister = Pick<EtcdEndpoint, 'memberList'>;

export interface MembersProbeOptions extends ProbeTiming {
  readonly endpoint: Lister;
  readonly endpoints: EndpointPool;
  /** The probe interval: long while all is healthy, and short while anything is suspect. */
  readonly everyMs$: Observable<number>;
  /** Triggers an immediate probe. */
  readonly now$?: Observable<unknown>;
}

/**
 * Reads the member list from the first endpoint that answers, because one client port may be
 * unreachable while the others are not.
 */
export function firstAvailableLister(endpoints: readonly Lister[]): Lister {
  const memberList = async (options?: CallOptions): Promise<MemberList> => {
    let lastError: unknown;
    for (const endpoint of endpoints) {
      const list = await endpoint.memberList(options).catch((error) => {
        lastError = error;
      });
      if (list) return list;
    }
    throw lastError;
  };
  return { memberList };
}

const noResults: MemberStatusResults = { statuses: {}, faults: {}, found: new Map() };

/**
 * Probes every member repeatedly. Without quorum, it uses the endpoint's local member list, because
 * that is when it matters most to know who is reachable.
 */
export function probeMembers$(options: MembersProbeOptions): Observable<MembersProbe> {
  const { endpoint, endpoints, timeoutMs, now } = options;
  return defer(() => {
    let memberList: MemberList | undefined;
    const trackStalls = stallTracker();
    const probe = async (signal: AbortSignal) => {
      const callOptions = { timeoutMs, signal };
      const members = await endpoint.memberList(callOptions).catch(plainErrorOf);
      memberList =
        'members' in members
          ? members
          : await endpoint
              .memberList({ ...callOptions, linearizable: false })
              .catch(() => memberList);
      const results =
        memberList === undefined
          ? noResults
          : await queryMembers(memberList, endpoints, callOptions);
      const progress =
        memberList === undefined ? null : await progressOf(memberList, results, callOptions);
      const statuses = trackStalls(results.statuses, now());
      const queried = memberList?.members ?? [];
      const { faults, isFull } = results;
      const answers = { statuses, faults, progress, ...(isFull && { isFull }) };
      return { atMs: now(), members, asked: queried, ...answers };
    };
    return repeatProbe$(options, () => abortable$(probe));
  });
}

async function progressOf(
  { members }: MemberList,
  { statuses, found }: MemberStatusResults,
  callOptions: CallOptions,
): Promise<RaftProgress | null> {
  const leader = members.find(({ id }) => statuses[id]?.leaderId === id);
  const endpoint = found.get(leader?.id ?? '');
  const isNeeded = members.some(({ id, learner }) => learner || !statuses[id]);
  if (endpoint === undefined || !isNeeded) return null;
  return endpoint.raftProgress(callOptions).catch(() => null);
}
