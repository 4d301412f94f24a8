import type { Run } from '../any-scenario.ts';
import { runBackupScenario } from '../backup-only/run.ts';
import type { Checker } from '../checkers/checker.ts';
import { endOfFaults } from '../drawn-fault.ts';
import type { WorldEvent } from '../events.ts';
import { runScenario } from '../run-scenario.ts';
import { drawBackupPair, drawNodePair } from './draw-pair.ts';
import { type BackupPair, hashOf, type NodePair, type Pair } from './pairs.ts';

/** Many faults are possible only on some machines, or with some strengths. */
const maxDraws = 12;

type Attempt = Run & { readonly missed: readonly string[] };

/**
 * Runs a pair. Its name and the seed determine the run. If it passes although a fault had no
 * effect, it is drawn again.
 */
export async function runPair(pair: Pair, seed: number): Promise<Run> {
  for (let draw = 1; ; draw += 1) {
    const drawSeed = hashOf(`${pair.name} ${seed} ${draw}`);
    const { scenario, result, missed } = await (pair.target === 'backup'
      ? attemptOnBackup(pair, drawSeed)
      : attemptOnNodes(pair, drawSeed));
    if (missed.length === 0 || result.violations.length > 0 || draw === maxDraws) {
      return { scenario, result: { ...result, seed, pair: { name: pair.name, missed } } };
    }
  }
}

async function attemptOnBackup(pair: BackupPair, seed: number): Promise<Attempt> {
  const scenario = drawBackupPair(pair, seed);
  const run = { scenario, result: await runBackupScenario(scenario) };
  return { ...run, missed: notInjected(run) };
}

async function attemptOnNodes(pair: NodePair, seed: number): Promise<Attempt> {
  const scenario = drawNodePair(pair, seed);
  const lossAtMs = scenario.faults.at(-1)?.atMs ?? 0;
  const events: WorldEvent[] = [];
  let awaited = pair.parts.filter(({ hasStruck }) => hasStruck);
  const observer: Checker = {
    violations: [],
    happened: (event) => void events.push(event),
    check: (world) => {
      awaited = awaited.filter(({ turn, hasStruck }) => {
        const deadlineMs = turn === 'after-loss' ? endOfFaults(scenario.faults) : lossAtMs;
        return world.time.nowMs() > deadlineMs || !hasStruck?.(world, events);
      });
    },
  };
  const run = { scenario, result: await runScenario(scenario, { observer }) };
  return {
    ...run,
    missed: [...new Set([...notInjected(run), ...awaited.map(({ kind }) => kind)])],
  };
}

function notInjected({ scenario, result }: Run): readonly string[] {
  const kinds = scenario.faults.map(({ kind }) => kind);
  return kinds.filter((kind) => result.faults[kind] !== kinds.filter((one) => one === kind).length);
}
