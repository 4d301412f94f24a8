import { expect, test } from 'vitest';
import type { InspectedStep } from '../../../../machines/inspect-report.ts';
import { withdrawalRequest } from '../../../../machines/paths/restore-from-snapshot/effect-inputs.ts';
import { RestoreWatch } from '../../../../src/cli/restore/watch.ts';
import { DamagedSegmentError } from '../../../../src/cluster/backup/change-log/segments/change-log-errors.ts';
import { InspectedRun } from '../../../support/inspect-example.ts';

test('keeps the whole cause of a withdrawn proposal, including the lost revisions', () => {
  const error = new DamagedSegmentError({
    safe: 33,
    last: 38,
    what: 'a segment cannot be used',
    condition: 'damaged',
  });
  const { reason } = withdrawalRequest({ error } as never);
  const report = new InspectedRun().report();
  const step = {
    seq: 1,
    event: 'gossip.changed',
    from: 'failed',
    to: 'failed',
    effects: [{ id: 'withdrawProposal', reason }],
  } as unknown as InspectedStep;
  const watch = new RestoreWatch({ kind: 'goBack', lineage: null, afterSeq: 0, pid: 1 });
  const { verdict } = watch.note({
    ...report,
    node: { ...report.node, state: 'failed' },
    recent: [step],
  });
  expect(verdict).toMatchObject({ message: expect.stringContaining(error.message.slice(0, -1)) });
});

test('reads the cause of a failure from its field, whatever the summary says', () => {
  const report = new InspectedRun().report();
  const step = {
    seq: 1,
    event: 'xstate.error.actor.chooseSnapshot',
    summary: 'any text',
    cause: { code: 'E2D_SNAPSHOT_CORRUPT', message: 'b is damaged.', restorePoints: ['a@7'] },
    from: 'failed',
    to: 'failed',
    effects: [],
  } as unknown as InspectedStep;
  const watch = new RestoreWatch({ kind: 'rebuild', lineage: null, afterSeq: 0, pid: 1 });
  expect(watch.note({ ...report, recent: [step] }).lines).toContain('A step failed: b is damaged.');
  expect(watch.restorePoints).toEqual(['a@7']);
});
