import type { MemberReport, StatusReport } from '../../../machines/status-report.ts';

/** Describes what changed between two reports, as text that follows the node's name. */
export function eventsBetween(before: StatusReport | null, after: StatusReport | null): string[] {
  if (before === null || after === null) return [];
  return [
    ...quorumEvents(before, after),
    ...leaderEvents(before, after),
    ...voterEvents(before, after),
    ...(after.leader === after.node.name ? memberEvents(before.members, after.members) : []),
  ];
}

function quorumEvents(before: StatusReport, after: StatusReport): string[] {
  if (before.quorum.state === after.quorum.state || after.quorum.state === 'unknown') return [];
  if (after.quorum.state === 'held') return before.quorum.state === 'lost' ? ['has quorum'] : [];
  return [before.quorum.state === 'held' ? 'has lost quorum' : 'is waiting for quorum'];
}

/** Only the leader reports this, because the other nodes would repeat it. */
function leaderEvents(before: StatusReport, after: StatusReport): string[] {
  const { name } = after.node;
  return after.leader === name && before.leader !== name ? ['is now the leader'] : [];
}

function voterEvents(before: StatusReport, after: StatusReport): string[] {
  const [wasVoter, isVoter] = [before.node.state, after.node.state].map((state) =>
    /standing\.voting/.test(state),
  );
  return isVoter === true && wasVoter === false ? ['is a healthy voter'] : [];
}

/** Only the leader reports this, because its member list is always current. */
function memberEvents(before: readonly MemberReport[], after: readonly MemberReport[]): string[] {
  if (before.length === 0 || after.length === 0) return [];
  const previousById = new Map(before.map((member) => [member.id, member]));
  const currentIds = new Set(after.map(({ id }) => id));
  return [
    ...before
      .filter(({ id }) => !currentIds.has(id))
      .map((one) => `reports that ${memberLabel(one)} was removed`),
    ...after.flatMap((member) => {
      const earlier = previousById.get(member.id);
      if (earlier === undefined) {
        return [
          `reports that ${memberLabel(member)} was added${member.learner ? ' as a learner' : ''}`,
        ];
      }
      if (earlier.learner && !member.learner)
        return [`reports that ${memberLabel(member)} was promoted to voter`];
      return [];
    }),
  ];
}

function memberLabel({ name, id }: MemberReport): string {
  return name === '' ? `the new member ${id}` : `member ${name}`;
}
