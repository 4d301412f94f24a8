import { describe, expect, test } from 'vitest';
import { EtcdError } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import type { ProcessActivity } from '../../../../src/adapters/etcd/process/etcd-process.ts';
import { confirmAbsence, confirmLoss } from '../../../../src/cluster/restore/confirm-loss.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';
import { nodeOn } from '../../node/scripted-host.ts';

interface Etcd {
  /** The leader that etcd reports, or undefined if etcd does not respond. */
  readonly leader?: string | null;
  /** The result of each successive quorum read. The last result repeats. */
  readonly reads?: readonly boolean[];
  readonly pid?: number | null;
  readonly hasServed?: boolean;
  readonly signs?: ProcessActivity;
}

const running: ProcessActivity = { condition: 'other', responds: true, serves: false };
const hung: ProcessActivity = { condition: 'other', responds: false, serves: false };

async function confirm({
  leader,
  reads = [false],
  pid = 7,
  hasServed = true,
  signs = running,
}: Etcd) {
  const { resources } = await nodeOn({});
  let looks = 0;
  const own = scriptedEndpoint('http://a', {
    linearizableRead: async () => {
      looks += 1;
      if (!reads[Math.min(looks, reads.length) - 1]) throw new EtcdError('deadline', 'no answer');
    },
    ...(leader === undefined ? {} : { status: async () => ({ leaderId: leader }) as never }),
  });
  const clock = { ...resources.clock, setTimeout: (run: () => void) => void queueMicrotask(run) };
  const deps = {
    own,
    host: { ...resources.host, processActivity: async () => signs },
    clock: { ...clock, clearTimeout: () => undefined } as never,
  };
  const outcome = await confirmLoss(deps, { pid, hasServed }, new AbortController().signal).then(
    () => 'lost',
    ({ code, message }) => `${code}: ${message}`,
  );
  return { outcome, looks };
}

test.each<[string, Etcd]>([
  ['responds but has no leader', { leader: null }],
  ['has started but serves only its peers', { hasServed: false }],
  ['does not run', { pid: null, hasServed: false, signs: hung }],
])('S15: quorum is lost if the local etcd %s', async (_, etcd) => {
  expect(await confirm(etcd)).toEqual({ outcome: 'lost', looks: 1 });
});

test.each<[string, Etcd]>([
  ['has stopped responding', {}],
  ['reports an unreachable leader', { leader: 'mb' }],
  ['may still be loading its data', { hasServed: false, signs: hung }],
  ['was adopted, behind a firewall', { hasServed: false, signs: { ...running, serves: null } }],
  [
    'was adopted and rejects only this node',
    { hasServed: false, signs: { ...running, serves: true } },
  ],
])('S1: no loss is confirmed by an etcd that %s', async (_, etcd) => {
  const { outcome, looks } = await confirm(etcd);
  expect(outcome).toMatch(/^E2D_RESTORE_REFUSED: .* has not confirmed that quorum is lost/);
  expect(looks).toBe(5);
});

test('refuses a rebuild if quorum is back, even if only at the second check', async () => {
  const { outcome, looks } = await confirm({ reads: [false, true] });
  expect(outcome).toContain('has quorum again');
  expect(looks).toBe(2);
});

describe('a member of a lost cluster', () => {
  const checkAbsence = async (status: (options: object) => Promise<unknown>, probePeer?) => {
    const { resources } = await nodeOn({});
    const endpoints = scriptedPool(
      scriptedEndpoint('http://10.0.0.9:2379', { status: status as never }),
    );
    const former = [{ id: 'm9', peerUrl: 'http://10.0.0.9:2380' }];
    return confirmAbsence(
      former,
      { ...resources, endpoints, probePeer },
      new AbortController().signal,
    );
  };
  const refusing = (code: EtcdError['code'], message: string) => () =>
    Promise.reject(new EtcdError(code, message));

  test.each([
    ['answers', async () => ({ memberId: 'm9' })],
    ['does not trust this node', refusing('unavailable', 'unable to verify the certificate')],
    ['requires authentication', refusing('unauthenticated', 'no user')],
  ])('S2: counts as present if it %s', async (_, status) => {
    await expect(checkAbsence(status)).rejects.toMatchObject({ code: 'E2D_DATA_AT_STAKE' });
  });

  test.each([
    ['nobody answers', refusing('unavailable', 'no connection')],
    ['another member has its address', async () => ({ memberId: 'm1' })],
  ])('counts as absent if %s', async (_, status) => {
    await expect(checkAbsence(status)).resolves.toBeNull();
  });

  test('S33: a stranger that asks for a user gets no password, and is told by its peer port', async () => {
    const calls: object[] = [];
    const status = (options: object) => {
      calls.push(options);
      return refusing('unauthenticated', 'no user')();
    };
    const listing = (id: string) => async () => ({ kind: 'answered', members: [{ id }] });
    await expect(checkAbsence(status, listing('m1'))).resolves.toBeNull();
    expect(calls).toMatchObject([{ isAnonymous: true }]);
    await expect(checkAbsence(status, listing('m9'))).rejects.toThrow('still responding');
  });
});
