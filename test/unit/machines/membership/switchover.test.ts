import { describe, expect, test } from 'vitest';
import type { Member, MemberStatus } from '../../../../machines/facts.ts';
import { decideSwitchover } from '../../../../machines/membership/switchover.ts';
import { member, status, statuses } from '../../../support/builders.ts';

interface Case {
  /** The member that the operator named, or null if none was named. */
  readonly wanted: string | null;
  readonly members?: readonly Member[];
  readonly answers?: Readonly<Record<string, MemberStatus>>;
}

const three = [member('a'), member('b'), member('c')];
/** All members follow a and have the same applied index. */
const healthy = statuses('a', 'b', 'c');
const at = (name: string, raftAppliedIndex: number) => status(name, { raftAppliedIndex });
const following = (leaderId: string | null, ...names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [`m${name}`, status(name, { leaderId })]));

function decisionFor({ wanted, members = three, answers = healthy }: Case) {
  return decideSwitchover({ members, statuses: answers }, wanted);
}

describe('leadership is transferred', () => {
  test.each<[string, string, Case]>([
    ['to the member that is named', 'b', { wanted: 'b' }],
    [
      'to the voter with the most complete log',
      'c',
      { wanted: null, answers: { ...healthy, mb: at('b', 990) } },
    ],
    ['to a reachable voter', 'b', { wanted: null, answers: statuses('a', 'b') }],
    [
      'to a voter that follows the leader, even if another is further ahead',
      'b',
      { wanted: null, answers: { ...healthy, mb: at('b', 500), ...following(null, 'c') } },
    ],
    [
      'to a voter, even if a learner is further ahead',
      'b',
      {
        wanted: null,
        members: [member('a'), member('b'), member('c', { learner: true })],
        answers: { ...healthy, mb: at('b', 990) },
      },
    ],
    [
      'to a voter that lags slightly, as under heavy writes',
      'b',
      { wanted: 'b', answers: { ...healthy, mb: at('b', 0) } },
    ],
  ])('%s: %s', (_, to, given) => {
    expect(decisionFor(given)).toEqual({ kind: 'handOver', leader: member('a'), to: member(to) });
  });
});

test('does nothing if the member is already the leader, even in a single-member cluster', () => {
  const already = { kind: 'leadsAlready', leader: member('a') };
  expect(decisionFor({ wanted: 'a' })).toEqual(already);
  const alone = { members: [member('a')], answers: statuses('a') };
  expect(decisionFor({ wanted: 'a', ...alone })).toEqual(already);
});

describe('leadership is not transferred', () => {
  test.each<[string, string, RegExp, Case]>([
    [
      'without quorum',
      'noQuorum',
      /quorum of the 3 voters .* Unreachable: b, c\./,
      { wanted: null, answers: statuses('a') },
    ],
    [
      'during an election',
      'noQuorum',
      /a majority of its voters does not agree on a leader/,
      { wanted: 'b', answers: following(null, 'a', 'b') },
    ],
    [
      'while the voters follow several leaders',
      'noQuorum',
      /a majority of its voters does not agree on a leader/,
      { wanted: 'b', answers: { ...following('ma', 'a'), ...following('mb', 'b') } },
    ],
    [
      'to an unknown name',
      'unknownMember',
      /no member "n9"\. Its members are a, b, c/,
      { wanted: 'n9' },
    ],
    [
      'to a learner',
      'learner',
      /^d is a learner/,
      { wanted: 'd', members: [...three, member('d', { learner: true })] },
    ],
    [
      'in a single-member cluster',
      'onlyVoter',
      /because a is the only voter/,
      { wanted: null, members: [member('a')], answers: statuses('a') },
    ],
    [
      'to an unreachable voter',
      'unhealthy',
      /^c cannot become the leader, because it is unreachable/,
      { wanted: 'c', answers: statuses('a', 'b') },
    ],
    [
      'to a partitioned voter',
      'unhealthy',
      /^c cannot become the leader, because it does not follow a/,
      { wanted: 'c', answers: { ...healthy, ...following(null, 'c') } },
    ],
    [
      'to a lagging voter',
      'lagging',
      /^b is 5001 entries behind/,
      { wanted: 'b', answers: { ...healthy, ma: status('a', { raftIndex: 6_001 }) } },
    ],
    [
      'while the leader is unreachable',
      'leaderSilent',
      /the leader a is unreachable from here/,
      { wanted: null, answers: following('ma', 'b', 'c') },
    ],
  ])('%s (%s)', (_, obstacle, sentence, given) => {
    expect(decisionFor(given)).toEqual({
      kind: 'refused',
      obstacle,
      sentence: expect.stringMatching(sentence),
      remedy: expect.stringMatching(/^[A-Ze].+\.$/),
    });
  });
});
