import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { expect, onTestFinished, test } from 'vitest';
import { ChartRelease, imageValues } from '../support/pods/chart-release.ts';

function clientOf({ host }: ChartRelease): Etcd3 {
  const client = new Etcd3({ hosts: `${host}:2379` });
  onTestFinished(() => client.close());
  return client;
}

test('restoreFrom moves a cluster through a snapshot file, as from another chart', async () => {
  const [old, moved] = [await ChartRelease.create(), await ChartRelease.create()];
  for (const { namespace } of [old, moved]) onTestFinished(() => namespace.delete());
  const [inPod, local] = ['/tmp/snapshot.db', join(old.namespace.directory, 'snapshot.db')];
  await old.apply({ ...(await imageValues()), replicaCount: 1 });
  await moved.apply({ ...(await imageValues()), restoreFrom: { url: inPod } });
  await old.isHealthy(1);
  await clientOf(old).put('/who').value('old');
  await old.namespace.exec('e2d-0', 'e2d', 'snapshot', 'save', '--output', inPod);
  await old.namespace.kubectl('cp', `e2d-0:${inPod}`, local);

  for (const pod of ['e2d-0', 'e2d-1', 'e2d-2']) {
    const waitsForFile = async () => (await moved.status(pod)).waitingFor?.sentence.includes(inPod);
    await moved.namespace.waitUntil(`${pod} waits for the file`, waitsForFile);
  }
  for (const { name } of await moved.pods()) {
    await moved.namespace.kubectl('cp', local, `${name}:${inPod}`);
  }
  await moved.isHealthy();
  expect(await clientOf(moved).get('/who').string()).toBe('old');
});
