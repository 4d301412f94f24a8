import { expect, test, vi } from 'vitest';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import type { ClusterCall } from '../../../../src/cli/cluster/cluster-session.ts';
import { waitForRestarts } from '../../../../src/cli/cluster/restarts.ts';
import { scriptedEndpoint } from '../../adapters/etcd/scripted-endpoint.ts';

vi.mock('../../../../src/cli/client/await-progress.ts', () => ({
  pauseUntilProgress: () => async () => undefined,
}));

function recordWith(fields: object) {
  const value = JSON.stringify({ lineage: 'l1', requiredSize: 3, ...fields });
  return { found: [[{ value }], []] };
}

/** Returns what `--wait` prints for a restart of b, during which the leader changes. */
async function printedFor(done: readonly string[], left: readonly string[]) {
  const restartOfB = { flags: {}, restarts: { b: 1 } };
  const transact = vi
    .fn()
    .mockResolvedValueOnce(recordWith({ wantedSettings: restartOfB }))
    .mockRejectedValueOnce(new EtcdError('no-leader', 'etcdserver: leader changed'))
    .mockResolvedValue(recordWith({ settings: restartOfB }));
  const report = {
    node: { state: 'running' },
    etcd: { memberId: 'a' },
    quorum: { state: 'held' },
    members: ['a', 'b', 'c'].map((name) => ({ id: name, name })),
    peers: ['b', 'c'].map((name) => ({ name, liveness: 'alive' })),
    cluster: { restarts: { edition: 1, done, left, refusedBy: [] } },
  };
  const printed: string[] = [];
  const call = {
    known: {
      everywhere: [scriptedEndpoint('http://a:1', { transact })],
      askAgain: async () => report,
    },
    bounds: {},
    invocation: { terminal: { err: (text: string) => printed.push(text) } },
  };
  await waitForRestarts({ edition: 1 }, call as unknown as ClusterCall);
  return printed;
}

test('--wait counts only the restarted member, even while the leader changes', async () => {
  expect(await printedFor(['a', 'c'], ['b'])).toEqual(['0 of 1 member updated; remaining: b\n']);
});

test('--wait does not count a member that has yet to learn of the request', async () => {
  expect(await printedFor(['a'], ['b', 'c'])).toEqual(['0 of 1 member updated; remaining: b\n']);
});

test('--wait names such a member once it waits for no other', async () => {
  expect(await printedFor(['a', 'b'], ['c'])).toEqual(['1 of 2 members updated; remaining: c\n']);
});
