import { expect, onTestFinished, test, vi } from 'vitest';
import { TestCluster } from '../../../support/cluster.ts';
import { ContinuousWriter } from '../../../support/continuous-writer.ts';
import { cacheDir, etcd34, etcd35 } from '../../../support/etcd-versions.ts';
import { KillSwitch } from '../../../support/kill-switch.ts';
import { LoopbackBlock } from '../../../support/loopback.ts';
import {
  expectNoOverlappingWrites,
  identityOf,
  requestRestoreWhenReady,
  waitForNewLineage,
} from '../../../support/recovery.ts';
import { fileTestStore } from '../../../support/shelf.ts';
import { runE2d } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { ignoreLostConnection, waitForOutcome, waitUntilKilled } from './kills.ts';

const [from, to] = [etcd35, etcd34];

async function runningCluster(killSwitch?: KillSwitch) {
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  onTestFinished(() => void vi.unstubAllEnvs());
  // Clients write all the time, and no test here needs a new snapshot every second.
  const { shelf, remove } = fileTestStore(['--snapshot-interval', '10s']);
  onTestFinished(remove);
  const flags = ['--etcd-cache-dir', cacheDir, '--etcd-version', from, ...shelf.flags];
  const block = new LoopbackBlock();
  const places = [0, 1, 2].map((at) => ({
    host: block.next(),
    ...(at === 0 && killSwitch !== undefined ? { commandPrefix: killSwitch.commandPrefix } : {}),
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
  const args = ['cluster', 'set', '--etcd-version', to, '--data-dir', cluster.node(1).dataDir];
  const withoutLineage = await runE2d(...args, '--yes');
  expect(withoutLineage.stderr).toContain(`--yes --lineage ${lineage}`);
  const result = await runE2d(...args, '--yes', '--lineage', lineage);
  expect(result, `${result.stdout}${result.stderr}`).toMatchObject({ code: 0 });
  await waitForNewLineage(cluster, lineage);
  await cluster.isHealthy();
  await Promise.all(writers.map((writer) => writer.hasWritten(100)));
  await Promise.all(writers.map((writer) => writer.stop()));
  expectNoOverlappingWrites(writers);
  for (const node of cluster.nodes) {
    expect(await node.gateway.status()).toMatchObject({ version: to });
    for (const writer of writers) {
      await writer.assertAllAcknowledged(node.gateway, { isCopied: true });
    }
  }
});

/** The points at which the coordinating e2d is killed, in order. */
const killSteps = [
  ['before clients are shut out', /"id":"secureBeforeRestore","src"/],
  ['while clients are shut out', /renamed .* to .*restoring\/last$/],
  ['once the copy is in the store', /"xstate.done.actor.chooseSnapshot"/],
  ['having proposed', /pinRestore","output":{[^{]*"plan":{"stage":"acknowledged"/],
  ['with all nodes ready', /commit\W+step of restore plan/],
  ['having committed', /pinRestore","output":{[^{]*"plan":{"stage":"committed"/],
  ['having moved its data aside', /renamed .* to .*\.restored$/],
] as const;

async function killableCluster() {
  const killSwitch = new KillSwitch();
  onTestFinished(() => killSwitch.remove());
  const { cluster, lineage } = await runningCluster(killSwitch);
  const writer = cluster.writer();
  await writer.hasWritten(100);
  return { cluster, lineage, killSwitch, writer };
}

type KillableCluster = Awaited<ReturnType<typeof killableCluster>>;

/** Requests the copy and kills its coordinator at a step. Returns whether the keys were copied. */
async function copyWithKill(
  { cluster, lineage, killSwitch, writer }: KillableCluster,
  [name, step]: (typeof killSteps)[number],
): Promise<boolean> {
  const request = { kind: 'goBack', snapshotId: null, lineage, etcdVersion: to } as const;
  const node = cluster.node(0);
  const seesBothPeers = async () => {
    const { peers } = await node.report();
    return peers.filter(({ status }) => status === 'running').length === 2;
  };
  await waitUntil(seesBothPeers, {
    what: `${node.name} sees both peers running`,
    withinMs: 20_000,
  });
  killSwitch.arm(step);
  await requestRestoreWhenReady(node, request).catch(ignoreLostConnection);
  await waitUntilKilled(node, killSwitch);
  // Before the commit, the other nodes must not need the killed one to come back.
  const isCommitted = /committed|aside/.test(name);
  if (isCommitted) node.start();
  await writer.hasWritten(20, 90_000).catch(async (error) => {
    throw new Error(`killed ${name}: ${error}\n${await cluster.explain()}`);
  });
  if (!isCommitted) node.start();
  const isCopied = (await waitForOutcome(cluster, { lineage })) === 'gone back';
  // The other nodes may have seen the commit, and then complete the copy.
  if (name !== 'having committed') expect(isCopied, name).toBe(isCommitted);
  await cluster.isHealthy();
  const versions = await Promise.all(cluster.nodes.map(({ gateway }) => gateway.status()));
  const version = isCopied ? to : from;
  expect(versions.map((one) => one.version)).toEqual([version, version, version]);
  for (const { gateway } of cluster.nodes) {
    await writer.assertAllAcknowledged(gateway, { isCopied });
  }
  return isCopied;
}

test('S2: clients keep writing and nothing is lost wherever the coordinating e2d is killed', async () => {
  let fixture: KillableCluster | null = null;
  for (const step of killSteps) {
    fixture ??= await killableCluster();
    if (await copyWithKill(fixture, step)) {
      // After a completed copy the request cannot be repeated, so a later step needs a new cluster.
      await fixture.cluster.destroy();
      fixture = null;
    }
  }
});
