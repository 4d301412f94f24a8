import { readdirSync, rmSync } from 'node:fs';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
} from 'vitest';
import { ChartRelease, imageValues } from '../support/pods/chart-release.ts';
import { CheckedWriter } from '../support/pods/checked-writer.ts';
import { run } from '../support/pods/commands.ts';
import { staysTrue } from '../support/wait-until.ts';

/** The stories share one release with only the image set. Each leaves three healthy members. */
describe('the Helm chart', () => {
  let release: ChartRelease;
  let writer: CheckedWriter;
  let clusterId: string | null;
  const uids = async () => (await release.pods()).map(({ uid }) => uid);

  beforeAll(async () => {
    release = await ChartRelease.create();
    await release.apply(await imageValues());
    await release.isHealthy();
    clusterId = (await release.status()).cluster.id;
    writer = new CheckedWriter([`${release.host}:2379`]);
  });

  beforeEach(() => writer.hasWritten(5));

  afterEach(async () => {
    await writer.hasWritten(5);
    await writer.assertNothingLost();
    expect((await release.status()).cluster.id).toBe(clusterId);
  });

  afterAll(async () => {
    await writer?.stop();
    await release.namespace.delete();
  });

  test('S12: replaces a member whose volume was deleted', async () => {
    const idOf = async () => (await release.isHealthy()).find(({ name }) => name === 'e2d-1')?.id;
    const before = await idOf();
    await release.loseVolumes('e2d-1');
    await expect.poll(idOf).not.toBe(before);
  });

  test('changes an etcd flag with a rolling update', async () => {
    const before = await uids();
    // S16: the member counts as healthy while its etcd serves.
    const { pid } = (await release.status()).node;
    await release.namespace.exec('e2d-0', 'bash', '-c', `kill -STOP ${pid}`);
    await release.apply({ etcdFlags: { 'max-txn-ops': 256 } });
    await release.namespace.tryExec('e2d-0', 'bash', '-c', `kill -CONT ${pid}`);
    await release.isHealthy();
    expect((await uids()).filter((uid) => before.includes(uid))).toEqual([]);
    const commandLines = await release.namespace.exec(
      'e2d-0',
      'sh',
      '-c',
      'cat /proc/*/cmdline; :',
    );
    expect(commandLines).toContain('--max-txn-ops=256');
  });

  test('S25: resizes to 1, 3, 5 and 3 members, also onto retained volumes', async () => {
    const [first] = await uids();
    for (const replicaCount of [1, 3, 5, 3]) {
      const { leader, members } = await release.status();
      const last = `e2d-${members.length - 1}`;
      if (replicaCount < members.length && leader !== last) {
        await release.namespace.exec('e2d-0', 'e2d', 'switchover', '--to', last);
      }
      await release.apply({ replicaCount });
      const names = (await release.isHealthy(replicaCount)).map(({ name }) => name);
      expect(names.toSorted()).toEqual(Array.from(names, (_, ordinal) => `e2d-${ordinal}`));
      await writer.hasWritten(5);
    }
    expect((await uids())[0]).toBe(first);
  });

  test('fails an upgrade that would lose quorum', async () => {
    const { namespace } = release;
    const before = await uids();
    await namespace.exec('e2d-0', 'e2d-container', 'stop');
    for (const [changes, reason] of [
      [{ replicaCount: 1 }, 'Cannot resize from 3 to 1'],
      [{ auth: { enabled: true, existingSecret: 'missing' } }, 'Restarting e2d-2 now is not safe'],
    ] as const) {
      expect((await release.tryApply(changes)).code).toBe(1);
      expect(await namespace.logs('job/e2d-upgrade')).toContain(reason);
    }
    // This upgrade restarts nothing, so it may continue.
    await release.apply();
    await namespace.exec('e2d-0', 'e2d-container', 'start');
    await release.isHealthy();
    expect(await uids()).toEqual(before);
  });

  test('also checks the retry of an upgrade that Kubernetes rejected', async () => {
    const { namespace } = release;
    const restart = { etcdFlags: { 'max-txn-ops': 300 } };
    const rejected = await release.tryApply({ ...restart, persistence: { size: '77Gi' } });
    expect(rejected.stderr).toContain('StatefulSet');
    await namespace.exec('e2d-0', 'e2d-container', 'stop');
    expect((await release.tryApply(restart)).code).toBe(1);
    expect(await namespace.logs('job/e2d-upgrade')).toContain('Restarting e2d-2 now is not safe');
    await namespace.exec('e2d-0', 'e2d-container', 'start');
    await release.isHealthy();
    await release.apply();
  });

  test('names the user to go back to after runAsUser was changed', async () => {
    const { namespace } = release;
    await release.apply({ podSecurityContext: { runAsUser: 1001 } });
    const user = await namespace.waitUntil(
      'the log names the earlier user',
      async () => /podSecurityContext\.runAsUser=(\d+)/.exec(await namespace.logs('e2d-2'))?.[1],
    );
    await release.apply({ podSecurityContext: { runAsUser: Number(user) } });
    await release.isHealthy();
  });

  test('recovers after a careless kubectl scale', async () => {
    const { namespace } = release;
    await namespace.kubectl('scale', 'statefulset/e2d', '--replicas=1');
    await namespace.waitUntil('one pod is left', async () => (await uids()).length === 1);
    await namespace.kubectl('scale', 'statefulset/e2d', '--replicas=4');
    await namespace.waitUntil('the extra pod waits', async () =>
      (await namespace.logs('e2d-3')).includes('/config/e2d-3.yaml'),
    );
    await namespace.kubectl('scale', 'statefulset/e2d', '--replicas=3');
    await release.isHealthy();
    await release.apply();
  });

  test('S9: restarts when all pods get new addresses at once', async () => {
    const ids = async () => (await release.isHealthy()).map(({ id }) => id).toSorted();
    const [members, before] = [await ids(), (await release.pods()).map(({ ip }) => ip)];
    await release.killPods('e2d-0', 'e2d-1', 'e2d-2');
    expect(await ids()).toEqual(members);
    expect((await release.pods()).filter(({ ip }) => before.includes(ip))).toEqual([]);
  });
});

test('S33: retained volumes do not serve next to a new cluster, or in another namespace', async () => {
  const release = await ChartRelease.create();
  const { namespace } = release;
  onTestFinished(() => namespace.delete());
  await release.apply(await imageValues());
  await release.isHealthy();
  await namespace.helm('uninstall', 'e2d');
  await namespace.kubectl('delete', 'pvc', 'data-e2d-0');
  await release.apply({ replicaCount: 1 });
  await release.isHealthy(1);
  const { id } = (await release.status()).cluster;

  await release.apply({ replicaCount: 3 });
  const old = ['e2d-1', 'e2d-2'];
  for (const pod of ['e2d-0', ...old]) {
    const asks = async () => (await release.status(pod)).waitingFor?.rule === 'S33';
    await namespace.waitUntil(`${pod} asks for an operator`, asks);
  }
  const ready = (await release.pods()).filter(({ isReady }) => isReady);
  expect(ready.map(({ name }) => name)).toEqual(['e2d-0']);

  const [keep] = (await release.status()).waitingFor?.remedies ?? [];
  const steps = [...(keep?.text ?? '').matchAll(/exec -it (\S+) -- (\S+) (\w+)/g)];
  expect(steps.map(([, pod]) => pod)).toEqual([...old, ...old, ...old]);
  for (const [, pod = '', program = '', verb = ''] of steps) {
    await (program === 'e2d' ? release.confirm(pod, verb) : namespace.exec(pod, program, verb));
  }
  await release.isHealthy();
  expect((await release.status('e2d-2')).cluster.id).toBe(id);
  await recoversInAnotherNamespace(release);
});

async function recoversInAnotherNamespace(original: ChartRelease): Promise<void> {
  const copy = await ChartRelease.create();
  const { namespace } = copy;
  onTestFinished(() => namespace.delete());
  await original.namespace.exec('e2d-0', 'etcdctl', 'put', '/moved', 'yes');
  await original.uninstall();
  // This installation only creates the volumes.
  await copy.apply(await imageValues());
  await copy.isHealthy();
  await copy.uninstall();
  for (const claim of ['data-e2d-0', 'data-e2d-1', 'data-e2d-2']) {
    const target = await namespace.volumePath(claim);
    for (const name of readdirSync(target)) rmSync(`${target}/${name}`, { recursive: true });
    await run(['cp', '--archive', `${await original.namespace.volumePath(claim)}/.`, target]);
  }

  await copy.apply();
  await namespace.waitUntil('status names the command that works', async () => {
    const { stdout } = await namespace.tryExec('e2d-0', 'e2d', 'status');
    return stdout.includes('old address') && stdout.includes('e2d-0 -- e2d recover');
  });
  // A pod that only waits for quorum is ready after about 15 seconds.
  await staysTrue(
    async () => expect((await copy.pods()).filter(({ isReady }) => isReady)).toEqual([]),
    { forMs: 30_000 },
  );
  await copy.confirm('e2d-0', 'recover');
  await copy.isHealthy();
  expect(await namespace.exec('e2d-2', 'etcdctl', 'get', '/moved')).toBe('/moved\nyes\n');
}
