import type { NodeContext } from '../../../machines/context.ts';
import { clusterIsForeign } from '../../../machines/local-member/status.ts';
import { votersOf } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { hostOf, portOf } from '../../base/config/host-of.ts';
import { passesMemberRoute } from '../http-server.ts';
import type { ReadinessRecord } from './record.ts';

/** The time that gossip needs to show the other nodes, also behind a new NetworkPolicy rule. */
const settleMs = 15_000;

export interface ReadinessFacts {
  /** Identifies the pod template. */
  readonly revision: string;
  readonly report: StatusReport;
  readonly context: Pick<NodeContext, 'probe' | 'observation' | 'data' | 'identity'>;
  /** How long this e2d has watched the current etcd process. */
  readonly watchedMs: number;
}

/** Returns the record after an observation. What e2d cannot see now stays as it was (S1, S16). */
export function nextRecord(before: ReadinessRecord, facts: ReadinessFacts): ReadinessRecord {
  const { revision, report, watchedMs } = facts;
  const works = passesMemberRoute(report) && report.etcd.accessDenied === false;
  // Only a voter gets as far as to reject e2d's credentials.
  const serves = works || report.etcd.accessDenied === true;
  const voters = otherVoters(facts);
  const waitsForQuorum =
    voters !== null && watchedMs >= settleMs && report.quorum.witnesses.length === 0;
  // The others look for this member at its old address, so waiting brings no quorum.
  const isStranded =
    facts.context.identity.movedFrom !== undefined && report.quorum.state !== 'held';
  return {
    worked: works ? revision : before.worked,
    launched: (serves || waitsForQuorum) && !isStranded ? revision : before.launched,
    spare: report.isIdleSpare ? revision : undefined,
    veto: currentVeto(facts) ?? (serves ? remainingVeto(before, facts) : before.veto),
    voters: voters ?? before.voters,
  };
}

function currentVeto({ report, context }: ReadinessFacts): ReadinessRecord['veto'] {
  const { split, members, etcd } = report;
  if (split?.staysReady === false) return 'split';
  if (clusterIsForeign(context)) return 'foreign';
  return members.some(({ id, learner }) => learner && id === etcd.memberId) ? 'joining' : undefined;
}

/** A new e2d sees no split at first, and may crash again before it does. */
function remainingVeto({ veto }: ReadinessRecord, { watchedMs }: ReadinessFacts) {
  return veto === 'split' && watchedMs < settleMs ? veto : undefined;
}

/** etcd does not list its members without quorum or credentials, but its data does. */
function otherVoters({ context }: ReadinessFacts): readonly string[] | null {
  const { observation, data, identity } = context;
  const inData = data.kind === 'readable' ? data.members : undefined;
  const voters = observation === null ? inData : votersOf(observation.members);
  if (voters === undefined || voters.length === 0) return null;
  return voters
    .filter(({ id }) => id !== identity.memberId)
    .flatMap(({ peerUrls }) => peerUrls.slice(0, 1))
    .map((url) => `${hostOf(url)} ${portOf(url)}`)
    .toSorted();
}
