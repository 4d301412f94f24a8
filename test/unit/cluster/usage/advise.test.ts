import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { commandsOf, unknownReach } from '../../../../src/cli/usage/advice-commands.ts';
import {
  type AdviceFacts,
  advise,
  compactionTarget,
} from '../../../../src/cluster/usage/advise.ts';

const size = 2 ** 30;

function fullOf(kind: string, namespace = 'shop'): AdviceFacts {
  const totals = { keys: 1_000, liveBytes: size, oldRevisions: 0, oldBytes: 0 };
  return {
    ...{ isFull: true, hasCorruptAlarm: false, quotaBytes: size, compactTo: 7 },
    cause: { kind: 'live-data', name: kind, bytes: size, likelyWriter: null },
    groups: [{ name: kind, prefix: `/registry/${kind}/${namespace}/`, kind, namespace, ...totals }],
    bytes: { now: size, defragmented: size, compacted: size },
  };
}

const stepsFor = (facts: AdviceFacts) => advise(facts).flatMap(({ steps }) => steps);

test('S37: only Events are deleted, and only once etcd accepts writes', () => {
  const room = [{ kind: 'raise-quota', bytes: 2 * size }, { kind: 'disarm' }];
  expect(stepsFor(fullOf('secrets'))).toEqual(room);
  expect(stepsFor(fullOf('events', '$(id)'))).toEqual(room);
  expect(stepsFor(fullOf('events'))).toEqual([
    ...room,
    { kind: 'delete', program: 'kubectl', args: 'events --namespace shop --all' },
  ]);
  expect(stepsFor({ ...fullOf('events'), isFull: false, quotaBytes: 2 * size })).toEqual([]);
});

test('the quota is raised if the history cannot be compacted yet', () => {
  const facts = { ...fullOf('pods'), bytes: { now: size, defragmented: size, compacted: 1 } };
  expect(advise(facts)).toMatchObject([{ action: 'compact' }]);
  expect(advise({ ...facts, compactTo: null })).toMatchObject([{ action: 'raise-quota' }]);
});

test.each([
  [20e6, []],
  [400e6, [{ kind: 'defragment' }]],
])('far below the quota, %i bytes of free pages get the steps %j', (now, steps) => {
  const bytes = { now, defragmented: 1e6, compacted: 1e6 };
  expect(stepsFor({ ...fullOf('pods'), isFull: false, quotaBytes: 2 * size, bytes })).toEqual(
    steps,
  );
});

test('S37: a compaction stops at the backup', () => {
  const targets = [null, 12, 7, 3].map((backedUpRevision) =>
    compactionTarget({ revision: 10, compactedRevision: 3, backedUpRevision }),
  );
  expect(targets).toEqual([10, 10, 7, null]);
});

test.each([
  ['echo alarm:NOSPACE', true],
  ['echo alarm:NOSPACE; echo alarm:CORRUPT', false],
  ['false', false],
])('S37: no advice clears a corruption alarm, if the listing is: %s', (listing, isCleared) => {
  const etcdctl = `etcdctl() { if [ $2 = list ]; then ${listing}; else echo cleared; fi; }`;
  const lines = commandsOf({ kind: 'disarm' }, { ...unknownReach, url: 'unused' });
  const { stdout } = spawnSync('sh', ['-c', [etcdctl, ...lines].join('\n')]);
  expect(stdout.includes('cleared')).toBe(isCleared);
});

test('etcdctl gets the certificate files that e2d used', () => {
  const credentials = { caCertFile: '/my ca', certFile: "/it's", keyFile: '/$key' };
  const etcdctl = 'etcdctl() { printf %s "$ETCDCTL_CACERT,$ETCDCTL_CERT,$ETCDCTL_KEY"; }';
  const reach = { ...unknownReach, memberUrls: ['unused'], credentials };
  const script = [etcdctl, ...commandsOf({ kind: 'defragment' }, reach)].join('\n');
  expect(`${spawnSync('sh', ['-c', script]).stdout}`).toBe(Object.values(credentials).join());
});
