import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { identifyProcess, isSameProcessAlive } from '../../../../src/adapters/etcd/process/proc.ts';
import {
  checkRelease,
  type ReleaseHost,
  type ReleasePlan,
  release,
} from '../../../../src/cluster/adoption/release.ts';
import type { EtcdCluster } from '../../../../src/cluster/membership/transfer-leadership.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

/** Releases a stand-in for e2d. Returns each step with the state of that process at the time. */
async function stepsOfRelease(flush: ReleaseHost['flushBackup']): Promise<readonly string[]> {
  const e2d = spawn('sleep', ['600'], { stdio: 'ignore' });
  onTestFinished(() => void e2d.kill());
  const identity = e2d.pid === undefined ? null : await identifyProcess(e2d.pid);
  if (identity === null) throw new Error('The stand-in for e2d did not start.');
  const steps: string[] = [];
  const record = async (step: string) => {
    steps.push(`${step}: e2d ${(await isSameProcessAlive(identity)) ? 'runs' : 'is gone'}`);
  };
  const plan = {
    config: { stateDir: '/state', snapshots: {} },
    report: { node: { pid: identity.pid } },
    service: null,
    unit: null,
    manifest: null,
    removesKeys: true,
  } as ReleasePlan;
  const cluster = { own: { transact: () => record('remove keys') } } as unknown as EtcdCluster;
  const { signal } = new AbortController();
  await release(plan, {
    signal,
    readStatus: async () => null,
    uninterrupted: (work) => work(signal),
    withCluster: (work) => work(cluster),
    flushBackup: (stateDir) => record(`flush ${stateDir}`).then(() => flush(stateDir)),
    inform: (message) => steps.push(message),
  });
  return steps;
}

test('S30: a release finishes the backup, then kills e2d, then removes its keys', async () => {
  expect(await stepsOfRelease(async () => ({ revision: 7 }))).toEqual([
    'flush /state: e2d runs',
    'The backup has all writes up to revision 7.',
    'remove keys: e2d is gone',
  ]);
});

test('S30: a release warns and continues if the backup cannot be finished', async () => {
  expect(await stepsOfRelease(() => Promise.reject(new Error('The store is down.')))).toEqual([
    'flush /state: e2d runs',
    expect.stringMatching(/^Warning: the last writes may not be backed up.*The store is down/),
    'remove keys: e2d is gone',
  ]);
});

test('S27: an etcd whose database was deleted is not returned to the kubelet', async () => {
  const config = { dataDir: temporaryDirectory('release') };
  const etcd = { name: 'a', args: [] as readonly string[] };
  const plan = { config, etcd, manifest: '/etcd.yaml' } as ReleasePlan;
  const host = { withCluster: async () => undefined } as unknown as ReleaseHost;
  const error = await checkRelease(plan, { shouldWait: false }, host).catch(String);
  expect(error ?? 'allowed').toContain('could not start again');
});
