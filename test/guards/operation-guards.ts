import type { Guard } from './guard.ts';

const reset = 'machines/lifecycle/reset.ts';
const inReset = (test: string) => ({ file: 'test/unit/cli/reset/reset.test.ts', test });

/** Exact restores, preflight checks, fallbacks, remedies and resets. */
export const operationGuards: readonly Guard[] = [
  {
    id: 'S26-last-write',
    rule: 'S26',
    guard: 'get-key --put waits until the last write of the key is in the backup',
    prevents: 'An older value is put back as the last one.',
    file: 'src/cluster/restore-keys/await-backup.ts',
    find: "return event.kind === 'put';",
    without: 'return false;',
    caughtBy: {
      file: 'test/unit/cluster/restore-keys/await-backup.test.ts',
      test: 'S26: the last value of a key is not read before its last write is backed up',
    },
  },
  {
    id: 'S26-lost-record',
    rule: 'S26',
    guard: 'a restore of the latest data does not skip a newer snapshot whose record is missing',
    prevents: 'Older data is returned as the latest, without a warning.',
    file: 'machines/backup/planner/latest-listing.ts',
    find: '[...unread, ...withoutRecord(first, all)]',
    without: 'unread',
    caughtBy: {
      file: 'test/unit/machines/backup/planner/planner.test.ts',
      test: 'if a newer snapshot without a log has lost its record',
    },
  },
  {
    id: 'S27-blocker',
    rule: 'S27',
    guard: 'a blocker in the preflight stops the operation',
    prevents: 'A healthy etcd is stopped for a change that cannot succeed.',
    file: 'src/base/preflight/enforce.ts',
    find: 'if (first === undefined) return;',
    without: 'return;',
    caughtBy: {
      file: 'test/unit/machines/preflight/checks.test.ts',
      test: 'prints warnings, and fails with every blocker',
    },
  },
  {
    id: 'S27-defragmentation-space',
    rule: 'S27',
    guard: 'a member is defragmented only if its disk can hold a copy of its data',
    prevents: 'The disk fills up, and etcd exits on the next write.',
    file: 'src/cluster/defrag/defragment-member.ts',
    find: 'return refuseWithoutDiskSpace(member, inUseBytes, (await disks?.()) ?? []);',
    without: 'return null;',
    caughtBy: {
      file: 'test/unit/cluster/defrag/defragment.heavy.test.ts',
      test: 'S27: disk space is checked again under the lock',
    },
  },
  {
    id: 'S27-fallback',
    rule: 'S27',
    guard: 'etcd falls back if it does not serve with a new binary or new settings',
    prevents: 'A failed change leaves the member down.',
    file: 'machines/local-member/fallback.ts',
    find: 'return othersServe && isChange(context) && runsRequested(context);',
    without: 'return false;',
    caughtBy: {
      file: 'test/unit/machines/rolling-restart/fallback.test.ts',
      test: 'if it never serves',
    },
  },
  {
    id: 'S28-recover-on-holder',
    rule: 'S28',
    guard: 'a node without data names the node on which to recover',
    prevents: 'A cluster waits for a quorum that cannot return, and suggests no remedy.',
    file: 'machines/lifecycle/decide.ts',
    find: "return { ...wait, reason, ...advise(runCommand(['recover'], { on })) };",
    without: 'return { ...wait, reason };',
    caughtBy: {
      file: 'test/unit/machines/lifecycle/decide.test.ts',
      test: 'S2: a node that waits for too few data holders says how to recover',
    },
  },
  {
    id: 'S28-command-for-another-node',
    rule: 'S28',
    guard: 'a command for another node never gets the flags of the queried node',
    prevents: 'A pasted command recovers or resets the wrong node.',
    file: 'src/cli/advice/render-suggestion.ts',
    find: "if (node === 'other')",
    without: 'if (false)',
    caughtBy: {
      file: 'test/unit/cli/advice/node-flags.test.ts',
      test: 'a command gets only flags that it accepts, and none if it is for another node',
    },
  },
  {
    id: 'S8-reset-while-running',
    rule: 'S8',
    guard: 'a node is not reset while its e2d or etcd runs',
    prevents: 'The data directory is moved from under a running member.',
    file: reset,
    find: 'if (running !== null) return',
    without: 'if (false) return',
    caughtBy: inReset('it refuses while another process holds the state directory'),
  },
];
