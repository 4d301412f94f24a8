import { expect, test } from 'vitest';
import type { EtcdProcess } from '../../../src/adapters/etcd/process/etcd-process.ts';
import { createEffects } from '../../../src/node/effects.ts';
import { identity } from '../../support/builders.ts';
import { type HostScript, nodeOn, runningEtcd } from './scripted-host.ts';

const reason = { rule: 'S16', sentence: 'an orderly stop ends etcd too' } as const;

/** Stops e2d before or while it inspects the host. Returns the grace period of each etcd stop. */
async function stopOn(script: HostScript, { isReading }: { readonly isReading: boolean }) {
  const stopped: number[] = [];
  const etcd: EtcdProcess = {
    ...runningEtcd,
    stop: async ({ graceMs }) => stopped.push(graceMs),
  };
  const { resources } = await nodeOn({ ...script, etcd });
  const effects = createEffects(resources);
  const controller = new AbortController();
  const reading = isReading ? effects.prepare({ reason }, controller.signal) : Promise.resolve();
  controller.abort();
  await Promise.allSettled([reading, effects.stopEtcd({ graceMs: 9, reason }, controller.signal)]);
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

test('does not look for an etcd on a host where e2d never ran', async () => {
  expect(await stopOn({}, { isReading: false })).toEqual([]);
});
