import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { inspectDataDir } from '../../../../../src/adapters/etcd/data-dir/inspect-data-dir.ts';
import { moveAside } from '../../../../../src/adapters/etcd/data-dir/move-aside.ts';
import { launchEtcd } from '../../../../../src/adapters/etcd/process/launch.ts';
import { killPoints } from '../../../../support/samples.ts';
import { EtcdSandbox, launchOptions, waitUntilServing } from './real-etcd.ts';

/** The kill times in ms after launch. They are dense while etcd creates its files. */
const killDelaysMs = Array.from({ length: 24 }, (_, index) => 4 + index * 9);

function filesOf(dataDir: string): string {
  try {
    return readdirSync(join(dataDir, 'member'), { recursive: true }).sort().join(' ');
  } catch {
    return '(no member)';
  }
}

test('etcd killed at any point of its first start leaves a recognizable state and can start again', async () => {
  const seen = new Map<string, string>();
  // A kill at 0 ms comes before the first write, even on a fast machine.
  for (const delayMs of [0, ...killPoints(killDelaysMs)]) {
    const sandbox = new EtcdSandbox();
    try {
      const options = await launchOptions(sandbox);
      const etcd = await launchEtcd(options);
      await pause(delayMs);
      process.kill(etcd.pid, 'SIGKILL');
      await etcd.exited;
      const inspection = await inspectDataDir(sandbox.dataDir);
      const state = `${inspection.data.kind}${inspection.abandonedStart ? ' (abandoned)' : ''}`;
      const files = filesOf(sandbox.dataDir);
      expect(
        inspection.data.kind,
        `${delayMs} ms: ${files} ${JSON.stringify(inspection)}`,
      ).not.toBe('unreadable');
      // One restart for each combination of state and files is enough.
      if (seen.has(`${state} ${files}`)) continue;
      seen.set(`${state} ${files}`, `${delayMs} ms`);
      if (inspection.abandonedStart) await moveAside(sandbox.dataDir, 'never-started', new Date());
      const again = await launchEtcd(options);
      await waitUntilServing(options.clientUrl);
      expect((await inspectDataDir(sandbox.dataDir)).data.kind).toBe('readable');
      await again.stop({ graceMs: 20_000 });
    } finally {
      await sandbox.clear();
    }
  }
  const states = [...seen.keys()];
  expect(states.some((state) => state.startsWith('none'))).toBe(true);
  if (process.env['E2D_TEST_VERBOSE'] !== undefined) console.log(seen);
});
