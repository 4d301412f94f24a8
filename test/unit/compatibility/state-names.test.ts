import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { plainName, recordedName } from '../../../machines/plain-names.ts';
import { currentId, releasedId } from '../../../machines/renamed-states.ts';
import { publicNameOf, retiredNames, statesNamed } from '../../../machines/state-names.ts';
import { findTopics } from '../../../src/cli/explain/search.ts';
import { releasedIdOf, topicsOf } from '../../../src/cli/explain/topics.ts';
import { withDescendants } from '../../../src/node/chart-model/chart.ts';
import { ownCharts } from '../../../src/node/chart-model/own-charts.ts';

/** The public state names of all releases. Never remove a line. */
const released = readFileSync(new URL('released-state-names.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n');

test('every state name of a release is still explained', () => {
  expect(released).toHaveLength(281);
  const topics = topicsOf(ownCharts());
  for (const name of released) {
    for (const word of [name, `node.${name}`]) {
      const states = findTopics(word, topics).filter(({ kind }) => kind === 'state');
      expect(new Set(states.map(({ id }) => publicNameOf(id))), word).toEqual(
        new Set([retiredNames.get(name) ?? name]),
      );
    }
  }
});

test('every leaf state has a public name that resolves back to it', () => {
  const leaves = ownCharts()
    .flatMap(({ root }) => withDescendants(root))
    .filter(({ key, states }) => states.length === 0 && key !== 'inactive');
  expect(leaves.length).toBeGreaterThan(150);
  for (const { id } of leaves) expect(statesNamed(publicNameOf(id) ?? ''), id).toContain(id);
});

test('a renamed state is found by its released id and by its current one', () => {
  const topics = topicsOf(ownCharts());
  const ids = ownCharts().flatMap(({ root }) => withDescendants(root).map(({ id }) => id));
  const renamed = ids.filter((id) => releasedId(id) !== id);
  expect(renamed).toContain('defrag.active.idle');
  for (const id of renamed) {
    expect([currentId(releasedId(id)), currentId(id)]).toEqual([id, id]);
    for (const word of [id, releasedId(id)]) {
      expect(
        findTopics(word, topics).map((topic) => topic.id),
        word,
      ).toContain(id);
    }
  }
});

test('every recorded effect and timer has a plain name of its own', () => {
  const file = new URL('../../architecture/recorded-names.json', import.meta.url);
  const recorded: Record<string, string[]> = JSON.parse(readFileSync(file, 'utf8'));
  const ids = Object.values(recorded).flat();
  expect(ids.map(plainName).map(recordedName)).toEqual(ids);
});

test.each([
  ['thinStore', 'pruneSnapshots'],
  ['surveyHost', 'checkDisks'],
  ['hearsay', 'peerUpdatesWait'],
])('%s is explained as %s, and keeps its id in JSON', (id, name) => {
  for (const word of [id, name]) {
    const found = findTopics(word, topicsOf(ownCharts()));
    expect(found.map((topic) => [topic.id, releasedIdOf(topic)])).toEqual([[name, id]]);
  }
});
