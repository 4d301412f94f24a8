import { beforeAll, describe, expect, test } from 'vitest';
import { projectFiles, readFiles, type SourceFile } from './project-files.ts';
import {
  type Ban,
  findBanned,
  findProseForOtherNodes,
  findSentenceMatches,
  findSpreadArguments,
  type Violation,
} from './source-checks.ts';
import { findMarkers, findPrivateNames, findTitleProblems, findVagueNames } from './text-checks.ts';

const CLOCKS = /^src\/(base\/clock\/clock|adapters\/gossip\/random)\.ts$|^src\/cli\//;
/** Files that need wall time for external interfaces: file ages and gRPC deadlines. */
const WALL_TIME =
  /^src\/base\/clock\/clock\.ts$|^src\/cli\/|^src\/adapters\/etcd\/(binaries\/install-to-cache|client\/connection)\.ts$|^src\/e2db\/(etcd|store)\.ts$/;

const bans: readonly Ban[] = [
  {
    use: 'Math.random',
    instead: 'take the random source that is injected',
    allowedIn: new RegExp(`${CLOCKS.source}|^src/adapters/etcd/binaries/install-release\\.ts$`),
  },
  { use: 'Date.now', instead: 'take the clock that is injected', allowedIn: WALL_TIME },
  { use: 'new Date()', instead: 'take the clock that is injected', allowedIn: CLOCKS },
  {
    use: 'process.exit',
    instead: 'throw an E2dError',
    allowedIn: /^src\/cli\/(main|force-exit)\.ts$/,
  },
  {
    use: 'AbortSignal.timeout',
    instead: 'garbage collection can cancel it; use deadline() from src/base/clock/deadline.ts',
  },
  {
    use: 'AbortSignal.any',
    instead: 'use deadline() or anySignal() from src/base/clock/deadline.ts',
    allowedIn: /^src\/base\/clock\/deadline\.ts$/,
  },
  { use: 'console.*', instead: 'log through the logger, or print through the terminal of src/cli' },
];

/** What the charts must not use, because all their input comes from events. */
const impurities: readonly Ban[] = [
  ...['Date.now', 'new Date()', 'Math.random', 'performance'].map((use) => ({
    use,
    instead: 'it comes in an event',
  })),
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'].map((use) => ({
    use,
    instead: 'name a delay in the chart',
  })),
  ...['process', 'fetch', 'crypto', 'globalThis', 'console.*'].map((use) => ({
    use,
    instead: 'it is an effect: let src/ do it',
  })),
];

/** Code whose lists grow with the keys, the backup store or the event log. */
const STORED_DATA =
  /^(machines\/(backup|recovery)|src\/(cluster\/(backup|restore|restore-keys|control-files|shutdown)|adapters\/object-stores|node\/event-log|cli\/(snapshot|restore|output|replay)))\/.*\.ts$/;
const TEXT = /\.(ts|[cm]?js|json|md|mmd|yaml|yml|service|sh)$|^Dockerfile$|^\.ci\/|^\.[\w-]+$/;

/** Code that reads the text of other programs, or of earlier e2d releases, to give it a type. */
const READS_OUTSIDE_TEXT = [
  'src/adapters/',
  'src/e2db/',
  'src/packaging/',
  'src/tools/visualize/',
  'src/cli/client/older-nodes.ts',
  'src/cluster/adoption/compare-launch.ts',
  'src/cluster/restore/offline/tool-failure.ts',
  'src/cluster/rolling-restart/preflight/try-flags.ts',
];
/** This only wraps finished output. */
const FORMATS_OUTPUT = ['src/cli/inspect/screen.ts'];

describe('the code', () => {
  const product = /^(src|machines)\//;
  const mayMatchWords = ({ path }: SourceFile) =>
    [...READS_OUTSIDE_TEXT, ...FORMATS_OUTPUT].some((start) => path.startsWith(start));
  const rules: Record<string, [paths: RegExp, find: (file: SourceFile) => readonly Violation[]]> = {
    'gets time, randomness and output only from the allowed sources': [
      /^src\//,
      (file) => findBanned(file, bans),
    ],
    'does not spread stored data into arguments': [STORED_DATA, findSpreadArguments],
    'does not branch on the words of a message': [
      product,
      (file) => (mayMatchWords(file) ? [] : findSentenceMatches(file)),
    ],
    'suggests a command for another node only as a step': [product, findProseForOtherNodes],
    'of the charts is pure': [/^machines\//, (file) => findBanned(file, impurities)],
  };
  const found: Record<string, Violation[]> = {};

  // Going file by file parses each file only once.
  beforeAll(() => {
    for (const file of readFiles(/\.ts$/)) {
      for (const [rule, [paths, find]] of Object.entries(rules)) {
        if (paths.test(file.path)) found[rule] = [...(found[rule] ?? []), ...find(file)];
      }
    }
  });

  for (const rule of Object.keys(rules)) test(rule, () => expect(found[rule]).toEqual([]));
});

describe('the project', () => {
  test('has no marker of unfinished work', () => {
    expect(readFiles(TEXT).flatMap(findMarkers)).toEqual([]);
  });

  test('mentions no local paths and no registry hosts', () => {
    expect(readFiles(TEXT).flatMap(findPrivateNames)).toEqual([]);
  });

  test('has no vague file or directory names', () => {
    expect(projectFiles().flatMap(findVagueNames)).toEqual([]);
  });

  test('has documents with one title each', () => {
    expect(readFiles(/\.md$/).flatMap(findTitleProblems)).toEqual([]);
  });
});

describe('each of these checks', () => {
  const file = (text: string) => ({ path: 'src/node/x.ts', text });

  test.each([
    [`'Run "e2d recover" on n2'`, 1],
    [`'Run "e2d recover" ' +\n  'there'`, 1],
    [`run \${leave} on a running member`, 1],
    [`'On every node, stop e2d, run "e2d reset"'`, 1],
    [`'Run "e2d recover" on this node'`, 0],
  ])('finds in %j %i commands for another node', (text, count) => {
    expect(findProseForOtherNodes(file(text))).toHaveLength(count);
  });

  test.each([
    ['const now = Date.now;', 'Date.now'],
    ['f(new Date());', 'new Date()'],
    ['const r = () => Math.random();', 'Math.random'],
    ['process.exit(1);', 'process.exit'],
    ['console.log(1);', 'console.*'],
  ])('finds %s', (text, use) => {
    expect(findBanned(file(text), bans)).toEqual([expect.stringContaining(`:1: ${use}: `)]);
  });

  test.each([
    ['new Date();'],
    ['const t = Date.now();'],
    ['process.env;'],
    ['return setTimeout(f, 1);'],
  ])('reports %s as impure', (text) => {
    expect(findBanned(file(text), impurities)).toHaveLength(1);
  });

  test('finds a list that is spread into arguments', () => {
    expect(findSpreadArguments(file('a.push(...b); Math.max(0, ...b);'))).toHaveLength(2);
    expect(findSpreadArguments(file('a.push([...b], { ...c }); join(...parts);'))).toEqual([]);
  });

  test.each([
    ["remedy.startsWith('The upgrade continues');", 1],
    ["textOf(error).includes('S33');", 1],
    ['pattern.test(error.message);', 1],
    ['const hints = [[/closed the connection/, hint]];', 1],
    ["wait.sentence === 'nothing to do';", 1],
    ["error.code.startsWith('E2D_'); outcome === 'under way'; error.message !== last;", 0],
  ])('counts the matches of a sentence in %s', (text, count) => {
    expect(findSentenceMatches(file(text))).toHaveLength(count);
  });

  test('ignores code that only looks similar', () => {
    const text = 'new Date(0); // Date.now()\nconst text = "process.exit"; self.process.run();';
    expect(findBanned(file(text), [...bans])).toEqual([]);
    expect(findBanned(file('const p = { process: 1, fetch() {} };'), impurities)).toEqual([]);
    expect(findBanned({ path: 'src/base/clock/clock.ts', text: 'Date.now();' }, bans)).toEqual([]);
  });

  test('finds markers, private names, vague names and titles', () => {
    const marker = ['FIX', 'ME'].join('');
    expect(findMarkers(file(`// ${marker}: later`))).toHaveLength(1);
    expect(findMarkers(file('// to do later'))).toHaveLength(0);
    expect(findPrivateNames(file(['see /wo', 'rk/main/x'].join('')))).toHaveLength(1);
    expect(findPrivateNames(file(['https://registry.npm', 'js.org/x'].join('')))).toHaveLength(1);
    expect(findVagueNames('src/etcd/utils/x.ts')).toHaveLength(1);
    expect(findVagueNames('src/etcd/helpers.ts')).toHaveLength(1);
    expect(findVagueNames('src/etcd/commonwealth.ts')).toHaveLength(0);
    expect(findTitleProblems(file('# A\n\n# B\n'))).toHaveLength(1);
    expect(findTitleProblems(file('# A\n\n```sh\n# a comment\n```\n'))).toHaveLength(0);
  });
});
