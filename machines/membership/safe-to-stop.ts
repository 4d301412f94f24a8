import { type MemberProblem, problemPhrases } from '../member-health.ts';
import { quorumMargin, quorumOf } from '../quorum.ts';

export interface VoterHealth {
  readonly voters: number;
  readonly healthy: number;
  /** True while etcd's CORRUPT alarm is raised. */
  readonly hasDifferingData: boolean;
  /** S38: the members that the backup has found damaged. */
  readonly damagedNames?: readonly string[] | undefined;
  readonly isDisputed?: boolean | undefined;
  readonly members: readonly { readonly name: string; readonly problem?: MemberProblem }[];
}

/** Tells whether one healthy voter can stop. Status and the Helm chart's upgrade check use this. */
export function safeToStopOneOf(health: VoterHealth): {
  readonly safe: boolean;
  readonly reason: string;
} {
  const { voters, healthy, hasDifferingData, members, damagedNames: [damaged] = [] } = health;
  if (hasDifferingData) {
    return { safe: false, reason: 'the data of one member differs from the others' };
  }
  // Quorum may survive this stop, but the member would not.
  const lost = members.find(({ problem }) => problem === 'missing-files');
  if (lost) return { safe: false, reason: `${lost.name} ${problemPhrases['missing-files']}` };
  if (quorumMargin(healthy, voters) >= 1) {
    if (health.isDisputed)
      return { safe: false, reason: 'the backup is disputed, so a member may be damaged' };
    if (damaged) return { safe: false, reason: `the data of ${damaged} is damaged` };
    return { safe: true, reason: `${healthy} of ${voters} voters are healthy` };
  }
  const needed = quorumOf(voters);
  const causes = members.map(({ name, problem }) =>
    problem ? `; ${name} ${problemPhrases[problem]}` : '',
  );
  return {
    safe: false,
    reason: `quorum needs ${needed} healthy voters, and the cluster has only ${healthy}${causes.join('')}`,
  };
}
