import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { projectDirectory } from '../architecture/project-files.ts';
import { eachCatcher, type Guard } from './guard.ts';
import { guards } from './guards.ts';
import { type MutationResult, runMutations } from './run-mutations.ts';
import { drawSample } from './sample.ts';

const command = 'npm run test:guards --';
const reportPath = 'coverage/guards.json';

/**
 * Removes each guard of the safety rules in turn, and checks that an assertion in its test fails.
 * The seed defaults to the current commit. Exits 1 if a mutation is not detected.
 */
async function main(): Promise<number> {
  const chosen = chooseMutations();
  const results: MutationResult[] = [];
  for await (const result of runMutations(chosen)) {
    results.push(result);
    const verdict = result.problem === null ? 'detected' : 'FAILED  ';
    console.log(`[${results.length}/${chosen.length}] ${verdict} ${result.guard.id}`);
    if (result.problem !== null) console.log(describeProblem(result));
  }
  mkdirSync(`${projectDirectory}coverage`, { recursive: true });
  writeFileSync(projectDirectory + reportPath, `${JSON.stringify(results, null, 2)}\n`);
  console.log(`The results are in ${reportPath}.`);
  const failed = results.filter(({ problem }) => problem !== null).map(({ guard }) => guard.id);
  if (failed.length > 0) console.log(`Repeat the failures: ${command} ${failed.join(' ')}`);
  console.log(`${results.length - failed.length} passed, ${failed.length} failed, 0 skipped`);
  return failed.length > 0 ? 1 : 0;
}

function chooseMutations(): readonly Guard[] {
  const { values, positionals: names } = parseArgs({
    options: { sample: { type: 'string' }, seed: { type: 'string' } },
    allowPositionals: true,
  });
  const named = mutationsNamed(names);
  if (values.sample === undefined) {
    if (values.seed !== undefined) throw new Error('--seed needs --sample.');
    return named;
  }
  if (!/^[1-9]\d*$/.test(values.sample)) {
    throw new Error(`--sample needs a positive integer, not "${values.sample}".`);
  }
  const seed = values.seed ?? currentCommit();
  console.log('Repeat this sample:', command, '--sample', values.sample, '--seed', seed, ...names);
  return drawSample(named, Number(values.sample), seed);
}

function mutationsNamed(names: readonly string[]): readonly Guard[] {
  const all = guards.flatMap(eachCatcher);
  if (names.length === 0) return all;
  const unknown = names.filter((name) => !all.some(({ id, rule }) => [id, rule].includes(name)));
  if (unknown.length > 0) throw new Error(`No guard has the ID or rule ${unknown.join(', ')}.`);
  return all.filter(({ id, rule }) => names.includes(id) || names.includes(rule));
}

function currentCommit(): string {
  const options = { cwd: projectDirectory, encoding: 'utf8' } as const;
  return execFileSync('git', ['rev-parse', 'HEAD'], options).slice(0, 12);
}

function describeProblem({ guard, problem }: MutationResult): string {
  return [
    `  Guard:   ${guard.guard} (${guard.file})`,
    `  Risk:    ${guard.prevents}`,
    `  Test:    "${guard.caughtBy.test}" (${guard.caughtBy.file})`,
    `  Problem: ${problem}`,
  ].join('\n');
}

try {
  process.exitCode = await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  console.error(`Usage: ${command} [--sample N [--seed TEXT]] [ID or RULE ...]`);
  process.exitCode = 2;
}
