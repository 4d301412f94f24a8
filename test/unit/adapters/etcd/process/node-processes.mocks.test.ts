import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test, vi } from 'vitest';
import { nodeProcesses } from '../../../../../src/adapters/etcd/process/node-processes.ts';
import * as proc from '../../../../../src/adapters/etcd/process/proc.ts';

vi.mock('../../../../../src/adapters/etcd/process/proc.ts', { spy: true });

const peerUrl = 'http://10.0.0.1:2380';
const processes = nodeProcesses(peerUrl);

/** Starts a process, and returns the id that it would have as this node's e2d. */
async function predecessor() {
  const child = spawn('sleep', ['600']);
  onTestFinished(() => void child.kill('SIGKILL'));
  const { startTime } = (await proc.readProcessStat(child.pid ?? 0)) ?? {};
  const [scope] = ((await processes.ownId()) ?? '').split('/');
  const kill = () => Promise.all([once(child, 'exit'), child.kill('SIGKILL')]);
  return { id: `${scope}/${child.pid}/${startTime}`, child, kill };
}

test('S14: a process counts as exited only once the kernel says so', async () => {
  const { id, child, kill } = await predecessor();
  expect(await processes.hasExited((await processes.ownId()) ?? '')).toBe(false);
  child.kill('SIGSTOP');
  expect(await processes.hasExited(id)).toBe(false);
  // This is how /proc looks with `hidepid`.
  vi.mocked(proc.readProcessStat).mockResolvedValueOnce(null);
  expect(await processes.hasExited(id)).toBe(false);
  expect(await processes.hasExited(`${id}1`), 'its pid was reused').toBe(true);
  await kill();
  expect(await processes.hasExited(id)).toBe(true);
  expect(await processes.hasExited('')).toBe(false);
});

test('S14: a clone or another container has no proof that the holder has exited', async () => {
  const { id, kill } = await predecessor();
  await kill();
  const onCopiedDisk = { pid: process.pid, startTime: '1', bootId: 'another boot' };
  vi.mocked(proc.identifyProcess).mockResolvedValueOnce(onCopiedDisk);
  expect(await processes.hasExited(id)).toBe(false);
  vi.mocked(proc.readProcessLink).mockResolvedValueOnce('pid:[1]');
  expect(await processes.hasExited(id)).toBe(false);
});

test('S14: a node at another peer URL has no proof that the holder has exited', async () => {
  const { id, kill } = await predecessor();
  await kill();
  expect(await processes.hasExited(id)).toBe(true);
  expect(await nodeProcesses('http://10.0.0.2:2380').hasExited(id)).toBe(false);
});
