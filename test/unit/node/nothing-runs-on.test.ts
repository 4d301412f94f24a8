import { expect, test } from 'vitest';
import { createEffects } from '../../../src/node/effects.ts';
import type { EtcdProcess } from '../../../src/runtime/host.ts';
import { identity } from '../../support/builders.ts';
import { type HostScript, nodeOn, runningEtcd } from './scripted-host.ts';

const reason = { rule: 'S16', sentence: 'an orderly stop ends etcd too' } as const;

/** What is stopped on such a host when e2d is told to stop before it has read it, or as it does. */
async function stopOn(script: HostScript, { isReading }: { readonly isReading: boolean }) {
  const stopped: number[] = [];
  const etcd: EtcdProcess = {
    ...runningEtcd,
    stop: async ({ graceMs }) => stopped.push(graceMs),
  };
  const { resources } = await nodeOn({ ...script, etcd });
  const effects = createEffects(resources);
  const leaving = new AbortController();
  const reading = isReading ? effects.prepare({ reason }, leaving.signal) : Promise.resolve();
  leaving.abort();
  await Promise.allSettled([reading, effects.stopEtcd({ graceMs: 9, reason }, leaving.signal)]);
  return stopped;
}

test.each([true, false])(
  'an etcd of an e2d before us is stopped with one that never came to adopt it (reading: %s)',
  async (isReading) => {
    expect(await stopOn({ identity: identity('a', { requiredSize: 1 }) }, { isReading })).toEqual([
      9,
    ]);
  },
);

test('where e2d never was, it looks for no etcd', async () => {
  expect(await stopOn({}, { isReading: false })).toEqual([]);
});
