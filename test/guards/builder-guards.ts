import type { Guard } from './guard.ts';

const builder = 'src/cluster/restore/builder/build-database.ts';
const inBuilder = (test: string) => ({
  file: 'test/unit/cluster/restore/builder/build-database.test.ts',
  test,
});

/** The database that e2d builds from a snapshot and its changes. */
export const builderGuards: readonly Guard[] = [
  {
    id: 'S4-builder-same-history',
    rule: 'S4',
    guard: 'a built database keeps the history of its whole last batch',
    prevents: 'Members start with different histories, and etcd reports corruption.',
    file: builder,
    find: 'feed.isDone ? from :',
    without: 'from < 0 ? from :',
    caughtBy: inBuilder('the history does not depend on how often'),
  },
  {
    id: 'S4-builder-released-batches',
    rule: 'S4',
    guard: 'a batch ends where it does in 0.5.0',
    prevents: 'Nodes of two releases compact at different revisions, and etcd refuses writes.',
    file: 'src/cluster/restore/builder/batch-limit.ts',
    find: 'out.take().length + requestHeaderBytes',
    without: 'out.take().length + 0 * requestHeaderBytes',
    caughtBy: inBuilder('batches end where they do in 0.5.0'),
  },
  {
    id: 'S4-builder-large-revisions',
    rule: 'S4',
    guard: 'a large revision ends a batch only with an etcd for which it does in 0.5.0',
    prevents: 'Nodes of two releases compact at different revisions, and etcd refuses writes.',
    file: 'src/cluster/restore/builder/batch-limit.ts',
    find: '10_000_000 : Infinity',
    without: '10_000_000 : 10_000_000',
    caughtBy: inBuilder('a revision of 10 MB is a batch as in 0.5.0'),
  },
  {
    id: 'S26-builder-version',
    rule: 'S26',
    guard: "a put must have its key's next version",
    prevents: 'Changes of another history are added to a snapshot.',
    file: builder,
    find: 'before !== event.version - 1',
    without: 'false',
    caughtBy: inBuilder('skips a version'),
  },
  {
    id: 'S26-builder-deletion',
    rule: 'S26',
    guard: 'a deleted key must exist',
    prevents: 'Changes of another history are added to a snapshot.',
    file: builder,
    find: 'before === 0',
    without: 'false',
    caughtBy: inBuilder('deletes a missing key'),
  },
  {
    id: 'S26-builder-empty-revision',
    rule: 'S26',
    guard: 'a revision must have an event',
    prevents: 'The database ends before the revision that e2d reports.',
    file: builder,
    find: 'if (events.length === 0) throw mismatchError(revision);',
    without: '',
    caughtBy: inBuilder('has no events'),
  },
  {
    id: 'S35-export-final-file',
    rule: 'S35',
    guard: 'an export is compared with its digest after the compaction',
    prevents: 'A verified export lacks keys.',
    file: 'src/cluster/restore/offline/prepare-export.ts',
    find: '(await scan()).at(bumpTo ?? revision) !== digest',
    without: 'digest === null',
    caughtBy: inBuilder('an export that has lost a key is refused'),
  },
  {
    id: 'S35-snapshot-after-build',
    rule: 'S35',
    guard: 'if only the snapshot has a digest, the built database is compared with it too',
    prevents: 'Keys that the builder has lost go unnoticed.',
    file: 'src/cluster/restore/fetch-plan.ts',
    find: '!== carried.at(revision)',
    without: '=== null',
    caughtBy: {
      file: 'test/unit/cluster/restore/fetch-plan.test.ts',
      test: 'a replay must not change the keys of the snapshot',
    },
  },
];
