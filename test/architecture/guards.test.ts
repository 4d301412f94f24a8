import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { rules } from '../../machines/rules.ts';
import { type Cut, catcherOf, cutsOf, type Guard, takeOut } from '../guards/guard.ts';
import { guards, rulesWithoutGuards } from '../guards/guards.ts';
import { renderTable, tablePath } from '../guards/table.ts';
import { baselineDoubts, describeUncertainty } from '../guards/verdict.ts';
import { projectDirectory, readProjectFile } from './project-files.ts';

const exists = (path: string): boolean => existsSync(projectDirectory + path);

/** Checks whether the text has a test with this name, literally or through placeholders. */
function containsTest(text: string, name: string): boolean {
  if (text.includes(name)) return true;
  const titles = [...text.matchAll(/'([^'\n]*%[sdij][^'\n]*)'/g)].map(([, title = '']) => title);
  return titles.some((title) => {
    const parts = title.split(/%[sdij]/).map((part) => part.replaceAll(/[^\w\s]/g, '\\$&'));
    return new RegExp(`^${parts.join('.+')}$`).test(name);
  });
}

function problemsOfCut({ file, find, without }: Cut): readonly string[] {
  if (!exists(file)) return [`there is no ${file}`];
  const times = readProjectFile(file).split(find).length - 1;
  return [
    ...(times === 1 ? [] : [`${file} has its text ${times} times, not once`]),
    ...(find === without ? ['nothing is taken out'] : []),
  ];
}

/** Returns the problems of a guard entry that can be found without running tests. */
function problemsOf(guard: Guard): readonly string[] {
  const { id, rule } = guard;
  const { file: testFile, test: name } = catcherOf(guard);
  if (!exists(testFile)) return [`${id}: there is no ${testFile}`];
  return [
    ...(id.startsWith(`${rule}-`) ? [] : [`${id}: its id does not begin with ${rule}-`]),
    ...cutsOf(guard).flatMap((cut) => problemsOfCut(cut).map((problem) => `${id}: ${problem}`)),
    ...('seed' in guard.caughtBy || containsTest(readProjectFile(testFile), name)
      ? []
      : [`${id}: ${testFile} has no test "${name}"`]),
  ];
}

describe('the list of guards', () => {
  test('refers to code and tests that exist', () => {
    expect(guards.flatMap(problemsOf)).toEqual([]);
  });

  test('has no duplicate ids', () => {
    const ids = guards.map(({ id }) => id);
    expect(ids.filter((id, at) => ids.indexOf(id) !== at)).toEqual([]);
  });

  test('covers every rule, or says why it cannot', () => {
    const covered = new Set(guards.map(({ rule }) => rule));
    const exempt = new Set(Object.keys(rulesWithoutGuards));
    for (const rule of Object.keys(rules)) {
      expect([rule, covered.has(rule as never) !== exempt.has(rule)]).toEqual([rule, true]);
    }
  });

  test('matches the generated page: run `npm run test:guards -- --write` when this fails', () => {
    expect(exists(tablePath) && readProjectFile(tablePath) === renderTable()).toBe(true);
  });
});

const [sampleGuard] = guards as [Guard];

/** Verifies guards in a separate process, because vitest cannot run inside vitest. */
function verifyGuards(list: readonly Guard[]): unknown {
  const script = `
    import { proveGuards } from './test/guards/prove.ts';
    const proofs = await proveGuards(JSON.parse(process.env.E2D_GUARDS));
    process.stdout.write(JSON.stringify(proofs));
    process.exitCode = 0;`;
  const inheritedEnv = Object.entries(process.env).filter(
    ([name]) => !/^(VITEST|NODE_ENV)/.test(name),
  );
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    ['--import', 'tsx', '--input-type=module', '--eval', script],
    {
      cwd: projectDirectory,
      encoding: 'utf8',
      env: { ...Object.fromEntries(inheritedEnv), E2D_GUARDS: JSON.stringify(list) },
    },
  );
  if (status !== 0) throw new Error(`the proof ended with ${status}: ${stderr}`);
  return JSON.parse(stdout);
}

test('removes a few guards for real, and reports one whose removal no test detects', () => {
  const sample = guards.filter(({ id }) =>
    ['S2-own-data-first', 'S7-unanimous', 'S11-time-out'].includes(id),
  );
  const noOpGuard = {
    ...sampleGuard,
    id: 'idle',
    without: `${sampleGuard.find} /* nothing is taken out */`,
  };
  expect(verifyGuards([...sample, noOpGuard])).toMatchObject({
    baseline: [],
    restoreTestStatus: [
      { doubt: null },
      { doubt: null },
      { doubt: null },
      { guard: { id: 'idle' }, doubt: expect.stringContaining('no test detects its removal') },
    ],
  });
});

describe('each of these checks', () => {
  const { test: name } = catcherOf(sampleGuard);
  const runResult = { isTakenOut: true, broken: [], passed: [], failed: [`x > ${name}`] };

  test.each<[string, Partial<Parameters<typeof describeUncertainty>[1]>, RegExp]>([
    ['whose test passes without it', { failed: [], passed: [name] }, /no test detects/],
    ['whose test is not there', { failed: ['x > another'] }, /has no test/],
    ['whose file the test does not load', { isTakenOut: false }, /does not load/],
    ['that cannot be taken out without breaking the file', { broken: ['a.ts'] }, /proves nothing/],
  ])('rejects a guard %s', (_, changes, expectedMessage) => {
    expect(describeUncertainty(sampleGuard, runResult)).toBeNull();
    expect(describeUncertainty(sampleGuard, { ...runResult, ...changes })).toMatch(expectedMessage);
  });

  test('rejects tests that fail or do not run while all guards are in place', () => {
    const passingRun = { broken: [], passed: [`x > ${name}`], failed: [] };
    expect(baselineDoubts([sampleGuard], passingRun)).toEqual([]);
    expect(baselineDoubts([sampleGuard], { ...passingRun, failed: ['y'] })).toHaveLength(1);
    expect(baselineDoubts([sampleGuard], { ...passingRun, passed: [] })).toHaveLength(1);
    expect(baselineDoubts([sampleGuard], { ...passingRun, broken: ['a.ts'] })).toHaveLength(1);
  });

  test('removes only text that occurs exactly once', () => {
    const guard = { ...sampleGuard, find: 'b', without: 'x' };
    expect(takeOut(guard, 'abc')).toBe('axc');
    expect(() => takeOut(guard, 'abcb')).toThrow(/2 times/);
    expect(() => takeOut(guard, 'ac')).toThrow(/0 times/);
  });

  test('finds entries that refer to missing files, code or tests', () => {
    const caughtBy = { file: 'test/architecture/guards.test.ts', test: ['no such', 'name'].join() };
    expect(problemsOf({ ...sampleGuard, caughtBy })).toHaveLength(1);
    expect(problemsOf({ ...sampleGuard, file: 'machines/nowhere.ts' })).toHaveLength(1);
    expect(problemsOf({ ...sampleGuard, find: 'nowhere in that file' })).toHaveLength(1);
    expect(problemsOf({ ...sampleGuard, without: sampleGuard.find })).toHaveLength(1);
    expect(problemsOf({ ...sampleGuard, rule: 'S21' })).toHaveLength(1);
  });

  test('reads titles with placeholders', () => {
    expect(containsTest("test.each(rows)('of %i, %s', f)", 'of 3, b')).toBe(true);
    expect(containsTest("test.each(rows)('of %i, %s', f)", 'of 3')).toBe(false);
  });
});
