/** The checks of a release candidate. The nightly workflow runs some of them by name. */

export interface Step {
  readonly name: string;
  /** Bash, run in the project's directory. */
  readonly script: string;
  /** The output must have such a line. The report quotes the last one. */
  readonly summary: RegExp;
  /** Tells whether the step passes with this summary, although it exited with code 1. */
  readonly tolerates?: (summary: string) => boolean;
  /** The script gets `SEED_COUNT` unused seeds, starting at `FIRST_SEED`. */
  readonly seeds?: number;
  /** It runs only when it is named, and a candidate passes without it. */
  readonly isOptional?: boolean;
}

/** The closing line of the test runners. */
export const countsLine = /^(\d+) passed, (\d+) failed, (\d+) skipped$/;

const withTools = 'PATH=$(.ci/install-go); PATH=$(.ci/install-tools)';

const verdictsLine = /^(\d+) (?:seed|pair)s?: \d+ passed, (\d+) unsafe, (\d+) not recovered\.$/;
const maxNotRecoveredPercent = 2;

function isSafeAndMostlyRecovered(summary: string): boolean {
  const [, total, unsafe, notRecovered] = verdictsLine.exec(summary) ?? [];
  return unsafe === '0' && 100 * Number(notRecovered) <= maxNotRecoveredPercent * Number(total);
}

const newSeeds = '--shrink --from "$FIRST_SEED" --seeds "$SEED_COUNT"';

function simulation(name: string, flags: string): Step {
  const script = `npm run --silent build
    node dist/src/cli/main.js simulate ${flags}`;
  return { name, script, summary: verdictsLine, tolerates: isSafeAndMostlyRecovered };
}

function matrix(name: string, args: string): Step {
  const script = `${withTools}
    node=$(.ci/tune-node)
    TEST_FAULTS_NODE=$node npm run --silent test:matrix -- ${args}`;
  return { name, script, summary: countsLine };
}

/** The unit tests that draw random inputs. */
const properties = `files=$(git grep -lE "'fast-check'|/support/samples.ts'" 'test/unit/*.test.ts')
  TEST_LONG=1 TEST_PROPERTY_SEED=$FIRST_SEED node_modules/.bin/vitest run $files`;

/** The tests with real processes, of whose kill points and random inputs CI runs only a part. */
const killPoints = `${withTools}
  node=$(.ci/tune-node)
  files=$(git grep -l "/support/samples.ts'" 'test/integration/*.test.ts')
  TEST_LONG=1 TEST_FAULTS_NODE=$node node_modules/.bin/vitest run $files`;

/** A cluster of its own, because the tests switch nodes off. A killed run may have left one. */
const podsIn = (cluster: string) => `PATH=$(.ci/install-go)
  export TEST_PODS_CLUSTER=${cluster}
  trap 'npm run --silent test:pods -- down' EXIT
  npm run --silent test:pods -- down
  npm run --silent test:pods`;

export const steps: readonly Step[] = [
  { name: 'ci', script: '.ci/run', summary: countsLine },
  {
    name: 'mutations',
    script: `${withTools}; npm run --silent build; npm run --silent test:guards`,
    summary: countsLine,
  },
  { ...simulation('seeds', newSeeds), seeds: 300 },
  { ...simulation('backup-seeds', `--backup ${newSeeds}`), seeds: 100 },
  { ...simulation('pairs', '--pairs all --seed "$FIRST_SEED"'), seeds: 1 },
  {
    name: 'fuzz',
    script: 'npm run --silent fuzz -- --minutes 10 --seed "$FIRST_SEED"',
    summary: countsLine,
    seeds: 1,
  },
  { name: 'properties', script: properties, summary: countsLine, seeds: 1 },
  { name: 'pods', script: podsIn('candidate'), summary: countsLine },
  { name: 'kubeadm', script: podsIn('kubeadm'), summary: countsLine },
  {
    name: 'rehearsal',
    script: 'npm run --silent release:rehearse',
    summary: /^The rehearsal passed\.$/,
  },
  ...['3.4', '3.5', '3.6', '3.7'].map((minor) => matrix(`matrix-${minor}`, minor)),
  ...['3.5', '3.6', '3.7'].map((minor) => ({
    ...matrix(`newest-etcd-${minor}`, `--newest ${minor}`),
    isOptional: true,
  })),
  { name: 'kill-points', script: killPoints, summary: countsLine, isOptional: true },
];

/** `matrix` stands for `matrix-3.4` to `matrix-3.7`. */
export function stepsNamed(name: string, all: readonly Step[]): readonly Step[] {
  return all.filter((step) => [step.name, step.name.replace(/-[\d.]+$/, '')].includes(name));
}
