import { expect, test } from 'vitest';
import { runScenario } from '../../src/tools/simulation/run-scenario.ts';
import { statusOf } from '../../src/tools/simulation/status-of.ts';
import { readCorpus } from './corpus.ts';

// No checker requires the warning, because e2d cannot notice every revert.
test('S38: status reports a revert whose branches share an unconfirmed snapshot', async () => {
  const [{ draft }] = readCorpus().flatMap(({ scenario }) =>
    scenario.seed === 32293072 ? [scenario] : [],
  );
  const snapshots = { ...draft.snapshots, intervalMs: 3_600_000 };
  const faults = [
    // Nobody is left to confirm the first snapshot.
    { kind: 'machine-away', atMs: 3_700, forMs: 12_000, machines: [0], strength: 0.5 },
    { kind: 'machine-away', atMs: 3_700, forMs: 12_000, machines: [1], strength: 0.5 },
    { kind: 'store-stale', atMs: 39_000, forMs: 60_000, machines: [0], strength: 0.5 },
    { kind: 'cluster-rolled-back', atMs: 40_000, forMs: 20_000, machines: [0], strength: 0.5 },
  ];
  let warnings = [];
  const check = ({ machines }) => {
    warnings = machines.map((machine) => statusOf(machine)?.warnings.join());
  };
  const { violations } = await runScenario(
    { seed: 1, draft: { ...draft, scanMs: 500, snapshots }, faults },
    { observer: { violations: [], check } },
  );
  expect(violations).toEqual([]);
  const reverted = expect.stringMatching(/the cluster was reverted .*snapshot list --ranges/);
  expect(warnings).toEqual([reverted, reverted, reverted]);
});
