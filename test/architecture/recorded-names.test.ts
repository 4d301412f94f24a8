import { expect, test } from 'vitest';
import type { AnyStateNode } from 'xstate';
import { charts, isChartName } from '../../machines/index.ts';
import { readProjectFile } from './project-files.ts';

function nodesOf(node: AnyStateNode): readonly AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(nodesOf)];
}

function spawnedIn({ transitions, always = [], entry, exit }: AnyStateNode): readonly string[] {
  const onTransitions = [...[...transitions.values()].flat(), ...always].flatMap(
    ({ actions }): readonly unknown[] => actions,
  );
  return [...onTransitions, ...entry, ...exit]
    .map((action) => Object(action))
    .filter(({ type }) => type === 'xstate.spawnChild')
    .map(({ id }) => id);
}

const nodes = Object.values(charts).flatMap(({ root }) => nodesOf(root));
const raisedTimers: readonly string[] = Object.values(charts)
  .flatMap(({ implementations }) => Object.values(implementations.actions))
  .map((action) => Object(action))
  .filter(({ type, delay }) => type === 'xstate.raise' && delay !== undefined)
  .map(({ id }) => id);
const inUse = {
  effects: nodes
    .flatMap((node) => [...node.invoke.map(({ id }) => id), ...spawnedIn(node)])
    .filter((id) => !isChartName(id)),
  delays: [...nodes.flatMap(({ config }) => Object.keys(config.after ?? {})), ...raisedTimers],
};
const frozen: typeof inUse = JSON.parse(readProjectFile('test/architecture/recorded-names.json'));

test.each(['effects', 'delays'] as const)('the %s keep the names that are in logs', (kind) => {
  const removed = frozen[kind].filter((name) => !inUse[kind].includes(name));
  expect(removed, 'Event logs that contain these names would no longer replay.').toEqual([]);
  const added = inUse[kind].filter((name) => !frozen[kind].includes(name));
  expect(added, 'Add these names to recorded-names.json.').toEqual([]);
});
