import { expect, test } from 'vitest';
import { digestAt } from '../../../../../machines/backup/digests.ts';
import { KeyChanges, KeyDigests } from '../../../../../src/cluster/backup/digests/key-digests.ts';
import { SeededRandom } from '../../../../../src/tools/simulation/seeded-random.ts';
import { expectedDigest, type Written } from '../../../../support/expected-digest.ts';
import { deletion, put } from './bolt-pages.ts';

function changesOf(history: readonly Written[], changes = new KeyChanges()): KeyChanges {
  for (const { revision, event } of history) changes.add(revision, event);
  return changes;
}

const empty = () => KeyDigests.of(new KeyChanges(), { first: 1, revision: 1 });

test('the digest follows its definition through writes and deletions of many keys', () => {
  const random = new SeededRandom(1);
  const history = Array.from({ length: 20_000 }, (_, at) => {
    const [revision, name] = [2 + Math.floor(at / 4), `key-${random.integer(0, 6_000)}`];
    const value = 'v'.repeat(random.chance(0.01) ? 9_000 : random.integer(0, 2));
    const lease = random.pick(['0', '-5', '9223372036854775807']);
    return random.chance(0.3) ? deletion(revision, name) : put(revision, name, value, lease);
  });
  const [digests, changes] = [empty(), new KeyChanges()];
  for (let at = 0; at < history.length; at += 4_000) {
    changes.clear();
    digests.apply(changesOf(history.slice(Math.max(0, at - 8), at + 4_000), changes));
  }
  const all = digests.range(0, Infinity);
  for (const revision of [1, 2, 100, 1_002, 4_000, 5_001]) {
    digests.forgetBefore(revision);
    const expected = expectedDigest(history, revision);
    expect([digests.at(revision - 1), digests.at(revision)]).toEqual([null, expected]);
    expect(digestAt(all, revision)).toBe(expected);
  }
  digests.forgetBefore(Infinity);
  expect(digests.range(0, Infinity)).toEqual({ first: 5_001, digests: digestAt(all, 5_001) });
});

test('changes after a gap give no digest', () => {
  const digests = empty();
  digests.apply(changesOf([put(3, 'a')]));
  expect([digests.revision, digests.at(2), digests.at(3)]).toEqual([1, null, null]);
  digests.apply(changesOf([put(2, 'a'), put(4, 'b')]));
  expect([digests.revision, digests.at(2)]).toEqual([2, expectedDigest([put(2, 'a')])]);
});

test('appending skips the revisions that are already there', () => {
  const changes = changesOf([put(2, 'a'), put(3, 'b')]);
  changes.append(changesOf([put(3, 'other'), put(4, 'c'), deletion(4, 'a')]));
  expect([changes.firstRevision, changes.lastRevision]).toEqual([2, 4]);
  const digests = KeyDigests.of(changes, { first: 4, revision: 4 });
  expect(digests.at(4)).toBe(expectedDigest([put(3, 'b'), put(4, 'c')]));
});

test('skipped revisions take no memory', () => {
  const history = [put(2, 'a'), put(2 ** 40, 'b')];
  const digests = KeyDigests.of(changesOf(history), { first: 1, revision: 2 ** 40 });
  const expected = expectedDigest(history, 2) + expectedDigest(history);
  expect(digests.range(2 ** 40 - 1, Infinity).digests).toBe(expected);
});
