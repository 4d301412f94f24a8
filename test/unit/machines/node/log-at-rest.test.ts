import { expect, test } from 'vitest';
import type { HostCheck } from '../../../../machines/disk-facts.ts';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { survivorOf } from '../../../../machines/recovery/survivor.ts';
import { refuseRestoreRequest } from '../../../../machines/restore-requests/refuse-request.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../../src/cluster/peers/announcement-codec.ts';
import { hostCheck, identity } from '../../../support/builders.ts';
import { ChartRun, prepared, probed } from '../../../support/chart-run.ts';

const timeoutError = { code: 'deadline', message: 'no answer' };
const logEnd = { term: 2, index: 9, revision: 7 };

test('S15: a node whose etcd never served announces the log position on its disk', () => {
  const run = new ChartRun()
    .done('prepare', prepared({ data: { kind: 'readable', member: null, logEnd } }))
    .done('launchEtcd', { pid: 7 })
    .send(probed({ status: timeoutError, linearizable: timeoutError }));
  const announcement = announcementOf(run.snapshot);
  expect(announcement.log).toEqual({ ...logEnd, isOlder: false });
  expect(decodeAnnouncement(encodeAnnouncement(announcement) ?? new Uint8Array())).toEqual(
    announcement,
  );

  run.send(probed());
  expect(announcementOf(run.snapshot).log).toBeUndefined();
  run.send(probed({ status: timeoutError, linearizable: timeoutError }));
  expect(announcementOf(run.snapshot).log, 'it has written on since').toBeUndefined();
});

test('S15: a request discards no writes of this node that the operator was not shown', () => {
  const member = { memberId: 'ma', clusterId: 'c1', lineage: 'l1' };
  const data = { kind: 'readable', member: null, logEnd } as const;
  const run = new ChartRun()
    .done('prepare', prepared({ identity: identity('a', member), data }))
    .done('launchEtcd', { pid: 7 })
    .send(probed({ status: timeoutError, linearizable: timeoutError }));
  const order = { kind: 'rebuild', snapshotId: 's-1', lineage: 'l1' } as const;
  const refusal = (ownRevision: number) =>
    refuseRestoreRequest(run.context, { ...order, ownRevision });
  expect(refusal(7)).toBeNull();
  expect(refusal(6)).toContain('is now at revision 7, but you were shown revision 6');

  run.send(probed()).send(probed({ status: timeoutError, linearizable: timeoutError }));
  expect(refusal(7)).toContain('is unknown now');
  expect(refuseRestoreRequest(run.context, order), 'the operator was warned').toBeNull();
});

/** A node whose etcd has just refused to start, with the result of the check of its files. */
function rejected(check: NonNullable<HostCheck['check']>): ChartRun {
  const member = { memberId: 'ma', clusterId: 'c1', lineage: 'l1' };
  const data = { kind: 'readable', member: null, logEnd } as const;
  const reason = { kind: 'corrupt-data', sentence: 'The WAL is damaged.' } as const;
  const run = new ChartRun()
    .done('prepare', prepared({ identity: identity('a', member), data }))
    .done('launchEtcd', { pid: 7 });
  run.host = hostCheck({ data, stamp: 's', check });
  return run.send({ type: 'etcd.exited', atMs: 1, reason });
}

const fromBackup = { kind: 'rebuild', snapshotId: 's-1', lineage: 'l1', ownRevision: 0 } as const;

test('a damaged database is reported, is not a source, and does not block the backup', () => {
  const problem = 'the database is damaged';
  const { context } = rejected({ damaged: 'database', problem });
  expect(context.data).toMatchObject({ kind: 'unreadable', problem });
  expect(refuseRestoreRequest(context, fromBackup)).toBeNull();
  expect(refuseRestoreRequest(context, { ...fromBackup, snapshotId: null })).toBe(problem);
});

test('S15: a database with a damaged WAL is announced, and is never discarded unseen', () => {
  const { context, snapshot } = rejected({ damaged: 'wal', problem: 'x', end: logEnd });
  const announcement = announcementOf(snapshot);
  expect(announcement).toMatchObject({ data: 'unreadable', salvage: logEnd });
  expect(announcement.log, 'older versions would count it as a vote').toBeUndefined();
  expect(decodeAnnouncement(encodeAnnouncement(announcement) ?? new Uint8Array())).toEqual(
    announcement,
  );
  expect(refuseRestoreRequest(context, fromBackup)).toContain('is now at revision 7');
  expect(refuseRestoreRequest(context, { ...fromBackup, ownRevision: 7 })).toBeNull();
});

test('S1: data counts as unknown while it is being checked', () => {
  const { context, snapshot } = rejected('pending');
  expect(announcementOf(snapshot).data).toBe('unknown');
  expect(refuseRestoreRequest(context, fromBackup)).toContain('is unknown now');
});

test('S1: after a failed check, only an operator who was shown no revision can discard data', () => {
  const { context, snapshot } = rejected('failed');
  expect(survivorOf(announcementOf(snapshot), false).damage).toBe('unchecked');
  expect(refuseRestoreRequest(context, fromBackup)).toContain('is unknown now');
  expect(
    refuseRestoreRequest(context, { kind: 'rebuild', snapshotId: 's-1', lineage: 'l1' }),
  ).toBeNull();
});

test('peers learn that a check found no readable data', () => {
  const announcement = announcementOf(rejected({ damaged: 'database', problem: 'x' }).snapshot);
  const decoded = decodeAnnouncement(encodeAnnouncement(announcement) ?? new Uint8Array());
  expect(decoded && survivorOf(decoded, false).damage).toBe('total');
});
