import { expect, test } from 'vitest';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import { renderStatus } from '../../../../src/cli/status/render.ts';
import { recoverableLineage } from '../../../../src/cluster/recovery/refusals.ts';
import { passesMemberRoute } from '../../../../src/node/http-server.ts';
import { healthOf } from '../../../../src/node/reports/health.ts';
import { metricsText } from '../../../../src/node/reports/metrics-text.ts';
import {
  clientProblems,
  type StatusInputs,
  statusReport,
} from '../../../../src/node/reports/status.ts';
import { verdictsOf } from '../../../../src/node/reports/verdicts.ts';
import { member, peer, status, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

function reportOf({ snapshot }: ChartRun, more: Partial<StatusInputs> = {}) {
  return statusReport(snapshot, {
    processId: 1,
    stateSinceMs: 0,
    quorumSinceMs: 12_000,
    etcdSinceMs: 12_000,
    lastErrorAgeMs: 0,
    warnings: [],
    certificates: [{ role: 'ca', path: 'ca.crt', subject: 'ca', notAfter: '', leftMs: 9e9 }],
    search: null,
    room: null,
    clock: { nowMs: () => 60_000, wallTime: () => new Date(0) },
    ...more,
  });
}

test.each([
  ['connection', 'unavailable', 'no connection (connect ECONNREFUSED)', 'valid'],
  ['tls', 'unavailable', 'no connection (unable to get issuer certificate)', 'unknown'],
  ['slow', 'deadline', 'http://a:2379: no answer within 1s', 'valid'],
])('S24: a failed check (%s) gives no verdict', (cause, code, message, certificates) => {
  const error = { code, message };
  const probe = probed({ status: error, linearizable: error, serializable: error });
  const report = reportOf(settledVoter().send(probe));
  const unknown = { state: 'unknown', cause, sinceMs: 12_000 };
  expect(report).toMatchObject({
    quorum: { state: 'unknown' },
    verdicts: { etcd: unknown, quorum: unknown, certificates: { state: certificates } },
  });
  const text = renderStatus(report, { colour: false });
  expect(text).toMatch(/^Quorum: unknown for 12s \(/m);
  expect(text.split(message), 'the cause is shown once').toHaveLength(2);
  expect(text).not.toMatch(/quorum (is )?lost|loading its data|stopped/i);
  expect(metricsText(report)).toContain(`e2d_unknown_seconds{subject="quorum",cause="${cause}"`);
});

test('a warning that consists of a repeated cause keeps its text', () => {
  const error = { code: 'unavailable', message: 'no connection (connect ECONNREFUSED)' };
  const probe = probed({ status: error, linearizable: error, serializable: error });
  const report = { ...reportOf(settledVoter().send(probe)), warnings: [error.message] };
  const lines = renderStatus(report, { colour: false }).split('\n');
  const quoting = lines.filter((line) => line.includes(error.message));
  expect(quoting).toEqual([`Warning: ${error.message}`]);
});

test('S24: a cluster is not recovered because the TLS handshake with it fails', () => {
  const error = { code: 'unavailable', message: 'certificate has expired' };
  const probe = probed({ status: error, linearizable: error, serializable: error });
  const report = reportOf(settledVoter().send(probe));
  expect(() => recoverableLineage(report)).toThrow(/^Cannot tell whether .* has expired/);
});

test('a denied read has passed through the quorum, and shows nothing else', () => {
  const error = { code: 'permission', message: 'permission denied' };
  const probe = probed({ status: error, serializable: error, pauseIsHidden: true });
  expect(reportOf(settledVoter().send(probe)).verdicts).toMatchObject({
    etcd: { state: 'unknown', cause: 'permission' },
    quorum: { state: 'held' },
  });
});

test.each([
  ['lost', null],
  ['unknown', 'mb'],
])('quorum is %s after a slow read if the leader is %s', (state, leaderId) => {
  const linearizable = { code: 'deadline', message: 'no answer' };
  const run = settledVoter().send(probed({ linearizable, status: status('a', { leaderId }) }));
  expect(reportOf(run).quorum.state).toBe(state);
});

test('S24: an old check gives no verdict', () => {
  const unknown = { state: 'unknown', sinceMs: 45_000 };
  const { verdicts } = reportOf(settledVoter(), { probeAgeMs: 45_000 });
  expect(verdicts).toMatchObject({ etcd: unknown, quorum: unknown });
});

test('S24: an etcd that runs outside the running state is not reported as stopped', () => {
  const report = reportOf(settledVoter().send({ type: 'operator.stop.requested' }));
  expect([report.etcd.state, report.verdicts?.etcd.state]).not.toContain('stopped');
});

test('a restart after a failed installation shows that failure', () => {
  const previousFailure = { ageMs: 3_000, sentence: 'Cannot download etcd.', remedy: 'Use apt.' };
  const report = reportOf(new ChartRun(), { previousFailure, installing: 'Downloading' });
  const text = renderStatus(report, { colour: false });
  expect(text).toContain('exited with an error 3s ago: Cannot download etcd.');
  expect(text).toContain('What to do: Use apt.');
  expect(text).not.toContain('Next: install etcd');
});

test('S24: a member whose certificate is rejected is shown with that cause', () => {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const run = settledVoter().send(observed(0, { members, statuses: statuses('a', 'b') }));
  const textAfter = (message: string) => {
    const report = reportOf(run, { memberFaults: { mc: { code: 'unavailable', message } } });
    expect(report.members[2]).toMatchObject({ health: 'unhealthy', failedCheck: {} });
    return renderStatus(report, { colour: false });
  };
  const text = textAfter('certificate has expired');
  expect(text).toMatch(/^c +follower +unknown \(TLS\)/m);
  expect(text).toMatch(
    /^Warning: c may be serving, .* TLS handshake .*: certificate has expired$/m,
  );
  expect(text).toContain('Next: an operator must check the certificates');
  expect(textAfter('connect ECONNREFUSED')).toMatch(/^c +follower +unhealthy/m);
});

test('S14: unusable certificates are unhealthy, and no member is safe to stop', () => {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const run = settledVoter().send(observed(0, { members, statuses: statuses('a', 'b', 'c') }));
  const outcome = (more?: Partial<StatusInputs>) => {
    const report = reportOf(run, more);
    // The pod stays ready, so that open connections and a rolling update continue.
    expect(passesMemberRoute(report)).toBe(true);
    return [healthOf(report), report.safeToStopOne.safe, report.needsOperator];
  };
  const own = (blocksClients: boolean) => ({
    unusableCertificate: { sentence: 'It expired.', remedy: 'Renew it.', blocksClients },
  });
  const failOn = (name: string) => {
    const peers = [peer(name, { clusterId: 'c1', certificatesFail: true })];
    run.send({ type: 'gossip.changed', atMs: 0, peers });
  };
  expect(outcome(own(true))).toEqual(['down', false, true]);
  expect(outcome(own(false))).toEqual(['degraded', false, true]);
  failOn('spare');
  expect(outcome()).toEqual(['well', true, false]);
  failOn('b');
  expect(outcome()).toEqual(['degraded', false, false]);
  expect(clientProblems(run.snapshot.context)).toHaveLength(1);
});

test.each(['nospace', 'corrupt', 'shut-out'])('the alarm %s fails every check', (alarm) => {
  const run = settledVoter().send(probed({ alarms: [alarm] }));
  expect(healthOf(reportOf(run))).toBe('down');
  expect(clientProblems(run.snapshot.context)).toHaveLength(1);
});

const end = { term: 1, index: 9, revision: 5 };
test.each<[Partial<Extract<OwnData, { kind: 'unreadable' }>>, object]>([
  [{ check: { damaged: 'wal', problem: 'x', end } }, { state: 'damaged' }],
  [{ check: { damaged: 'database', problem: 'x' } }, { state: 'damaged' }],
  [{ check: { damaged: null, end } }, { state: 'unusable' }],
  [{ check: 'pending' }, { state: 'unknown' }],
  [
    { check: 'failed', checkError: 'EACCES' },
    { state: 'unknown', error: 'EACCES' },
  ],
])('S24: only a check that finds a defect shows damage: %j', (found, data) => {
  const { snapshot } = settledVoter();
  const context = {
    ...snapshot.context,
    data: { kind: 'unreadable', problem: 'x', ...found },
  } as const;
  const inputs = { quorumSinceMs: 0, stateSinceMs: 0, certificates: [] };
  expect(verdictsOf({ ...snapshot, context }, inputs, null).data).toMatchObject(data);
});

test('the Next line does not depend on the wording of the report', () => {
  const report = reportOf(settledVoter());
  const reworded = { ...report, next: 'all is well', nextAction: null };
  expect(renderStatus(reworded, { colour: false })).not.toContain('Next:');
});

test.each([
  ['E2D_CHAIN_BROKEN', true],
  ['E2D_SNAPSHOT_KEY', true],
  ['E2D_STORE_UNREACHABLE', false],
] as const)('S28: while a restore retries after %s, needsOperator stays %s', (code, expected) => {
  const run = new ChartRun()
    .done('prepare', prepared({ store: 'snapshot' }))
    .send({ type: 'gossip.changed', atMs: 0, peers: [peer('b'), peer('c')] })
    .fails('chooseSnapshot', code);
  expect(reportOf(run).needsOperator).toBe(expected);
  expect(reportOf(run.elapse('restoreRetry')).needsOperator).toBe(expected);
  run.send({ type: 'store.read', atMs: 0, reading: { fact: 'snapshot', sentence: 'one' } });
  expect(run.running).toContain('chooseSnapshot');
  expect(reportOf(run).needsOperator).toBe(expected);
});
