import { expect, test } from 'vitest';
import type { AnyEventObject } from 'xstate';
import type { StepEffect } from '../../../../machines/runtime/run-chart.ts';
import { logSteps } from '../../../../src/node/reports/log-lines.ts';
import { identity, member, peer, settings, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const ignore = () => undefined;

/** Collects the log lines, with their levels, of each step passed to `note`. */
function captureLog() {
  const lines: string[] = [];
  const logAt = (level: string) => (_: object, text: string) => void lines.push(`${level} ${text}`);
  const log = { debug: ignore, info: logAt('info'), warn: logAt('warn'), error: logAt('error') };
  const note = logSteps(log as never);
  return {
    lines,
    note: (
      { snapshot, events }: Pick<ChartRun, 'snapshot' | 'events'>,
      effects: readonly StepEffect[] = [],
      atMs = 0,
    ) => note({ event: events.at(-1) ?? { type: '' }, snapshot, effects, seq: 1, atMs }),
  };
}

test.each([
  ['b', 'Membership change postponed: b is making another change.'],
  ['a', 'This node still holds the lock from an earlier attempt. It expires automatically.'],
])('logs a change that has to wait for the lock held by %s', (holder, sentence) => {
  const lines: string[] = [];
  const info = (_: object, text: string) => void lines.push(text);
  const log = { debug: ignore, info, warn: ignore };
  const event = { type: 'xstate.done.actor.remove', output: { kind: 'busy', holder } };
  const { snapshot } = settledVoter();
  logSteps(log as never)({ event, snapshot, effects: [], seq: 1, atMs: 0 });
  expect(lines.at(-1)).toBe(sentence);
});

test('a completed membership change lists the voters and the learners', () => {
  const { lines, note } = captureLog();
  const members = [member('b'), member('a'), { ...member('c'), name: '', learner: true }];
  const event = { type: 'xstate.done.actor.remove', output: { kind: 'done', members } };
  note({ snapshot: settledVoter().snapshot, events: [event] });
  expect(lines.at(-1)).toBe(
    'info Membership change completed. Voters: a, b. Learners: new member at http://c:2380.',
  );
});

test('a postponed attempt to free database space is not logged as a membership change', () => {
  const { lines, note } = captureLog();
  const run = settledVoter()
    .send(observed(0, { members: [member('a')], statuses: statuses('a') }))
    .send(probed({ alarms: ['nospace'] }));
  const refusal = { rule: 'S14', sentence: 'member mb is not healthy' } as const;
  note(run.done('freeSpace', { kind: 'refused', refusal }));
  expect(lines.at(-1)).toBe(
    'info Cannot free space in the database yet (member mb is not healthy). Will retry.',
  );
});

test('a change blocked by the hourly cap is logged as a warning only once', () => {
  const { lines, note } = captureLog();
  const refusal = { rule: 'S14', sentence: '3 members were removed in the last hour' } as const;
  const event = { type: 'xstate.done.actor.remove', output: { kind: 'refused', refusal } };
  for (const _ of [1, 2]) note({ snapshot: settledVoter().snapshot, events: [event] });
  const said = 'Membership change refused: 3 members were removed in the last hour.';
  expect(lines.filter((line) => line.endsWith(said))).toEqual([`warn ${said}`, `info ${said}`]);
});

test('logs a failure as a warning, but leaves a fatal one to the final error', () => {
  const { lines, note } = captureLog();
  note(settledVoter().fails('keepRecord'));
  expect(lines.at(-1)).toBe('warn Cannot check the cluster record in etcd. KeepRecord failed.');
  const before = lines.length;
  note(new ChartRun().fails('prepare'));
  expect(lines.slice(before).filter((line) => line.startsWith('warn'))).toEqual([]);
});

test('a repeated failure is a warning again after an hour, or after a success', () => {
  const { lines, note } = captureLog();
  const failed = 'warn Cannot take a snapshot.';
  const warnings = () => lines.filter((line) => line === `${failed} The store is away.`).length;
  const { snapshot } = settledVoter();
  const logEvent = (atMs: number, event: AnyEventObject) =>
    note({ snapshot, events: [event] }, [], atMs);
  const fail = (atMs: number, message = 'the store is away') =>
    logEvent(atMs, { type: 'xstate.error.actor.takeSnapshot', error: { message } });
  fail(0);
  fail(60_000);
  expect(warnings()).toBe(1);
  fail(3_600_000);
  expect(warnings()).toBe(2);
  logEvent(3_601_000, { type: 'xstate.done.actor.takeSnapshot' });
  fail(3_602_000);
  expect(warnings()).toBe(3);
  fail(3_603_000, 'the store is full');
  expect(lines.at(-1)).toBe(`${failed} The store is full.`);
});

test('a removed member is still logged by name', () => {
  const { lines, note } = captureLog();
  const members = ['a', 'b', 'n3'].map((name) => member(name));
  const run = settledVoter().send({ type: 'gossip.changed', atMs: 0, peers: [peer('b')] });
  note(run.send(observed(0, { members, statuses: statuses('a', 'b') })));
  note(run.send(observed(1, { members: members.slice(0, 2), statuses: statuses('a', 'b') })));
  expect(lines).toContain('warn n3 (member mn3) was removed from the cluster.');
});

test('a requested removal is logged as intended, both on that member and on the others', () => {
  const { lines, note } = captureLog();
  const reason = { kind: 'removed-from-cluster', sentence: 'it was removed' } as const;
  const size = { requiredSize: 4, wantedSize: 3 };
  note(settledVoter(settings(), size).send({ type: 'etcd.exited', atMs: 0, reason }));
  expect(lines).toContain('info This member left the cluster as requested.');
  const members = ['a', 'b', 'n3'].map((name) => member(name));
  const otherNode = settledVoter(settings(), { leaving: [{ id: 'mn3', name: 'n3' }] });
  note(otherNode.send(observed(0, { members, statuses: statuses('a', 'b') })));
  note(otherNode.send(observed(1, { members: members.slice(0, 2), statuses: statuses('a', 'b') })));
  expect(lines).toContain("warn n3 (member mn3) left the cluster at an operator's request.");
});

test('a node that waits for an operator logs the remedy', () => {
  const warned: object[] = [];
  const log = { debug: ignore, info: ignore, warn: (fields: object) => void warned.push(fields) };
  const { snapshot } = settledVoter();
  const decision = {
    kind: 'ask',
    rule: 'S7',
    reason: 'it',
    command: 'do that',
    facts: {},
  } as const;
  const context = { ...snapshot.context, decision };
  const asking = Object.assign(Object.create(snapshot), { context });
  logSteps(log as never)({ event: { type: '' }, snapshot: asking, effects: [], seq: 1, atMs: 0 });
  expect(warned).toContainEqual(expect.objectContaining({ whatHelps: 'do that' }));
});

test('an etcd that rejects its flags is logged as down, with the remedy', () => {
  const warned: unknown[] = [];
  const warn = (fields: object, text: string) => void warned.push([fields, text]);
  const reason = { kind: 'bad-flags', sentence: 'This etcd has no flag -x.' } as const;
  const event = { type: 'etcd.exited', atMs: 0, reason } as const;
  const { snapshot } = settledVoter().send(event);
  const log = { debug: ignore, info: ignore, warn };
  logSteps(log as never)({ event, snapshot, effects: [], seq: 1, atMs: 0 });
  expect(warned).toContainEqual([
    { kind: 'bad-flags', whatHelps: 'Correct --etcd-extra-args, and restart e2d.' },
    'This etcd has no flag -x. etcd stays down until this is fixed.',
  ]);
});

test('logs the fallback when etcd does not start with the requested version', () => {
  const { lines, note } = captureLog();
  const wantedSettings = { flags: {}, version: '3.7.4' };
  const settled = { memberId: 'ma', clusterId: 'c1', lineage: 'l1', wantedSettings };
  const data = { kind: 'readable', member: null } as const;
  const run = new ChartRun()
    .done('prepare', prepared({ identity: identity('a', settled), data, etcdVersion: '3.7.4' }))
    .done('launchEtcd', { pid: 7 });
  const reason = { kind: 'bad-flags', sentence: 'This etcd has no flag -x.' } as const;
  note(run.send({ type: 'etcd.exited', atMs: 0, reason }));
  expect(lines.at(-1)).toMatch(/etcd on a failed with the request for 3\.7\.4, and falls back/);
});

test('logs where etcd serves, which member leads and which members join', () => {
  const { lines, note } = captureLog();
  const seen = (atMs: number, ...members: ReturnType<typeof member>[]) =>
    observed(atMs, { members, statuses: statuses('a') });
  const run = settledVoter();
  note(run.send(seen(0, member('a'))));
  note(run.send(seen(1, member('a'), { ...member('n4'), learner: true })));
  note(run.send(seen(2, member('a'), member('n4'))));
  note(run.send(seen(3, member('a'), member('n4'), { ...member('n5'), name: '' })));
  // The removal is observed first, and then a stale list that was requested before it.
  note(run.send(seen(4, member('a'))));
  note(run.send(seen(5, member('a'), member('n4'))));
  expect(lines.filter((line) => /is serving|is the leader|joined/.test(line))).toEqual([
    expect.stringMatching(/^info etcd \S+ is serving clients at http:\/\/a:2379\.$/),
    'info a is the leader.',
    'info n4 at http://n4:2380 joined as a learner, and is catching up.',
    'info n4 at http://n4:2380 joined as a voter.',
  ]);
});

test('S14: logs that etcd is restarted without the restart lock when there is no quorum', () => {
  const { lines, note } = captureLog();
  const reading = { due: [], rotation: null, inFiles: 'new', inEtcd: 'old' };
  const run = settledVoter()
    .send(probed({ linearizable: { code: 'deadline', message: 'no answer' } }))
    .send({ type: 'certificates.read', atMs: 0, reading })
    .elapse('cutOffPause')
    .done('handOverLeadership', { moved: false }, 'handOverBeforeRestart');
  const input = run.input('stopEtcd', 'endBeforeRestart');
  note(run, [{ kind: 'start', id: 'endBeforeRestart', src: 'stopEtcd', input }]);
  expect(lines).toContainEqual(
    expect.stringMatching(
      /^info Restarting etcd: etcd has no quorum .* restarts without the restart lock/,
    ),
  );
});

test('S35: a restore that keeps failing verification is not logged as an outage', () => {
  const { lines, note } = captureLog();
  const run = new ChartRun(settings('a', { requiredSize: 1 }));
  const alone = identity('a', { requiredSize: 1 });
  const reading = { fact: 'snapshot', sentence: 'the store holds a snapshot' } as const;
  const silent = { type: 'cluster.surveyed', atMs: 0, answer: { kind: 'silent' } } as const;
  note(run.done('prepare', prepared({ identity: alone, store: 'snapshot' })).send(silent));
  lines.length = 0;
  for (let attempt = 0; attempt < 2; attempt += 1) {
    note(run.fails('chooseSnapshot', 'E2D_SNAPSHOT_DIGEST'));
    note(run.elapse('restoreRetry').send(silent));
    note(run.send({ type: 'store.read', atMs: 0, reading }));
  }
  expect(lines).toEqual([expect.stringContaining('Cannot choose a backup')]);
});

test('a restore that fails on a small disk does not log that the backup store is back', () => {
  const { lines, note } = captureLog();
  const run = new ChartRun(settings('a', { requiredSize: 1 }));
  const alone = identity('a', { requiredSize: 1 });
  const reading = { fact: 'snapshot', sentence: 'the store holds a snapshot' } as const;
  const silent = { type: 'cluster.surveyed', atMs: 0, answer: { kind: 'silent' } } as const;
  note(run.done('prepare', prepared({ identity: alone, store: 'snapshot' })).send(silent));
  lines.length = 0;
  for (let attempt = 0; attempt < 2; attempt += 1) {
    note(run.fails('chooseSnapshot', 'E2D_DISK_FULL'));
    note(run.elapse('restoreRetry').send(silent));
    note(run.send({ type: 'store.read', atMs: 0, reading }));
  }
  expect(lines).toEqual([expect.stringContaining('Cannot choose a backup')]);
});

test('the removal of a surplus voter that never started is not blamed on an operator', () => {
  const { lines, note } = captureLog();
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const run = settledVoter();
  for (const listed of [[...members, member('d', { name: '' })], members]) {
    note(run.send(observed(0, { members: listed, statuses: statuses('a', 'b', 'c') })));
  }
  expect(lines).toContainEqual(expect.stringContaining('(member md) was removed'));
});

test.each(['s3://b', 'file:///b', 'azblob://b', 'ca.crt', "etcd's disk"])(
  'a failure says what the effect was for, and keeps the spelling of %s',
  (name) => {
    const { lines, note } = captureLog();
    const run = settledVoter();
    note(run, [{ kind: 'start', id: 'anyId', src: 'thinStore', input: null }]);
    const event = { type: 'xstate.error.actor.anyId', error: { message: `${name} is away` } };
    note({ snapshot: run.snapshot, events: [event] });
    expect(lines.at(-1)).toBe(`warn Cannot prune old snapshots. ${name} is away.`);
  },
);
