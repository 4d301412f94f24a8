import { expect, test } from 'vitest';
import {
  joinChain,
  nameOfSegment,
  parseSegmentName,
  type Segment,
} from '../../../../machines/backup/change-log-segments.ts';

const start = { revision: 10, mark: 'a' };

/** Parses `11a-15b` as revisions 11 to 15, which lead from mark a to mark b. */
function segment(text: string): Segment {
  const [, first, before = '', last, after = ''] = /^(\d+)(\w)-(\d+)(\w)$/.exec(text) ?? [];
  return {
    first: Number(first),
    last: Number(last),
    before,
    after,
    seenMs: 0,
    key: text,
    storedBytes: 1,
  };
}

test.each([
  ['nothing', [], [], 10, []],
  ['consecutive segments', ['16b-20c', '11a-15b'], ['11a-15b', '16b-20c'], 20, []],
  [
    'the path with the fewest segments',
    ['11a-12x', '13x-15b', '11a-15b', '16b-16c'],
    ['11a-15b', '16b-16c'],
    16,
    [],
  ],
  ['a gap', ['11a-12b', '16d-17e', '18e-19f'], ['11a-12b'], 12, ['missing 13-15']],
  ['a missing first segment', ['13b-14c'], [], 10, ['missing 11-12']],
  ['a segment of another change log', ['11a-12b', '12x-14y'], ['11a-12b'], 12, ['foreign 12-14']],
  ['a first segment of another change log', ['11x-12b'], [], 10, ['foreign 11-12']],
  [
    'two histories',
    ['11a-12b', '13b-14c', '13b-14d', '15d-16e'],
    ['11a-12b'],
    12,
    ['forked 13-14'],
  ],
])('joins segments: %s', (_, listed, joined, end, breaks) => {
  const chain = joinChain(start, listed.map(segment));
  expect(chain.segments.map(({ key }) => key)).toEqual(joined);
  expect(chain.end.revision).toBe(end);
  expect(chain.breaks.map(({ kind, from, to }) => `${kind} ${from}-${to}`)).toEqual(breaks);
});

test('a segment name holds everything needed for joining, and sorts by revision', () => {
  const name = {
    first: 101,
    last: 1_000_000_000_150,
    before: '0'.repeat(16),
    after: 'f'.repeat(16),
    seenMs: Date.UTC(2026, 11, 22, 11, 36, 5),
  };
  const text = nameOfSegment(name);
  expect(text).toBe(
    '000000000101-1000000000150-0000000000000000-ffffffffffffffff-20261222T113605Z.gz',
  );
  expect(parseSegmentName(text)).toEqual(name);
  expect(parseSegmentName(`${text}.part`)).toBeNull();
});
