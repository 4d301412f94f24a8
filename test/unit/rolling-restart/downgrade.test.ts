import { expect, test } from 'vitest';
import { systemClock } from '../../../src/clock/clock.ts';
import type { DowngradeRequest, ReportedVersions } from '../../../src/etcd/client/endpoint.ts';
import { EtcdFault } from '../../../src/etcd/client/etcd-fault.ts';
import { cancelDowngrade, lowerStorage } from '../../../src/rolling-restart/downgrade.ts';
import { scriptedEndpoint } from '../etcd/scripted-endpoint.ts';

const waiting = { clock: systemClock, signal: new AbortController().signal };

const newer = { cluster: '3.6.0', storage: '3.6.0' };
const between = { cluster: '3.5.0', storage: '3.6.0' };
const older = { cluster: '3.5.0', storage: '3.5.0' };
const first = { minor: '3.5', isBegun: false };

/** A fake etcd that moves to the next of these versions on each downgrade request. */
function etcdOnItsWay(told: readonly ReportedVersions[], isEnabled = false) {
  const asked: DowngradeRequest[] = [];
  const left = [...told];
  const now = () => left[0] ?? older;
  const etcd = scriptedEndpoint('http://a', {
    versions: async () => now(),
    downgrade: async (request) => {
      asked.push(request);
      if (left.length > 1) left.shift();
      if (isEnabled) throw new EtcdFault('already-exists', 'a downgrade job in progress');
      isEnabled = request.action === 'Enable';
    },
  });
  return { etcd, asked };
}

test('S23: requests the downgrade and waits until the storage version is lowered', async () => {
  const { etcd, asked } = etcdOnItsWay([newer, newer, older]);
  await lowerStorage(etcd, first, waiting);
  expect(asked[0]).toEqual({ action: 'Enable', version: '3.5' });
  expect(asked.at(-1)).toEqual({ action: 'Validate', version: '3.4' });
  expect(await etcd.versions()).toEqual(older);
});

test('S18: continues a downgrade that another node started', async () => {
  await lowerStorage(etcdOnItsWay([newer, older], true).etcd, first, waiting);
  const { etcd, asked } = etcdOnItsWay([{ cluster: '3.5.0' }]);
  await lowerStorage(etcd, { minor: '3.5', isBegun: true }, waiting);
  expect(asked).toEqual([]);
});

test('S23: restarts a cancelled downgrade, because the data would be upgraded again', async () => {
  const { etcd, asked } = etcdOnItsWay([older, newer, older]);
  await lowerStorage(etcd, first, waiting);
  expect(asked.slice(0, 2)).toEqual([
    { action: 'Validate', version: '3.4' },
    { action: 'Enable', version: '3.5' },
  ]);
});

test('S23: waits while the data still has the newer version', async () => {
  const { etcd } = etcdOnItsWay([between]);
  const signal = AbortSignal.timeout(600);
  const asked = lowerStorage(etcd, { minor: '3.5', isBegun: true }, { ...waiting, signal });
  await expect(asked).rejects.toThrow('timeout');
});

test('passes on etcd’s error if it refuses the downgrade', async () => {
  const problem = new EtcdFault('unknown', 'invalid downgrade target version');
  const etcd = scriptedEndpoint('http://a', {
    versions: async () => newer,
    downgrade: () => Promise.reject(problem),
  });
  await expect(lowerStorage(etcd, first, waiting)).rejects.toBe(problem);
});

test('cancelling is not an error if no downgrade is in progress', async () => {
  const etcd = scriptedEndpoint('http://a', {
    downgrade: () => Promise.reject(new EtcdFault('not-found', 'no inflight downgrade job')),
  });
  await expect(cancelDowngrade(etcd, {})).resolves.toBeUndefined();
});

test('retries the cancellation, because etcd 3.5 cancels without responding', async () => {
  const answers = [new EtcdFault('deadline', 'no answer'), new EtcdFault('not-found', 'none')];
  const downgrade = () => Promise.reject(answers.shift());
  await cancelDowngrade(scriptedEndpoint('http://a', { downgrade }), {});
  expect(answers).toEqual([]);
});
