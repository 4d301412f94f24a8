import { defer, type Observable } from 'rxjs';
import type {
  Fault,
  Member,
  MemberId,
  MemberList,
  MemberStatus,
  RaftProgress,
} from '../../../machines/facts.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import type { EndpointPool } from '../client/endpoint-pool.ts';
import { faultOf } from '../client/etcd-fault.ts';
import { askMembers, type MemberAnswers } from '../membership/member-statuses.ts';
import type { ProbeTiming } from './probe-own.ts';
import { abortable$, repeatProbe$ } from './repeat-probe.ts';

/** The answers of all members at their client endpoints, as seen from this node. */
export interface MembersProbe {
  readonly atMs: number;
  /** The member list from a linearizable read of the local endpoint. An error means no quorum. */
  readonly members: MemberList | Fault;
  /** The members that were queried. Without quorum, these come from the endpoint's local list. */
  readonly asked: readonly Member[];
  /**
   * The statuses of members that answered with the right id. `faults` has the errors of the others.
   */
  readonly statuses: Readonly<Record<MemberId, MemberStatus>>;
  readonly faults: Readonly<Record<MemberId, Fault>>;
  /**
   * The leader's raft progress. It is read only while there is a learner or an unreachable member.
   */
  readonly progress: RaftProgress | null;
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
export function firstToList(endpoints: readonly Lister[]): Lister {
  const memberList = async (options?: CallOptions): Promise<MemberList> => {
    let fault: unknown;
    for (const endpoint of endpoints) {
      const answer = await endpoint.memberList(options).catch((problem) => {
        fault = problem;
      });
      if (answer) return answer;
    }
    throw fault;
  };
  return { memberList };
}

const nobody: MemberAnswers = { statuses: {}, faults: {}, found: new Map() };

/**
 * Probes every member repeatedly. Without quorum, it uses the endpoint's local member list, because
 * that is when it matters most to know who is reachable.
 */
export function probeMembers$(options: MembersProbeOptions): Observable<MembersProbe> {
  const { endpoint, endpoints, timeoutMs, now } = options;
  return defer(() => {
    let known: MemberList | undefined;
    const probe = async (signal: AbortSignal) => {
      const bounds = { timeoutMs, signal };
      const members = await endpoint.memberList(bounds).catch(faultOf);
      known =
        'members' in members
          ? members
          : await endpoint.memberList({ ...bounds, linearizable: false }).catch(() => known);
      const answers = known === undefined ? nobody : await askMembers(known, endpoints, bounds);
      const progress = known === undefined ? null : await progressOf(known, answers, bounds);
      const { statuses, faults } = answers;
      const asked = known?.members ?? [];
      return { atMs: now(), members, asked, statuses, faults, progress };
    };
    return repeatProbe$(options, () => abortable$(probe));
  });
}

async function progressOf(
  { members }: MemberList,
  { statuses, found }: MemberAnswers,
  bounds: CallOptions,
): Promise<RaftProgress | null> {
  const leader = members.find(({ id }) => statuses[id]?.leaderId === id);
  const endpoint = found.get(leader?.id ?? '');
  const isOfInterest = members.some(({ id, learner }) => learner || !statuses[id]);
  if (endpoint === undefined || !isOfInterest) return null;
  return endpoint.raftProgress(bounds).catch(() => null);
}
