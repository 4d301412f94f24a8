import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { readProjectFile } from '../../architecture/project-files.ts';
import { type Attempt, chooseSeeds, nameOf, readAttempts } from '../../candidate/attempts.ts';
import { countsLine, steps, stepsNamed } from '../../candidate/steps.ts';
import { bundleProgram } from '../../support/bundle-program.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

describe('npm run candidate', () => {
  let project: string;
  let script: string;
  const pathOf = (name = '') => join(project, 'coverage/candidate', name);
  const report = () => readFileSync(pathOf('report.md'), 'utf8');
  const outcomes = () => readAttempts(pathOf()).map(({ step, outcome }) => `${step} ${outcome}`);

  function commit(): string {
    const git = (...args: string[]) => execFileSync('git', args, { cwd: project }).toString();
    git('init', '--quiet');
    git('add', '.');
    const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com'];
    git(...author, '-c', 'commit.gpgsign=false', 'commit', '--allow-empty', '--message', 'Test');
    return git('rev-parse', 'HEAD').slice(0, 9);
  }

  function start(args: readonly string[], env: Record<string, string> = {}) {
    const options = { cwd: project, env: { ...process.env, ...env } };
    const child = spawn(process.execPath, [script, ...args], options);
    const ended = Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]);
    return { child, result: ended.then(([[code], stdout, stderr]) => ({ code, stdout, stderr })) };
  }

  const run = (...args: Parameters<typeof start>) => start(...args).result;

  beforeAll(async () => {
    const directory = temporaryDirectory('candidate');
    [, script] = await bundleProgram(join(import.meta.dirname, 'cheap-candidate.ts'), directory);
  });

  beforeEach(() => {
    project = temporaryDirectory('candidate');
    writeFileSync(join(project, '.gitignore'), 'coverage/\n');
  });

  test('continues after a failure, resumes, and counts only results of this commit', async () => {
    const before = commit();
    const failed = await run([], { SCRIPT_first: 'echo broken >&2; exit 3' });
    expect(failed).toMatchObject({ code: 1, stdout: expect.stringContaining('\nbroken\n') });
    const [attempt] = readAttempts(pathOf());
    expect(readFileSync(pathOf(`${nameOf(attempt!)}.log`), 'utf8')).toBe('broken\n');

    expect(await run([])).toMatchObject({ code: 0 });
    expect(outcomes()).toEqual(['first failed', 'seeds passed', 'first passed']);
    expect(report()).toContain('Every step has passed on this commit.');
    expect(report()).toMatch(/Other attempts[\s\S]*\| first \| failed \|.*exit code 3/);

    const after = commit();
    expect(await run(['first'])).toMatchObject({ code: 0 });
    expect(await run(['--report'])).toMatchObject({ code: 1 });
    expect(report()).toContain('Not passed on this commit: seeds.');
    expect(report()).toContain(`| first | passed | ${after} |`);
    expect(report()).toContain(`| seeds | passed on another commit | ${before} |`);
  });

  test.each(['5 passed, 0 failed, 1 skipped', '0 passed, 0 failed, 0 skipped', ''])(
    'fails a step that exits with 0 after "%s"',
    async (COUNTS) => {
      commit();
      expect(await run(['first'], { COUNTS })).toMatchObject({ code: 1 });
      expect(outcomes()).toEqual(['first failed']);
    },
  );

  test('accepts no result of a changed working tree, and no unknown step', async () => {
    commit();
    const refusal = { code: 2, stderr: expect.stringContaining('uncommitted changes in new.ts') };
    expect(await run([], { SCRIPT_first: 'touch new.ts' })).toMatchObject(refusal);
    expect(await run(['seeds'])).toMatchObject(refusal);
    expect(await run(['frist'])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('There is no step "frist".'),
    });
    expect(outcomes()).toEqual(['first failed']);
  });

  test.each([
    ['SIGINT', 130],
    ['SIGKILL', null],
  ] as const)('stops the step after %s, and repeats its seeds', async (signal, code) => {
    commit();
    const [started, stopping] = [pathOf('started'), pathOf('stopping')];
    const cleanup = `touch ${stopping}; while [ -e ${started} ]; do sleep 0.1; done`;
    const waits = `trap '${cleanup}' EXIT; (touch ${started}; exec sleep 600)`;
    const { child, result } = start([], { SCRIPT_seeds: waits });
    await expect.poll(() => existsSync(started)).toBe(true);
    expect((await run(['seeds'])).stderr).toContain(`${child.pid} is already running seeds`);
    child.kill(signal);
    await expect.poll(() => existsSync(stopping)).toBe(true);
    // The cleanup would remove the cluster of a new attempt.
    expect((await run(['seeds'])).stderr).toMatch(/Process \d+ is already running seeds/);
    rmSync(started);
    expect(await result).toMatchObject({ code });
    await expect.poll(outcomes).toContain('seeds interrupted');

    const { stdout } = await run([], { SCRIPT_seeds: 'echo "$SEED_COUNT from $FIRST_SEED"' });
    expect(outcomes()).toEqual(['first passed', 'seeds interrupted', 'seeds passed']);
    const [, used = 0, next = 0] = readAttempts(pathOf()).map(({ seeds }) => seeds?.first);
    expect(next).toBe(used);
    expect(stdout).toContain(`300 from ${next}\n`);
    expect(report()).toContain(`| ${next} to ${next + 299}, repeated |`);
  });
});

describe('the seeds of a step', () => {
  const step = { name: 'seeds', script: '', summary: countsLine, seeds: 300 };
  const nowMs = Date.UTC(2027, 0, 1);
  const choose = (attempts: readonly Partial<Attempt>[], commit = 'a', atMs = nowMs) =>
    chooseSeeds(step, { attempts: attempts as Attempt[], commit, nowMs: atMs })!;

  test('differ each night on a machine without records', () => {
    expect(choose([], 'a', nowMs + 86_400_000).first).toBeGreaterThan(choose([]).first + 300);
  });

  test('are new after they have passed', () => {
    const seeds = choose([]);
    const passed = { step: 'seeds', commit: 'a', outcome: 'passed', seeds } as const;
    expect(choose([passed])).toEqual({ first: seeds.first + 300, count: 300, isNew: true });
  });

  test('are repeated after a failure, until the commit changes', () => {
    const seeds = choose([]);
    const failed = { step: 'seeds', commit: 'a', outcome: 'failed', seeds } as const;
    const attempts = [failed, { ...failed, outcome: 'interrupted' } as const];
    expect(choose(attempts)).toEqual({ ...seeds, isNew: false });
    expect(choose(attempts, 'b')).toEqual({ first: seeds.first + 300, count: 300, isNew: true });
  });
});

test('the nightly workflow names only steps that exist, and all that nothing else runs', () => {
  const { jobs } = parse(readProjectFile('.github/workflows/nightly.yml'));
  const named = (jobs.check.strategy.matrix.step as string[]).map((one) => stepsNamed(one, steps));
  expect(named).not.toContainEqual([]);
  // ci.yml runs the first. The steps for the newest patch releases stand in for the others.
  const leftOut = steps.filter((one) => !named.flat().includes(one)).map(({ name }) => name);
  expect(leftOut).toEqual(['ci', 'matrix-3.5', 'matrix-3.6', 'matrix-3.7']);
});
