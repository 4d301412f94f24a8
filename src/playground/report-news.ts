import type { MemberReport, StatusReport } from '../../machines/status-report.ts';

/** Describes what changed between two reports, as text that follows the node's name. */
export function eventsBetween(before: StatusReport | null, after: StatusReport | null): string[] {
  if (before === null || after === null) return [];
  return [
    ...quorumNews(before, after),
    ...leaderNews(before, after),
    ...standingNews(before, after),
    ...(after.leader === after.node.name ? memberNews(before.members, after.members) : []),
  ];
}

function quorumNews(before: StatusReport, after: StatusReport): string[] {
  if (before.quorum.state === after.quorum.state || after.quorum.state === 'unknown') return [];
  if (after.quorum.state === 'held') return before.quorum.state === 'lost' ? ['has quorum'] : [];
  return [before.quorum.state === 'held' ? 'has lost quorum' : 'is waiting for quorum'];
}

/** Only the leader reports this, because the other nodes would repeat it. */
function leaderNews(before: StatusReport, after: StatusReport): string[] {
  const { name } = after.node;
  return after.leader === name && before.leader !== name ? ['is now the leader'] : [];
}

function standingNews(before: StatusReport, after: StatusReport): string[] {
  const [was, is] = [before.node.state, after.node.state].map((state) =>
    /standing\.voting/.test(state),
  );
  return is === true && was === false ? ['is a healthy voter'] : [];
}

/** Only the leader reports this, because its member list is always current. */
function memberNews(before: readonly MemberReport[], after: readonly MemberReport[]): string[] {
  if (before.length === 0 || after.length === 0) return [];
  const had = new Map(before.map((member) => [member.id, member]));
  const has = new Set(after.map(({ id }) => id));
  return [
    ...before
      .filter(({ id }) => !has.has(id))
      .map((one) => `reports that ${called(one)} was removed`),
    ...after.flatMap((member) => {
      const earlier = had.get(member.id);
      if (earlier === undefined) {
        return [`reports that ${called(member)} was added${member.learner ? ' as a learner' : ''}`];
      }
      if (earlier.learner && !member.learner)
        return [`reports that ${called(member)} was promoted to voter`];
      return [];
    }),
  ];
}

function called({ name, id }: MemberReport): string {
  return name === '' ? `the new member ${id}` : `member ${name}`;
}
