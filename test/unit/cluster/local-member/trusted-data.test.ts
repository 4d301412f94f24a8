import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { consumeTrustedData } from '../../../../src/adapters/etcd/data-dir/trusted-data.ts';
import { EtcdLog } from '../../../../src/adapters/etcd/process/etcd-log.ts';
import { type RawExit, RunningEtcd } from '../../../../src/adapters/etcd/process/running-etcd.ts';
import { memberEffects } from '../../../../src/cluster/local-member/effects.ts';
import type { MemberResources } from '../../../../src/cluster/local-member/host.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { nodeOn } from '../../node/scripted-host.ts';

const signalled = '{"level":"info","msg":"received signal; shutting down"}\n';
const closed = `${signalled}{"level":"info","msg":"closed etcd server"}\n`;
const adopted = { code: null, signal: null };

interface Story {
  readonly log?: string;
  readonly exit?: RawExit;
  readonly known?: Partial<MemberResources>;
  readonly isContradicted?: boolean;
}

/** Stops an etcd 3.6 as the chart does, and returns its directories. */
async function stop({ log = closed, exit, known, isContradicted = false }: Story = {}) {
  const [stateDir, dataDir] = [temporaryDirectory('state'), temporaryDirectory('data')];
  const database = join(dataDir, 'member', 'snap', 'db');
  mkdirSync(join(database, '..'), { recursive: true });
  writeFileSync(database, 'keys');
  writeFileSync(join(stateDir, 'etcd.log'), log);
  const names = { exe: '/etcd', name: 'a', dataDir, clientUrl: 'u', version: '3.6.14' };
  // The boot ID matches no process, so nothing is signalled.
  const record = { ...names, pid: process.pid, startTime: '1', bootId: 'b', logOffset: 0 };
  const childExit = Promise.resolve(exit ?? { code: null, signal: 'SIGTERM' });
  const { resources } = await nodeOn({});
  const etcd = new RunningEtcd({ stateDir, record, log: new EtcdLog(stateDir), childExit });
  const host = { ...resources.host, snapshots: { isContradicted: () => isContradicted } };
  const healthy = { ...resources, host, etcd, hasYetToCompare: false, hasCorruptAlarm: false };
  const reason = { rule: 'S14', sentence: 'a planned restart' } as const;
  await memberEffects({ ...healthy, ...known }).stopEtcd({ graceMs: 5_000, reason });
  return { stateDir, dataDir, database };
}

test.each<Story>([{}, { exit: adopted }])(
  'S36: data is trusted for one start after an orderly exit: %j',
  async (story) => {
    const directories = await stop(story);
    expect(await consumeTrustedData(directories, '3.6.17')).toBe(true);
    expect(await consumeTrustedData(directories, '3.6.17')).toBe(false);
  },
);

test.each<[string, Story]>([
  ['etcd was killed', { exit: { code: null, signal: 'SIGKILL' } }],
  ['an adopted etcd did not finish its shutdown', { exit: adopted, log: signalled }],
  ['it was still to be compared', { known: { hasYetToCompare: true } }],
  ['etcd had raised its alarm', { known: { hasCorruptAlarm: true } }],
  ['the backup contradicts a member', { isContradicted: true }],
])('S38: data is not trusted if %s', async (_, story) => {
  expect(await consumeTrustedData(await stop(story), '3.6.14')).toBe(false);
});

test('S38: data is not trusted after a change of its files, or of the minor version', async () => {
  expect(await consumeTrustedData(await stop(), '3.7.0')).toBe(false);
  const directories = await stop();
  appendFileSync(directories.database, 'more');
  expect(await consumeTrustedData(directories, '3.6.14')).toBe(false);
});
