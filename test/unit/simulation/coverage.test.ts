import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { rules } from '../../../machines/rules.ts';
import { firstStep, nextStep } from '../../../machines/runtime/step.ts';
import {
  Coverage,
  guardNames,
  instrumentedCharts,
  stateNames,
  transitionCounter,
  transitionNames,
} from '../../../src/simulation/coverage.ts';
import { faultKinds } from '../../../src/simulation/faults.ts';
import { checkedWalks, walks } from './coverage-walks.ts';

/** What the walks reach, by the names of the page. */
function walkCoverage(): Coverage {
  const coverage = new Coverage();
  const machines = instrumentedCharts(coverage);
  for (const walk of Object.values(walks)) {
    const run = walk();
    let { snapshot } = firstStep(run.context.settings, machines);
    for (const event of run.events)
      ({ snapshot } = nextStep(snapshot, event, transitionCounter(coverage)));
  }
  return coverage;
}

/** The second cell of each row of a table of the page, by its first. */
function rowsOf(title: string): ReadonlyMap<string, string> {
  const page = readFileSync('test/reports/simulation-coverage.md', 'utf8').replaceAll('\\|', '|');
  const section = page.split('\n## ').find((part) => part.startsWith(`${title}\n`)) ?? '';
  const rows = section
    .split('\n')
    .filter((line) => line.startsWith('| '))
    .slice(2);
  return new Map(
    rows.map((row) => {
      const [name = '', count = ''] = row.slice(2, -2).split(' | ');
      return [name.replaceAll('`', ''), count.trim()];
    }),
  );
}

/** The states and transitions that only the tests in test/unit/machines reach. */
const walkedByChartTests: readonly string[] = [
  'backup.active.snapshots.resting #0',
  'bootstrap-new.active #1',
  'clear-data.active.faltering #0',
  'control-store.active.following',
  'control-store.active.following #0',
  'control-store.active.following #1',
  'control-store.active.following #2',
  'control-store.active.left #0',
  'control-store.active.pausing',
  'control-store.active.pausing #0',
  'control-store.active.watching',
  'control-store.active.watching #0',
  'control-store.active.watching #3',
  'defrag.active.enough #1',
  'defrag.active.freeing #0',
  'defrag.active.full',
  'defrag.active.readmitting',
  'defrag.active.readmitting #0',
  'defrag.active.resting #1',
  'defrag.active.shutOut',
  'defrag.active.shutOut #0',
  'defrag.active.shutOut #1',
  'join.active.capped',
  'join.active.capped #0',
  'join.active.deferring #0',
  'join.active.requesting #1',
  'k8s-endpoints.active.pausing #0',
  'member #2',
  'member.active.etcd.launching #1',
  'member.active.etcd.up.starting #1',
  'member.active.quorum.lost #1',
  'member.active.quorum.lost #2',
  'member.active.quorum.lost #7',
  'member.active.quorum.lost #8',
  'member.active.quorum.unknown #6',
  'member.active.standing.moved',
  'member.active.standing.moved #0',
  'member.active.standing.moving',
  'member.active.standing.moving #0',
  'member.active.standing.voting #7',
  'member.active.standing.waitingToPromote #0',
  'member.active.succession.disputed #3',
  'member.active.succession.heard #2',
  'node.active.deciding #3',
  'node.active.deciding.awaitingOperator.asking #0',
  'node.active.deciding.awaitingOperator.besideRival',
  'node.active.deciding.awaitingOperator.besideRival #0',
  'node.active.deciding.awaitingOperator.besideRival #1',
  'node.active.deciding.comparing',
  'node.active.deciding.comparing #0',
  'node.active.deciding.comparing #1',
  'node.active.deciding.contradicted',
  'node.active.deciding.contradicted #0',
  'node.active.deciding.contradicted #1',
  'node.active.deciding.presuming #0',
  'node.active.deciding.presuming #2',
  'node.active.deciding.presuming #3',
  'node.active.deciding.surveying #4',
  'node.active.deciding.surveying #6',
  'node.active.restoringFromSnapshot #3',
  'node.active.restoringFromSnapshot #5',
  'node.active.running #0',
  'node.active.running #2',
  'node.active.running #4',
  'node.active.running #5',
  'node.active.running #8',
  'node.active.takingBack #0',
  'node.awaitingDisk',
  'node.awaitingDisk #0',
  'node.awaitingDisk #1',
  'node.preparing #3',
  'register-address.active.asking #1',
  'register-address.active.refused',
  'register-address.active.refused #0',
  'register-address.active.remembering #0',
  'restore-from-snapshot.active.agreeing #2',
  'restore-from-snapshot.active.beginning #0',
  'restore-from-snapshot.active.beginning #1',
  'restore-from-snapshot.active.equipping',
  'restore-from-snapshot.active.equipping #4',
  'restore-from-snapshot.active.equipping #6',
  'restore-from-snapshot.active.equipping #7',
  'restore-from-snapshot.active.forgetting',
  'restore-from-snapshot.active.forgetting #0',
  'restore-from-snapshot.active.forgetting #1',
  'restore-from-snapshot.active.installing #1',
  'restore-from-snapshot.active.securing #0',
  'restore-from-snapshot.active.staging #0',
  'restore-from-snapshot.active.staging #2',
  'restore-requests.active.pausing #0',
  'rolling-restart #3',
  'rolling-restart #4',
  'rolling-restart.active.lowering',
  'rolling-restart.active.lowering #0',
  'rolling-restart.active.lowering #1',
  'rolling-restart.active.lowering #2',
  'rolling-restart.active.proving #2',
  'rolling-restart.active.resuming #0',
  'rolling-restart.active.watching #3',
  'shutdown.active.choosing #0',
  'shutdown.active.departing',
  'shutdown.active.departing #0',
  'shutdown.active.departing #1',
  'shutdown.active.departing #2',
  'shutdown.active.hurrying.takingBack.looking #0',
  'shutdown.active.hurrying.takingBack.writing',
  'shutdown.active.hurrying.takingBack.writing #0',
  'shutdown.active.staying #0',
  'shutdown.active.stoppingEtcd #0',
  'shutdown.active.takingBack',
  'shutdown.active.takingBack.looking',
  'shutdown.active.takingBack.looking #0',
  'shutdown.active.takingBack.looking #1',
  'shutdown.active.takingBack.writing',
  'shutdown.active.takingBack.writing #0',
  'undo-restore #0',
  'undo-restore.active.ending #0',
  'undo-restore.active.ending #1',
  'undo-restore.active.moving',
  'undo-restore.active.moving #0',
  'undo-restore.active.moving #1',
];

/** The transitions that no sequence of events can take. */
const unreachable: readonly string[] = [
  // This chart ends in the step that starts it, so the supervisor never has to stop it.
  'restart-existing.active #0 chart.stopped → restart-existing.inactive',
  // These two states share their handler for an exit of etcd with later states. A node enters them
  // only without a plan, and neither writes one, so there is no proposal to withdraw.
  'restore-from-snapshot.active.equipping #1 etcd.exited [proposalIsPending] → restore-from-snapshot.active.withdrawing',
  'restore-from-snapshot.active.choosing #1 etcd.exited [proposalIsPending] → restore-from-snapshot.active.withdrawing',
  // The download comes before any plan, and never in a rebuild, so etcd is still needed.
  'restore-from-snapshot.active.equipping #0 etcd.exited [etcdIsNotNeeded] → (stays)',
];

const howTo = 'npm run simulate -- --seeds 450 --coverage test/reports/simulation-coverage.md';

test.each(Object.entries(checkedWalks))('a walk ends in its state: %s', (_, [walk, state]) => {
  expect(walk().state).toContain(state);
});

describe('the page of what the simulation reaches', () => {
  test.each([
    ['States', stateNames()],
    ['Transitions', transitionNames()],
    ['Guards', guardNames()],
    ['Rules', Object.keys(rules)],
    ['Faults', [...faultKinds]],
  ])(`%s are those of the chart; if not: ${howTo}`, (title, names) => {
    expect([...rowsOf(title).keys()]).toEqual(names);
  });

  test('every kind of fault was injected', () => {
    expect([...rowsOf('Faults')].filter(([, count]) => !(Number(count) > 0))).toEqual([]);
  });

  test.each(['States', 'Transitions'])(
    '%s are all reached: by seeds, by an injected event or by a walk',
    (title) => {
      const reached = title === 'States' ? walkCoverage().states : walkCoverage().transitions;
      const missed = [...rowsOf(title)].filter(
        ([name, count]) =>
          !(Number(count) > 0) &&
          count !== 'injected' &&
          !unreachable.includes(name) &&
          !reached.has(name) &&
          !walkedByChartTests.includes(name.split(' ', 2).join(' ')),
      );
      expect(missed).toEqual([]);
    },
  );

  test('most transitions are taken by seeds', () => {
    const rows = [...rowsOf('Transitions').values()];
    const bySeeds = rows.filter((count) => Number(count) > 0).length;
    expect(bySeeds / rows.length).toBeGreaterThan(0.5);
  });
});
