import type { Guard } from './guard.ts';

const file = 'machines/lifecycle/restore-from.ts';
const caughtBy = (test: string) => ({
  file: 'test/unit/machines/lifecycle/restore-from.test.ts',
  test,
});

/** Guards of `--restore-from`. */
export const restoreFromGuards: readonly Guard[] = [
  {
    id: 'S1-unusable-source',
    rule: 'S1',
    guard: 'a source that has not been read does not count as absent',
    prevents: 'A cluster that was to be a copy starts empty.',
    file,
    find: 'if (restoreFrom === undefined) return null;',
    without: 'if (restoreFrom === undefined || restoreSource === undefined) return null;',
    caughtBy: caughtBy('S1: nodes wait for a source that they cannot restore'),
  },
  {
    id: 'S7-one-source',
    rule: 'S7',
    guard: 'all nodes of a new cluster have the same source',
    prevents: 'A node without --restore-from proposes an empty cluster.',
    file,
    find: 'plan === null && sourceMark !== own',
    without: 'false',
    caughtBy: caughtBy('S7: nodes with different sources create nothing'),
  },
  {
    id: 'S33-plan-from-source',
    rule: 'S33',
    guard: 'a node follows a plan only from the place that it would restore itself',
    prevents: 'A cluster with backups of its own is replaced by the data of its source.',
    file: 'machines/lifecycle/plan.ts',
    find: 'if (proposesCopy !== (facts.restore?.isFromSource === true)) {',
    without: 'if (false) {',
    caughtBy: caughtBy('S33: a node follows a plan only from the place that it would restore'),
  },
  {
    id: 'S33-read-only-source',
    rule: 'S33',
    guard: 'the source of a copy is opened without the means to write',
    prevents: 'A copy changes the backups of its original.',
    file: 'src/cluster/restore/copy-source.ts',
    find: 'new Catalogue(asSource(store),',
    without: 'new Catalogue(store,',
    caughtBy: {
      file: 'test/unit/cluster/restore/copy-source.heavy.test.ts',
      test: 'S33: nothing can be written to the source',
    },
  },
];
