import { expect, test } from 'vitest';
import { finalSnapshotLogEvents } from '../../../../src/cluster/backup/reports/final-snapshot-log-events.ts';
import {
  backupWalks,
  finished,
  launchedRollback,
  stoppedForRollback,
} from '../../../support/backup-walks.ts';
import { expectIntendedChange, withoutEffect } from '../../../support/intended-change.ts';
import { stoppedFounder } from '../../../support/shutdown-walks.ts';

test.each(Object.entries(backupWalks))('S30: %s', (_, [walk, effect]) => {
  expect(walk().running).toContain(effect);
});

test('S30: a rollback stores the last writes in the lineage that it replaces', () => {
  const launched = launchedRollback();
  expect(launched.input('storeChanges', 'uploadBeforeRollback').lineage).toBe('l1');
  expect(launched.delayOf('nextBackup')).toBeUndefined();
  expect(stoppedForRollback().input('finishBackup').lineage).toBe('l1');
});

test.each([
  [finished, 'info', 'the backup has all of its writes, up to revision 99'],
  [{ ...finished, storedRevision: 96, problem: 'Disk full.' }, 'warn', /revisions 97 to 99.*full/],
  [
    { ...finished, storedRevision: null, problem: 'No route.' },
    'warn',
    /revisions 96 to 99.*route/,
  ],
  [{ ...finished, storedRevision: null, isUnconfirmed: true }, 'warn', /cannot confirm/],
  [{ ...finished, possibleRevision: 100 }, 'warn', /revision 100.*killed/],
])('S30: the log says which revisions are not stored: %j', (output, level, message) => {
  const { events, snapshot } = stoppedForRollback().done('finishBackup', output);
  const [logged] = finalSnapshotLogEvents()({ event: events.at(-1) ?? { type: '' }, snapshot });
  expect(logged).toMatchObject({ level, rule: 'S30', sentence: expect.stringMatching(message) });
});

test('the log of a rollback by an earlier release still replays', () => {
  expectIntendedChange(
    'finish-backup',
    launchedRollback().fails('uploadBeforeRollback'),
    withoutEffect('uploadBeforeRollback'),
  );
});

test('the log of an earlier release that stopped before it registered still replays', () => {
  expectIntendedChange(
    'register-at-stop',
    stoppedFounder().elapse('registrationDeadline'),
    (entries) => {
      const [stop, deadline] = entries.slice(-2);
      const effects = [...(stop?.effects ?? []), ...(deadline?.effects ?? [])].filter(
        ({ id }) => id !== 'observeEtcdAtStop' && id !== 'registrationDeadline',
      );
      return [...entries.slice(0, -2), ...(stop ? [{ ...stop, effects }] : [])];
    },
  );
});
