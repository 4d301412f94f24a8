import { expect, onTestFinished, test } from 'vitest';
import { settledDisputeKey } from '../../../../machines/backup/verdict-records.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { controlSocketOf } from '../../../../src/base/config/paths.ts';
import { storeReportOf } from '../../../../src/base/config/store-report.ts';
import { serveControl } from '../../../../src/node/admin-api/control-server.ts';
import { saveMethod } from '../../../../src/node/backup-only/save-method.ts';
import { BackupFixture } from '../../../support/built-backup.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { load } from '../../base/config/machine.ts';
import { degraded } from '../status-example.ts';

test('S38: a save through e2d backup warns for as long as the backup is disputed', async () => {
  const stateDir = temporaryDirectory('save');
  const { snapshots } = await load({ flags: { 'snapshot-backup-url': `file://${stateDir}` } });
  const store = new BackupFixture();
  let newest = store.snapshot(10);
  const server = await serveControl(controlSocketOf(stateDir), {
    status: () => ({ ...degraded, backupOnly: { endpoints: [] } }),
    store: () => storeReportOf(snapshots, {}, 'local'),
    saveSnapshot: saveMethod({
      clock: systemClock,
      save: async () => ({ kind: 'taken', id: newest.id }) as never,
      open: async () => store.view,
      stopped: new AbortController().signal,
    }),
  });
  onTestFinished(() => server.close());
  const save = () => callE2d('snapshot', 'save', '--state-dir', stateDir);
  const quiet = { exit: 0, err: expect.not.stringContaining('Warning') };
  expect(await save()).toMatchObject(quiet);

  const snapshotId = newest.id;
  const contradiction = { snapshotId, hasMajority: false, isRevert: false, isDisputed: true };
  newest = store.snapshot(20, { ordinal: 1, contradiction });
  const err = expect.stringMatching(`Warning: the backup is disputed.*--accept ${newest.id}`);
  expect(await save()).toMatchObject({ exit: 0, err });
  newest = store.snapshot(30, { ordinal: 1 });
  expect(await save()).toMatchObject({ exit: 0, err });

  store.objects.put(settledDisputeKey(snapshotId), '{}');
  expect(await save()).toMatchObject(quiet);
});
