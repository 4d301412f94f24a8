import { expect, test } from 'vitest';
import { runJob } from '../../src/tools/simulation/job.ts';
import { drawBackupPair, drawNodePair } from '../../src/tools/simulation/pairs/draw-pair.ts';
import { pairsNamed } from '../../src/tools/simulation/pairs/pairs.ts';
import { nodeRoles } from '../../src/tools/simulation/pairs/roles.ts';
import { runPair } from '../../src/tools/simulation/pairs/run-pair.ts';
import { failureLines } from '../../src/tools/simulation/report-failure.ts';

const resultOf = async (pair: string) => (await runJob({ pair, seed: 1, shrinks: false })).result;

/** The nightly job runs all pairs. */
const sample = [
  'one:cluster-rolled-back+store-down',
  'one:operator-approve+segment-missing',
  'three:disk-old+operator-stop',
  'three:operator-restore+store-flaky',
  'one:disk-slow+value-damaged',
  'three:cluster-paused+value-damaged',
  'three:disk-lost+writes-skipped',
  'backup:save+value-damaged',
  'backup:compacted+value-damaged',
  'backup:backup-stopped+same-revision',
];

test.each(sample)('both faults of %s take effect, and the run passes early', async (name) => {
  const result = await resultOf(name);
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
  expect(result.pair).toEqual({ name, missed: [] });
  expect(result.virtualMs).toBeLessThan(150_000);
});

test('a name repeats its run, whichever kind comes first', async () => {
  const { traceHash } = await resultOf('one:disk-full+store-down');
  expect((await resultOf('one:store-down+disk-full')).traceHash).toBe(traceHash);
});

test('a run is drawn again if a fault had no effect', async () => {
  const [pair] = pairsNamed('one:disk-full+store-down');
  if (pair?.target !== 'one') throw new Error('there is no such pair');
  const worlds = new Set<unknown>();
  const hasStruck = (world: unknown) => worlds.add(world).size > 1;
  const { result } = await runPair(
    { ...pair, parts: [pair.parts[0], { ...pair.parts[1], hasStruck }] },
    1,
  );
  expect([worlds.size, result.pair?.missed]).toEqual([2, []]);
});

test('three nodes get every pair of the kinds that have a role', () => {
  const kinds = Object.values(nodeRoles).filter((role) => role !== null).length;
  expect(new Set(pairsNamed('three').map(({ name }) => name)).size).toBe((kinds * (kinds - 1)) / 2);
  expect(pairsNamed('three:disk-full')).toHaveLength(kinds - 1);
});

test('a lasting fault holds while the other strikes, and the loss does not come before', () => {
  const apart = pairsNamed('all').filter((pair, seed) => {
    const { faults } =
      pair.target === 'backup' ? drawBackupPair(pair, seed) : drawNodePair(pair, seed);
    const spans = pair.parts.map(({ kind, leadMs, turn }) => {
      const { atMs, forMs } = faults.find((fault) => fault.kind === kind)!;
      // The damage of a rollback begins when its fault ends, and stays.
      return { turn, fromMs: atMs + (leadMs ?? 0), toMs: leadMs ? Infinity : atMs + forMs };
    });
    return spans.some(
      ({ turn, fromMs }) =>
        spans.some(({ toMs }) => toMs < fromMs + 5_000) ||
        (turn !== 'after-loss' && faults.at(-1)!.atMs < fromMs + 5_000),
    );
  });
  expect(apart).toEqual([]);
});
