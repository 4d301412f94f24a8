import { expect, test } from 'vitest';
import { logSteps } from '../../src/node/reports/log-lines.ts';
import { readScenario } from './read-story.ts';
import type { ScenarioName } from './stories.ts';

/** What the log of each run tells of the cluster, from warnings up, when the run is replayed. */
async function warningsOf(name: ScenarioName): Promise<readonly string[]> {
  return (await logOf(name)).filter(({ isNews }) => isNews).map(({ line }) => line);
}

async function logOf(name: ScenarioName) {
  const runs = await readScenario(name);
  return runs.flatMap(({ node, steps }) => {
    const lines: { readonly line: string; readonly isNews: boolean }[] = [];
    const logAt = (level: string) => (fields: object, text: string) => {
      lines.push({
        line: `${node} ${level} ${text}`,
        isNews: 'news' in fields && level !== 'info',
      });
    };
    const log = {
      info: logAt('info'),
      warn: logAt('warn'),
      error: logAt('error'),
      debug: () => undefined,
    };
    const logStep = logSteps(log as never);
    for (const { entry, ...step } of steps) logStep({ ...step, ...entry, effects: step.effects });
    return lines;
  });
}

const matching = (lines: readonly string[], pattern: RegExp) =>
  lines.filter((line) => pattern.test(line));

test('a cluster that begins, and one that stays as it is, is no news', async () => {
  expect(await warningsOf('bootstrap')).toEqual([]);
  expect(await warningsOf('power-cycle')).toEqual([]);
});

test('a healthy start takes ten lines of a log', async () => {
  const lines = (await logOf('bootstrap')).map(({ line }) => line);
  const nodes = [...new Set(lines.map((line) => line.split(' ', 1)[0]))];
  expect(nodes).toHaveLength(3);
  for (const node of nodes) {
    const nodeLines = lines.filter((line) => line.startsWith(`${node} `));
    expect(nodeLines.length, nodeLines.join('\n')).toBeLessThanOrEqual(10);
  }
});

test('a node that is cut off tells of the lost quorum once, and once of its return', async () => {
  const lines = await warningsOf('partition');
  const [lost, ...more] = matching(lines, /(lost|regained) quorum/);
  expect(lost).toMatch(
    /^(n\d) error \1 lost quorum, and accepts no writes until 2 of the 3 voters can reach each other\. Unreachable: n\d and n\d\.$/,
  );
  expect(more).toEqual([expect.stringMatching(/^(n\d) warn \1 regained quorum after \d+s/)]);
});

test('a lost node and the removal of its member are logged by name', async () => {
  const lines = await warningsOf('replacement');
  const unreachableWarning =
    / warn n\d at http:\S+ is unreachable: .*\. If the cluster keeps quorum, a new node can replace this member after \d+m?s \(--health-check-timeout\)\.$/;
  expect(matching(lines, unreachableWarning)).toHaveLength(2);
  const removals = matching(lines, / warn n\d \(member [0-9a-f]+\) was removed from the cluster/);
  expect(removals).toHaveLength(2);
  expect(matching(removals, /this node removed it, because it was down for /)).toHaveLength(1);
});

test('every node logs a total loss, and what was restored', async () => {
  const lines = await warningsOf('total-loss');
  expect(matching(lines, / error No node has the cluster's data any more\. /)).toHaveLength(3);
  const restored =
    / warn Restoring the cluster from snapshot \S+ \(revision \d+, taken at 20\S+Z\)\. /;
  expect(matching(lines, restored)).toHaveLength(3);
  expect(lines).toHaveLength(6);
});

test('a name stays as it is at the start of a sentence', async () => {
  const lines = (await logOf('lost-disk')).map(({ line }) => line);
  expect(matching(lines, / info n\d and n\d have data from a cluster/)).toHaveLength(1);
});
