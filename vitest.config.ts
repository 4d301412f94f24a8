import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { bundledSimulation } from './test/support/bundled-simulation.ts';
import SlowestFirst from './test/support/slowest-first.ts';

/** These files replace modules, so each needs its own process. Other pure tests share one. */
const mockingTests = readdirSync(join(import.meta.dirname, 'test/unit'), { recursive: true })
  .map((path) => `test/unit/${path}`)
  .filter((path) => path.endsWith('.test.ts'))
  .filter((path) => readFileSync(join(import.meta.dirname, path), 'utf8').includes('vi.mock('));

/**
 * `npm run test:faults`: tests that take minutes or need more than Node.js, git and apt. Every
 * other integration test is part of `npm test`.
 */
const faultTests = [
  '{adoption,docs,kubernetes,linearizability,packaging,recovery,shadow}/*',
  'cli/snapshot-restore',
  'e2db/failover',
  'inspect-page/{for-everybody,recorded-logs}',
  'lifecycle/!(bootstrap|single|lost-disk)',
  'pki/{life-of-certificates,missed-rotation,rotate}',
  'restore/*',
  'restore/offline/{check-data,copy-for-version,replay-versions}',
  'snapshots/changes/{hours,story}',
  'snapshots/store/real-servers',
  'snapshots/taking/*',
  'tls/!(refusals)',
  'users/{cluster,versions}',
].map((pattern) => `test/integration/${pattern}.test.ts`);

/** This test uses both cores and measures latency, so no cluster may run alongside it. */
const floodTest = 'test/integration/gossip/flood.test.ts';

/** Vitest sets up projects before the root, so a project with its own setup lists this first. */
const isolation = 'test/support/isolation.ts';

/** The deadline of `expect.poll` only stops a hang. */
const expect = { poll: { timeout: 120_000, interval: 200 } };

/** `npm test` runs these at a low priority, so their time limit only catches a hang. */
const pure = { testTimeout: 600_000, maxWorkers: 2, expect, sequence: { groupOrder: 0 } };

/** Three clusters keep two cores busy. A fourth saves no time, and makes etcd miss heartbeats. */
const real = { maxWorkers: 3, hookTimeout: 300_000, expect, sequence: { groupOrder: 1 } };

export default defineConfig({
  test: {
    reporters: ['default', './test/support/count-reporter.ts'],
    globalSetup: [isolation],
    sequence: { sequencer: SlowestFirst },
    projects: [
      {
        plugins: [bundledSimulation()],
        test: {
          ...pure,
          name: 'pure',
          include: ['test/{unit,architecture,simulation,replay}/**/*.test.ts'],
          exclude: mockingTests,
          isolate: false,
          setupFiles: ['test/support/restore-globals.ts'],
        },
      },
      { test: { ...pure, name: 'pure-isolated', include: mockingTests } },
      {
        test: {
          ...real,
          name: 'real',
          include: ['test/integration/**/*.test.ts'],
          exclude: [...faultTests, floodTest],
          globalSetup: [isolation, 'test/support/prepare-real-tools.ts'],
          testTimeout: 300_000,
        },
      },
      {
        test: {
          name: 'real-alone',
          include: [floodTest],
          testTimeout: 300_000,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          ...real,
          name: 'faults',
          include: faultTests,
          globalSetup: [
            isolation,
            'test/support/prepare-real-tools.ts',
            'test/support/prepare-etcd-versions.ts',
          ],
          testTimeout: 600_000,
        },
      },
    ],
  },
});
