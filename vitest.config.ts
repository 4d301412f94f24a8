import { availableParallelism } from 'node:os';
import { defineConfig, type ViteUserConfig } from 'vitest/config';
import { compiledSource } from './test/runner/compiled-source.ts';
import SlowestFirst from './test/runner/slowest-first.ts';

// A file's place or name decides its tier. docs/development/testing.md describes the tiers.

/** These replace modules, so each gets its own process and Vitest's slower module loader. */
const mockingTests = '**/*.mocks.test.ts';
/** These need no etcd, but take too long for `npm test`. */
const heavyTests = 'test/**/*.heavy?(.mocks).test.ts';
const unitTests = 'test/{unit,architecture,replay}/**/*.test.ts';
const simulationTests = 'test/{simulation,unit/tools/simulation}/**/*.test.ts';
const integrationTests = 'test/integration/**/*.test.ts';

/** These take minutes, or need more than Node.js, git and apt. */
const faultTests = [
  '{docs,kubernetes,linearizability,packaging}/*',
  'cluster/{adoption,recovery,restore,unmanaged-restore}/*',
  'node/shadow/*',
  'cli/snapshot-restore',
  'e2db/failover',
  'tools/inspect-page/{for-everybody,recorded-logs}',
  'lifecycle/!(bootstrap|five-paths|single|lost-disk)',
  'cluster/certificates/{life-of-certificates,missed-rotation,rotate}',
  'cluster/restore/offline/{check-data,copy-for-version,replay-versions}',
  'cluster/backup/change-log/{hours,story}',
  'adapters/object-stores/real-servers',
  'cluster/backup/snapshots/*',
  'cluster/backup/digests/scan-versions',
  'tls/!(refusals)',
  'adapters/etcd/users/{cluster,versions}',
].map((pattern) => `test/integration/${pattern}.test.ts`);

/** These fault tests spend their time on builds and compression. */
const buildTests = 'test/integration/packaging/{binary,npm-package}.test.ts';
/** The only test of `npm test` that starts etcd. */
const pathsTest = 'test/integration/lifecycle/five-paths.test.ts';
/** This test uses both cores and measures latency, so no cluster may run alongside it. */
const floodTest = 'test/integration/adapters/gossip/flood.test.ts';
/** The cloud SDKs keep state in their modules, which would affect the next file. */
const cloudTests = 'test/integration/adapters/{discovery,object-stores}/*.test.ts';

/** Vitest sets up projects before the root, so a project with its own setup lists this first. */
const isolation = 'test/support/isolation.ts';
const withEtcd = [isolation, 'test/support/prepare-real-tools.ts'];
const withBrowser = [...withEtcd, 'test/support/prepare-chromium.ts'];
const withVersions = [
  ...withBrowser,
  'test/support/prepare-etcd-versions.ts',
  'test/support/prepare-code-cache.ts',
];

const setupFiles = [
  'test/runner/measure-file.ts',
  'test/support/remove-directories.ts',
  'test/support/restore-globals.ts',
  'test/support/equal-bytes.ts',
];

type Project = NonNullable<ViteUserConfig['test']>;

/** Projects with the same `groupOrder` share one queue. The time limits only stop a hang. */
const queue = (groupOrder: number, maxWorkers: number, ...moreSetup: string[]): Project => ({
  sequence: { groupOrder },
  maxWorkers,
  setupFiles: [...setupFiles, ...moreSetup],
  testTimeout: 600_000,
  hookTimeout: 300_000,
  expect: { poll: { timeout: 120_000, interval: 200 } },
});

/** A process holds most of e2d's code, so each full garbage collection is expensive. */
const largeHeap = [
  '--max-semi-space-size=64',
  '--initial-old-space-size=512',
  '--no-memory-reducer',
];

const quick: Project = { ...queue(0, 3, 'test/support/property-seed.ts'), execArgv: largeHeap };
/** These files never wait, so each gets its own core. */
const computing: Project = {
  ...queue(1, Math.min(availableParallelism(), 5), 'test/support/property-seed.ts'),
  execArgv: largeHeap,
};
/** Three cluster files nearly fill two slow cores. With a fourth, they all only poll for longer. */
const clusters: Project = {
  ...queue(2, Number(process.env['TEST_CLUSTER_FILES'] ?? 3), 'test/support/timer-slack.ts'),
  // These processes stay small, so early garbage collection gains nothing.
  execArgv: ['--initial-old-space-size=256', '--no-memory-reducer', '--no-parallel-scavenge'],
};

/** Loading the code takes much of a file's time, so files take turns in one process. */
const shared = (test: Project) => ({
  plugins: [compiledSource],
  test: { ...test, isolate: false },
});
const separate = (test: Project) => ({ plugins: [compiledSource], test });
const mocking = (test: Project) => ({ test });
const mocksIn = (pattern: string) => pattern.replace('*.test.ts', '*.mocks.test.ts');

const integration: Project = { ...clusters, globalSetup: withBrowser, testTimeout: 300_000 };

export default defineConfig({
  test: {
    reporters: [
      'default',
      './test/runner/times.ts',
      './test/runner/failed-files.ts',
      './test/runner/count-reporter.ts',
    ],
    globalSetup: [isolation],
    // The compiled source does not follow changes.
    watch: false,
    // A cached module would import the compiled source of another run, which that run deletes.
    fsModuleCache: false,
    sequence: { sequencer: SlowestFirst },
    projects: [
      shared({
        ...quick,
        name: 'unit',
        include: [unitTests],
        exclude: [mockingTests, heavyTests, simulationTests],
      }),
      mocking({
        ...quick,
        name: 'unit-mocks',
        include: [mocksIn(unitTests)],
        exclude: [heavyTests, simulationTests],
      }),
      separate({
        ...queue(0, 3, 'test/support/timer-slack.ts'),
        name: 'paths',
        include: [pathsTest],
        globalSetup: withEtcd,
      }),
      shared({ ...computing, name: 'heavy', include: [heavyTests], exclude: [mockingTests] }),
      mocking({ ...computing, name: 'heavy-mocks', include: ['test/**/*.heavy.mocks.test.ts'] }),
      shared({
        ...computing,
        name: 'simulation',
        include: [simulationTests],
        exclude: [mockingTests],
      }),
      mocking({ ...computing, name: 'simulation-mocks', include: [mocksIn(simulationTests)] }),
      shared({
        ...integration,
        name: 'integration',
        include: [integrationTests],
        exclude: [...faultTests, mockingTests, cloudTests, pathsTest, floodTest],
      }),
      separate({
        ...integration,
        name: 'integration-clouds',
        include: [cloudTests],
        exclude: [...faultTests, mockingTests],
      }),
      mocking({ ...integration, name: 'integration-mocks', include: [mocksIn(integrationTests)] }),
      separate({ ...queue(3, 1), name: 'integration-alone', include: [floodTest] }),
      shared({
        ...clusters,
        name: 'faults',
        include: faultTests,
        exclude: [buildTests],
        env: { TEST_E2D_NODE: process.env['TEST_FAULTS_NODE'] ?? process.execPath },
        globalSetup: withVersions,
      }),
      shared({ ...computing, name: 'faults-builds', include: [buildTests], globalSetup: withEtcd }),
    ],
  },
});
