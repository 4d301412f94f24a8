import { expect, test } from 'vitest';
import { judgeMembers } from '../../../../machines/backup/disputes.ts';

const findings = { '=': 'intact', C: 'intact', '<': 'behind', '!': 'malformed' };

/**
 * One character for each voter: `=` is intact, `<` behind, `!` malformed and `?` unknown. A letter is
 * another digest, and a capital one that of a known copy. `C` is an intact copy.
 */
function judge(voters: string, rest = {}) {
  const measurements = [...voters].flatMap((mark, at) => {
    const digest = '<!'.includes(mark) ? null : mark.toLowerCase();
    const copy = /[A-Z]/.test(mark) && { mayBeCopy: true };
    const finding = findings[mark] ?? 'differs';
    return mark === '?' ? [] : [{ memberId: `${at}`, finding, digest, ...copy }];
  });
  const ids = [...voters].map((_, at) => `${at}`);
  const judgement = judgeMembers({ voters: ids, measurements, lowerIds: [], ...rest });
  if (judgement.kind === 'damaged')
    return `${judgement.isProvisional ? 'differs' : 'damaged'} ${judgement.memberIds}`;
  if (judgement.kind !== 'contradicted') return judgement.kind;
  if (judgement.isDisputed) return judgement.isRevert ? 'dispute or revert' : 'dispute';
  return judgement.isRevert ? 'revert' : `overruled by ${judgement.sourceIds}`;
}

test.each([
  ['===', {}, 'intact'],
  ['=??', {}, 'intact'],
  ['==a', {}, 'damaged 2'],
  ['==<', { lowerIds: ['2'] }, 'damaged 2'],
  ['==!', {}, 'damaged 2'],
  ['===aa', {}, 'damaged 3,4'],
  ['=a?', {}, 'differs 1'],
  ['=a', {}, 'differs 1'],
  ['=!!', {}, 'differs 1,2'],
  ['==a', { isUnconfirmed: true }, 'damaged 2'],
  ['=Ca', { isUnconfirmed: true }, 'dispute'],
  ['=a?', { isUnconfirmed: true }, 'dispute'],
  ['=a?', { isUnconfirmed: true, damagedIds: ['1'] }, 'differs 1'],
  ['=a?', { lowerIds: ['0'] }, 'dispute'],
  ['==a', { lowerIds: ['0', '1'] }, 'dispute'],
  ['=aa', {}, 'dispute'],
  ['=<<', {}, 'dispute'],
  ['==aab', {}, 'dispute'],
  ['<<<', {}, 'revert'],
  ['<a?', {}, 'revert'],
  ['<', {}, 'revert'],
  ['<??', { hasStopped: true }, 'dispute or revert'],
  ['<', { hasStopped: true }, 'revert'],
  ['<a?', { lowerIds: ['0'] }, 'dispute'],
  ['<??', { damagedIds: ['0'] }, 'dispute'],
  ['aaa', {}, 'revert'],
  ['aaa', { damagedIds: ['1'] }, 'dispute'],
  ['aaa', { isRevertRuledOut: true }, 'dispute'],
  ['aab', {}, 'dispute'],
  ['aab', { hasVerifiedKeys: true, lowerIds: ['2'] }, 'overruled by 0,1,2'],
  ['aab', { hasVerifiedKeys: true, lowerIds: ['0', '1'] }, 'dispute'],
  ['aa?', {}, 'dispute or revert'],
  ['!!!', {}, 'dispute'],
  ['a', {}, 'dispute'],
  ['a', { hasOtherChanges: true }, 'revert'],
  ['a??', { hasOtherChanges: true }, 'revert'],
  ['a??', { hasOtherChanges: true, hasStopped: true }, 'dispute or revert'],
  ['a', { hasOtherChanges: true, hasStopped: true }, 'revert'],
  ['a', { hasOtherChanges: true, isRevertRuledOut: true }, 'dispute'],
])('S38: the voters %s with %j: %s', (voters, rest, expected) => {
  expect(judge(voters, rest)).toBe(expected);
});

const lacksAnswers = {
  hasMajority: false,
  isRevert: false,
  awaitsAnswers: true,
  voters: ['0', '1', '2'],
};
const mayBeRevert = { ...lacksAnswers, hasMajority: true, isRevert: true };
const wasDefended = { ...lacksAnswers, hasMajority: true };
const hadAllAnswers = { ...lacksAnswers, awaitsAnswers: undefined };

test.each([
  ['===', lacksAnswers, 'settled'],
  ['===', mayBeRevert, 'settled'],
  ['===', wasDefended, 'disputed'],
  ['==?', mayBeRevert, 'disputed'],
  ['==', mayBeRevert, 'disputed'],
  ['==?=', mayBeRevert, 'disputed'],
  ['===', { ...lacksAnswers, voters: ['0'] }, 'disputed'],
  ['==a', mayBeRevert, 'disputed'],
  ['=aa', lacksAnswers, 'overruled by 1,2'],
  ['?aa', lacksAnswers, 'overruled by 1,2'],
  ['=aA', lacksAnswers, 'disputed'],
  ['=a?a', lacksAnswers, 'disputed'],
  ['=aa', wasDefended, 'disputed'],
  ['=aa', hadAllAnswers, 'disputed'],
  ['===', hadAllAnswers, 'disputed'],
  ['=CC', lacksAnswers, 'disputed'],
  ['aaa', wasDefended, 'dispute'],
])('S38: the voters %s in the dispute %j: %s', (voters, dispute, expected) => {
  expect(judge(voters, { dispute })).toBe(expected);
});

test('S38: a dispute lasts while a member has writes that the others lack', () => {
  expect(judge('===', { dispute: mayBeRevert, lowerIds: ['0', '1'] })).toBe('disputed');
  expect(judge('===', { dispute: lacksAnswers, damagedIds: ['0'] })).toBe('disputed');
  expect(judge('=aa', { dispute: lacksAnswers, lowerIds: ['1', '2'] })).toBe('disputed');
});
