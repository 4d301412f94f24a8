import { defineConfig } from 'vitest/config';

/** Tests of pure functions, which leave nothing in the process that another test could find. */
const ofPureCode = [
  'test/{simulation,replay}/**/*.test.ts',
  'test/unit/{machines,simulation}/**/*.test.ts',
];
/** They run beside the real ones, which go first. */
const unitTests = { testTimeout: 120_000, maxWorkers: 2, sequence: { groupOrder: 0 } };

export default defineConfig({
  test: {
    reporters: ['default', './test/support/count-reporter.ts'],
    globalSetup: ['test/support/isolation.ts'],
    projects: [
      {
        test: {
          ...unitTests,
          name: 'pure',
          include: ['test/{unit,architecture}/**/*.test.ts'],
          exclude: ofPureCode,
        },
      },
      {
        test: {
          ...unitTests,
          name: 'pure-machines',
          include: ofPureCode,
          // Each module is loaded once for each worker, not for each file.
          isolate: false,
        },
      },
      {
        test: {
          name: 'real',
          include: ['test/integration/**/*.test.ts'],
          globalSetup: ['test/support/prepare-real-tools.ts'],
          testTimeout: 180_000,
          hookTimeout: 180_000,
          fileParallelism: true,
          // With a third one, a slow machine of two cores lets clusters miss their time limits.
          maxWorkers: 2,
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
