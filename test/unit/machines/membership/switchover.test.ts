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
const well = statuses('a', 'b', 'c');
const at = (name: string, raftAppliedIndex: number) => status(name, { raftAppliedIndex });
const following = (leaderId: string | null, ...names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [`m${name}`, status(name, { leaderId })]));

function decided({ wanted, members = three, answers = well }: Case) {
  return decideSwitchover({ members, statuses: answers }, wanted);
}

describe('leadership is transferred', () => {
  test.each<[string, string, Case]>([
    ['to the member that is named', 'b', { wanted: 'b' }],
    [
      'to the voter whose log is furthest',
      'c',
      { wanted: null, answers: { ...well, mb: at('b', 990) } },
    ],
    ['to one that answers', 'b', { wanted: null, answers: statuses('a', 'b') }],
    [
      'to one that follows the leader, however far another one is',
      'b',
      { wanted: null, answers: { ...well, mb: at('b', 500), ...following(null, 'c') } },
    ],
    [
      'to a voter, however far a learner is',
      'b',
      {
        wanted: null,
        members: [member('a'), member('b'), member('c', { learner: true })],
        answers: { ...well, mb: at('b', 990) },
      },
    ],
    [
      'to one that is a little behind, as under many writes',
      'b',
      { wanted: 'b', answers: { ...well, mb: at('b', 0) } },
    ],
  ])('%s: %s', (_, to, given) => {
    expect(decided(given)).toEqual({ kind: 'handOver', leader: member('a'), to: member(to) });
  });
});

test('does nothing if the member is already the leader, even in a single-member cluster', () => {
  const already = { kind: 'leadsAlready', leader: member('a') };
  expect(decided({ wanted: 'a' })).toEqual(already);
  const alone = { members: [member('a')], answers: statuses('a') };
  expect(decided({ wanted: 'a', ...alone })).toEqual(already);
});

describe('leadership is not transferred', () => {
  test.each<[string, string, RegExp, Case]>([
    [
      'without quorum',
      'noQuorum',
      /of 3 voters, b, c gave no answer/,
      { wanted: null, answers: statuses('a') },
    ],
    [
      'during an election',
      'noQuorum',
      /no leader is followed by a majority/,
      { wanted: 'b', answers: following(null, 'a', 'b') },
    ],
    [
      'while the voters follow several leaders',
      'noQuorum',
      /no leader is followed by a majority/,
      { wanted: 'b', answers: { ...following('ma', 'a'), ...following('mb', 'b') } },
    ],
    ['for an unknown name', 'unknownMember', /no member "n9", only a, b, c/, { wanted: 'n9' }],
    [
      'for a learner',
      'learner',
      /^d is a learner/,
      { wanted: 'd', members: [...three, member('d', { learner: true })] },
    ],
    [
      'in a cluster of one',
      'onlyVoter',
      /^a is the only voter/,
      { wanted: null, members: [member('a')], answers: statuses('a') },
    ],
    [
      'for one that is silent',
      'unhealthy',
      /^c does not answer/,
      { wanted: 'c', answers: statuses('a', 'b') },
    ],
    [
      'for one that is cut off',
      'unhealthy',
      /^c does not follow a/,
      { wanted: 'c', answers: { ...well, ...following(null, 'c') } },
    ],
    [
      'for one that lags',
      'lagging',
      /^b is 5001 entries behind/,
      { wanted: 'b', answers: { ...well, ma: status('a', { raftIndex: 6_001 }) } },
    ],
    [
      'while the leader cannot be told',
      'leaderSilent',
      /^a leads, and does not answer here/,
      { wanted: null, answers: following('ma', 'b', 'c') },
    ],
  ])('%s (%s)', (_, obstacle, sentence, given) => {
    expect(decided(given)).toEqual({
      kind: 'refused',
      obstacle,
      sentence: expect.stringMatching(sentence),
      remedy: expect.stringMatching(/^[A-Ze].+\.$/),
    });
  });
});
