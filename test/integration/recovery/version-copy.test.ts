import { expect, onTestFinished, test, vi } from 'vitest';
import { TestCluster } from '../../support/cluster.ts';
import { ContinuousWriter } from '../../support/continuous-writer.ts';
import { cacheDir } from '../../support/etcd-versions.ts';
import { KillSwitch } from '../../support/kill-switch.ts';
import { LoopbackBlock } from '../../support/loopback.ts';
import {
  expectOneAtATime,
  hasLeft,
  identityOf,
  requestRestoreWhenReady,
} from '../../support/recovery.ts';
import { fileTestStore } from '../../support/shelf.ts';
import { runE2d } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { isKilled, settles, unlessHungUp } from './kills.ts';

const [from, to] = ['3.5.30', '3.4.23'];

async function runningCluster(killed?: KillSwitch) {
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  onTestFinished(() => void vi.unstubAllEnvs());
  // Clients write all the time, and no test here needs a new snapshot every second.
  const { shelf, remove } = fileTestStore(['--snapshot-interval', '10s']);
  onTestFinished(remove);
  const flags = ['--etcd-cache-dir', cacheDir, '--etcd-version', from, ...shelf.flags];
  const block = new LoopbackBlock();
  const places = [0, 1, 2].map((at) => ({
    host: block.next(),
    ...(at === 0 && killed !== undefined ? { commandPrefix: killed.commandPrefix } : {}),
  }));
  const cluster = new TestCluster({ size: 3, flags, places });
  onTestFinished(() => cluster.destroy());
  await cluster.startHealthy();
  await Promise.all(cluster.nodes.map((node) => node.isSettled()));
  const { lineage } = await identityOf(cluster.node(0));
  return { cluster, shelf, lineage: lineage ?? '' };
}

test('S2: a downgrade that must copy the keys keeps every acknowledged write', {
  timeout: 240_000,
}, async () => {
  const { cluster, lineage } = await runningCluster();
  const writers = cluster.nodes.map(
    ({ endpoint }, at) => new ContinuousWriter([endpoint], 10, `/written/${at}/`),
  );
  onTestFinished(async () => void (await Promise.all(writers.map((writer) => writer.stop()))));
  await Promise.all(writers.map((writer) => writer.hasWritten(100)));
  const words = ['cluster', 'set', '--etcd-version', to, '--data-dir', cluster.node(1).dataDir];
  const unsaid = await runE2d(...words, '--yes');
  expect(unsaid.stderr).toContain(`--yes --lineage ${lineage}`);
  const set = await runE2d(...words, '--yes', '--lineage', lineage);
  expect(set, `${set.stdout}${set.stderr}`).toMatchObject({ code: 0 });
  await hasLeft(cluster, lineage);
  await cluster.isHealthy();
  await Promise.all(writers.map((writer) => writer.hasWritten(100)));
  await Promise.all(writers.map((writer) => writer.stop()));
  expectOneAtATime(writers);
  for (const node of cluster.nodes) {
    expect(await node.gateway.status()).toMatchObject({ version: to });
    for (const writer of writers) {
      await writer.assertAllAcknowledged(node.gateway, { isCopied: true });
    }
  }
});

/** The points at which the coordinating e2d is killed, in order. */
const moments = [
  ['before clients are shut out', /"id":"secureBeforeRestore","src"/],
  ['while clients are shut out', /renamed .* to .*restoring\/last$/],
  ['once the copy is in the store', /"xstate.done.actor.chooseSnapshot"/],
  ['having proposed', /pinRestore","output":{[^{]*"plan":{"stage":"acknowledged"/],
  ['with all nodes ready', /commit\W+step of restore plan/],
  ['having committed', /pinRestore","output":{[^{]*"plan":{"stage":"committed"/],
  ['having moved its data aside', /renamed .* to .*\.restored$/],
] as const;

/**
 * After a completed copy the request cannot be repeated, so the last kill point needs another
 * cluster.
 */
test.for([moments.slice(0, -1), moments.slice(-1)])(
  'S2: clients keep writing and nothing is lost wherever the coordinating e2d is killed (%#)',
  async (toTry) => {
    const killed = new KillSwitch();
    onTestFinished(() => killed.remove());
    const { cluster, lineage } = await runningCluster(killed);
    const writer = cluster.writer();
    await writer.hasWritten(100);
    const order = { kind: 'goBack', snapshotId: null, lineage, etcdVersion: to } as const;
    const node = cluster.node(0);
    const meetsOthers = async () => {
      const { peers } = await node.report();
      return peers.filter(({ status }) => status === 'running').length === 2;
    };
    for (const [name, moment] of toTry) {
      await waitUntil(meetsOthers, {
        what: `${node.name} sees both peers running`,
        withinMs: 20_000,
      });
      killed.arm(moment);
      await requestRestoreWhenReady(node, order).catch(unlessHungUp);
      await isKilled(node, killed);
      // Before the commit, the other nodes must not need the killed one to come back.
      const isCommitted = /committed|aside/.test(name);
      if (isCommitted) node.start();
      await writer.hasWritten(20, 90_000).catch(async (problem) => {
        throw new Error(`killed ${name}: ${problem}\n${await cluster.explain()}`);
      });
      if (!isCommitted) node.start();
      const isCopied = (await settles(cluster, { lineage })) === 'gone back';
      // The other nodes may have seen the commit, and then complete the copy.
      if (name !== 'having committed') expect(isCopied, name).toBe(isCommitted);
      await cluster.isHealthy();
      const versions = await Promise.all(cluster.nodes.map(({ gateway }) => gateway.status()));
      const version = isCopied ? to : from;
      expect(versions.map((one) => one.version)).toEqual([version, version, version]);
      for (const { gateway } of cluster.nodes) {
        await writer.assertAllAcknowledged(gateway, { isCopied });
      }
    }
  },
);
