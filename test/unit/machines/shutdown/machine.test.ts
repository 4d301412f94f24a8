import { expect, test } from 'vitest';
import { announcementOf } from '../../../../machines/node/announcement.ts';
import { lossRequest } from '../../../../machines/paths/restore-from-snapshot/effect-inputs.ts';
import { refuseRestoreRequest } from '../../../../machines/restore-requests/refuse-request.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../../src/cluster/peers/announcement-codec.ts';
import {
  cleanShutdown,
  newMachine,
  returningMember,
  shutdownChecked,
  shutdownScenarios,
  stoppedMember,
  storeRead,
  takenOverCheck,
} from '../../../support/shutdown-walks.ts';

test.each(Object.entries(shutdownScenarios))('S29: %s', (_, [walk, state]) => {
  expect(walk().state).toMatch(state);
});

test('S29: new machines wait for the health-check timeout and do not need an operator', () => {
  const run = newMachine().send(storeRead(cleanShutdown));
  expect(run.input('awaitSilence')).toMatchObject({
    members: [{ id: 'm1', peerUrl: 'http://old:2380' }],
    forMs: run.context.settings.policy.healthCheckTimeoutMs,
  });
  expect(announcementOf(run.snapshot).needsOperator).toBeUndefined();
  expect(
    refuseRestoreRequest(run.context, { kind: 'approve', snapshotId: null, lineage: 'l1' }),
  ).toBeNull();
});

test('S29: the claim is persisted with the plan and made before the commit', () => {
  const choice = { id: 's1', sha256: '1'.repeat(64), revision: 90 };
  const run = newMachine()
    .send(storeRead(cleanShutdown))
    .done('awaitSilence', null)
    .done('chooseSnapshot', { choice, passedOver: [] })
    .writes('pinRestore');
  expect(lossRequest(run.context).takeover).toEqual({
    shutdown: { lineage: 'l1', number: 4 },
    nodes: run.context.identity.plan?.plan.members,
    revision: 90,
  });
});

test('S29: a returning member does not start etcd before its claim, or after a takeover', () => {
  const run = returningMember();
  expect(run.state).toBe('active.deciding.surveying');
  run.send(shutdownChecked(takenOverCheck));
  expect(run.context.decision).toMatchObject({ kind: 'ask', rule: 'S29' });
  expect(run.running).not.toContain('launchEtcd');
});

test('S29: no stop is reported while a peer does not know this rule', () => {
  expect(stoppedMember().state).toBe('stopping.reportingStop');
  expect(stoppedMember({}).state).toBe('stopping.finishingBackup');
});

test('S29: a stopping member still announces that it supports this rule', () => {
  const bytes = encodeAnnouncement(announcementOf(stoppedMember().snapshot));
  expect(bytes && decodeAnnouncement(bytes)).toMatchObject({ claimsShutdown: true });
});
