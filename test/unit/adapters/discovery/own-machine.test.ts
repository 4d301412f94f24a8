import { expect, onTestFinished, test } from 'vitest';
import { findOwnMachine } from '../../../../src/adapters/discovery/own-machine.ts';
import { systemClock } from '../../../../src/base/clock/clock.ts';

test('retries a cloud that is unreachable at startup, and warns until it responds', async () => {
  const [pauses, messages]: [number[], string[]] = [[], []];
  const clock = {
    setTimeout: (run: () => void, ms: number) => {
      pauses.push(ms);
      return setImmediate(run);
    },
    clearTimeout: (timer: unknown) => clearImmediate(timer as NodeJS.Immediate),
  };
  const logMessage = (text: string) => void messages.push(text);
  let isReachable = false;
  const machine = await findOwnMachine(
    [{ name: 'aws-autoscaling-group', argument: '' }],
    {
      clock,
      log: { info: logMessage, warn: logMessage },
      isAwaited: true,
      signal: new AbortController().signal,
    },
    async () => {
      if (!isReachable) throw new Error('no answer');
      return { machine: 'i-1', zone: 'eu-1a' };
    },
  );
  onTestFinished(() => machine?.stop());
  expect(machine?.place).toEqual({ machineIsUnknown: true });
  expect(machine?.warnings()).toEqual([expect.stringContaining('(no answer)')]);
  await expect.poll(() => pauses.at(-1)).toBe(60_000);
  expect(pauses.slice(0, 5)).toEqual([0, 1_000, 2_000, 4_000, 8_000]);
  isReachable = true;
  await expect.poll(() => machine?.place).toEqual({ machine: 'i-1', zone: 'eu-1a' });
  expect(machine?.warnings()).toEqual([]);
  expect(messages).toHaveLength(2);
  const { length } = pauses;
  for (let turn = 0; turn < 5; turn += 1) await new Promise(setImmediate);
  expect(pauses).toHaveLength(length);
});

test('a node that has data or is being stopped does not wait for a hanging cloud', async () => {
  const stop = new AbortController();
  const deps = { clock: systemClock, log: console, signal: stop.signal };
  const find = (isAwaited: boolean) =>
    findOwnMachine(
      [{ name: 'ec2-tags', argument: 'role=etcd' }],
      { ...deps, isAwaited },
      () => new Promise(() => undefined),
    );
  const withData = await find(false);
  const stopped = find(true);
  stop.abort();
  const unknown = { machineIsUnknown: true };
  expect([withData?.place, (await stopped)?.place]).toEqual([unknown, unknown]);
  for (const machine of [withData, await stopped]) machine?.stop();
});

test('non-cloud sources are not queried', async () => {
  const { signal } = new AbortController();
  const deps = { clock: systemClock, log: console, isAwaited: true, signal };
  const ask = () => Promise.reject(new Error('asked'));
  expect(await findOwnMachine([{ name: 'dns', argument: 'etcd' }], deps, ask)).toBeNull();
});
