import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { and, createMachine, not } from 'xstate';
import { projectDirectory } from '../../architecture/project-files.ts';
import { checkChartNames } from '../../guards/chart-names.ts';
import type { Guard } from '../../guards/guard.ts';
import { guards } from '../../guards/guards.ts';
import { drawSample } from '../../guards/sample.ts';
import { baselineProblem, detectionProblem, isCrash, type TestRun } from '../../guards/verdict.ts';

describe('the verdict', () => {
  const baseline: TestRun = { broken: [], passed: ['suite > it works'], failures: [], crashes: [] };
  const assertion = { name: 'AssertionError', message: 'expected 1 to be 2' };
  const detected = { ...baseline, passed: [], failures: [assertion] };
  const typeError = { name: 'TypeError', message: 'x is not a function' };

  test('accepts a failed assertion, also in a property test', () => {
    expect(detectionProblem(detected, baseline)).toBeNull();
    const failures = [{ message: 'Property failed', cause: assertion }];
    expect(detectionProblem({ ...detected, failures }, baseline)).toBeNull();
  });

  test.each<[string, Partial<TestRun>, string]>([
    ['a passing test', { failures: [] }, 'it survives'],
    ['a load failure', { broken: ['Cannot find module'] }, 'it cannot run'],
    ['a timeout', { failures: [{ message: 'Test timed out' }] }, 'not an assertion'],
    ['an uncaught crash', { failures: [typeError] }, 'not an assertion'],
    [
      'a crash in a property',
      { failures: [{ message: '', cause: typeError }] },
      'not an assertion',
    ],
    ['an assertion that follows a crash', { crashes: ['TypeError: x'] }, 'it crashes'],
  ])('rejects %s', (_, changes, problem) => {
    expect(detectionProblem({ ...detected, ...changes }, baseline)).toContain(problem);
  });

  test('ignores errors that the unchanged code also throws', () => {
    const crashes = ['TypeError: Invalid URL'];
    expect(detectionProblem({ ...detected, crashes }, { ...baseline, crashes })).toBeNull();
  });

  test('tells crashes from errors that e2d throws on purpose', () => {
    const crashes = ['TypeError: x', 'ReferenceError: x', 'Error: view.changed never settles'];
    expect([...crashes, 'E2dError: refused', 'SyntaxError: JSON'].filter(isCrash)).toEqual(crashes);
  });

  test('needs a test that passes on unchanged code', () => {
    expect(baselineProblem('it works', baseline)).toBeNull();
    expect(baselineProblem('another', baseline)).toBe('no such test ran');
    expect(baselineProblem('it works', detected)).toContain('fails on unchanged code');
    expect(baselineProblem('it works', { ...baseline, broken: ['x'] })).toContain('fails on');
  });
});

test.each<[string, object]>([
  ['guard', { always: { guard: 'gone' } }],
  ['guard', { on: { go: { guard: and(['known', not({ type: 'gone' })]) } } }],
  ['action', { entry: ['send go', 'gone'] }],
  ['action', { after: { 1: { guard: 'known', actions: { type: 'gone' } } } }],
])('a chart that lacks a named %s is rejected', (kind, idle) => {
  const one = createMachine(
    { initial: 'idle', states: { idle } },
    { guards: { known: () => true } },
  );
  expect(() => checkChartNames({ one })).toThrow(`the chart one has no ${kind} gone`);
});

test('a sample repeats with its seed, and other seeds reach every guard', () => {
  const list = guards.slice(0, 20);
  expect(new Set(drawSample(list, 5, 'a')).size).toBe(5);
  expect(drawSample(list.toReversed(), 5, 'a')).toEqual(drawSample(list, 5, 'a'));
  const samples = Array.from({ length: 80 }, (_, seed) => drawSample(list, 5, String(seed)));
  expect(new Set(samples.flat()).size).toBe(list.length);
});

/** Runs mutations in a separate process, because Vitest cannot run inside Vitest. */
async function problemsOf(list: readonly Guard[]): Promise<unknown> {
  const script = `
    import { runMutations } from './test/guards/run-mutations.ts';
    const problems = [];
    for await (const { problem } of runMutations(${JSON.stringify(list)})) problems.push(problem);
    console.log(JSON.stringify(problems));
    process.exitCode = 0;`;
  const env = Object.entries(process.env).filter(([name]) => !/^(VITEST|NODE_ENV)/.test(name));
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--import', 'tsx', '--input-type=module', '--eval', script],
    { cwd: projectDirectory, env: Object.fromEntries(env) },
  );
  return JSON.parse(stdout);
}

test('a real run counts only the mutation that an assertion detects', async () => {
  const named = (name: string) => guards.find(({ id }) => id === name) as Guard;
  const guard = named('S11-quorum-now');
  const { caughtBy } = guard;
  const caughtCrash = '(() => { try { evidence.no.field(); } catch {} })() ??';
  const rejection = 'void (async () => evidence.no.field())().catch(() => {}) ??';
  const expectsError = {
    ...named('S27-blocker'),
    without: `null.field(); ${named('S27-blocker').find}`,
  };
  const cases: readonly [Guard, string][] = [
    [{ ...guard, without: `null ?? ${guard.find}` }, 'it survives'],
    [{ ...guard, without: caughtCrash }, 'it crashes: TypeError'],
    [{ ...guard, without: rejection }, 'it crashes: TypeError'],
    [{ ...guard, without: 'gone ??' }, 'it does not compile'],
    [{ ...named('S2-data-seen-late'), without: '', caughtBy }, 'has no guard restoreIsOver'],
    [{ ...named('S10-lock'), caughtBy }, 'does not load'],
    [expectsError, 'it crashes: TypeError'],
  ];
  expect(await problemsOf([guard, ...cases.map(([mutation]) => mutation)])).toEqual([
    null,
    ...cases.map(([, problem]) => expect.stringContaining(problem)),
  ]);
});
