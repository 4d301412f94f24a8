import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { moveAside } from '../../../src/etcd/data-dir/move-aside.ts';
import { inspectDataDir } from '../../../src/etcd/data-dir/own-data.ts';
import { launchEtcd } from '../../../src/etcd/process/launch.ts';
import { killPoints } from '../../support/samples.ts';
import { launchOptions, Place, serving } from './real-etcd.ts';

/** The kill times in ms after launch. They are dense while etcd creates its files. */
const momentsMs = Array.from({ length: 24 }, (_, index) => 4 + index * 9);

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
  for (const momentMs of [0, ...killPoints(momentsMs)]) {
    const place = new Place();
    try {
      const options = await launchOptions(place);
      const etcd = await launchEtcd(options);
      await pause(momentMs);
      process.kill(etcd.pid, 'SIGKILL');
      await etcd.exited;
      const survey = await inspectDataDir(place.dataDir);
      const state = `${survey.data.kind}${survey.abandonedStart ? ' (abandoned)' : ''}`;
      const files = filesOf(place.dataDir);
      expect(survey.data.kind, `${momentMs} ms: ${files} ${JSON.stringify(survey)}`).not.toBe(
        'unreadable',
      );
      // One restart for each combination of state and files is enough.
      if (seen.has(`${state} ${files}`)) continue;
      seen.set(`${state} ${files}`, `${momentMs} ms`);
      if (survey.abandonedStart) await moveAside(place.dataDir, 'never-started', new Date());
      const again = await launchEtcd(options);
      await serving(options.clientUrl);
      expect((await inspectDataDir(place.dataDir)).data.kind).toBe('readable');
      await again.stop({ graceMs: 20_000 });
    } finally {
      await place.clear();
    }
  }
  const states = [...seen.keys()];
  expect(states.some((state) => state.startsWith('none'))).toBe(true);
  if (process.env['E2D_TEST_VERBOSE'] !== undefined) console.log(seen);
});
