import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createEtcdEndpoint } from '../../../../src/adapters/etcd/client/create-endpoint.ts';
import {
  type EtcdCluster,
  type EtcdProcess,
  initialClusterOf,
  startEtcdCluster,
  waitUntilEtcdHealthy,
} from '../../../support/etcd-launcher.ts';
import { ObserverNode } from '../../../support/shadow.ts';
import { runE2d } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** Two managers count as agreeing if they take the same action within this time. */
const agreementWindowMs = 5_000;
/** A busy machine can exceed the client's default timeouts. */
const longTimeout = { timeoutMs: 30_000 };

/** Lists the files below a directory, each with the hash of its content. */
function filesIn(directory: string): readonly string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(join(directory, name)).isFile())
    .map((name) => `${name} ${hashOf(join(directory, name))}`)
    .sort();
}

function hashOf(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}

/** Plays another etcd manager, which is also the only client of the cluster. */
class Script {
  readonly #cluster: EtcdCluster;
  #attempts = 0;

  constructor(cluster: EtcdCluster) {
    this.#cluster = cluster;
  }

  async ask<T>(act: (etcd: ReturnType<typeof createEtcdEndpoint>) => Promise<T>): Promise<T> {
    const etcd = createEtcdEndpoint(this.#cluster.member(0).clientUrl, longTimeout);
    return act(etcd).finally(() => etcd.close());
  }

  /** Writes until the condition holds. A missing member is noticed by the writes that it misses. */
  async writesUntil(condition: () => boolean, what: string): Promise<void> {
    await waitUntil(
      async () => {
        this.#attempts += 1;
        await this.ask((etcd) => etcd.put(`/script/${this.#attempts}`, 'a', { timeoutMs: 2_000 }));
        return condition();
      },
      { what, withinMs: 40_000, everyMs: 300 },
    );
  }

  /** Counts the writes in etcd, because one that timed out may have been applied anyway. */
  countWrites(): Promise<number> {
    const range = { from: Buffer.from('/script/'), end: Buffer.from('/script0') };
    return this.ask((etcd) => etcd.countKeys(range));
  }

  /** Replaces a member that lost its disk as many scripts do, by adding it directly as a voter. */
  async replace(member: EtcdProcess, beforeStart: () => Promise<unknown>): Promise<void> {
    await this.ask(async (etcd) => {
      const { members } = await etcd.memberList();
      await etcd.remove(members.find(({ name }) => name === member.name)?.id ?? '', longTimeout);
      await etcd.addMember([member.peerUrl], longTimeout);
    });
    await beforeStart();
    member.start('existing', initialClusterOf(this.#cluster.members));
    await waitUntilEtcdHealthy(member);
  }
}

test('an observing e2d changes nothing, and reports where it would have acted differently', async () => {
  const cluster = await startEtcdCluster(3);
  onTestFinished(() => cluster.stop());
  const script = new Script(cluster);
  const shadows = cluster.members.map((member) => new ObserverNode(member));
  onTestFinished(() => {
    for (const shadow of shadows) shadow.destroy();
  });
  for (const shadow of shadows) shadow.start();
  await Promise.all(shadows.map((shadow) => shadow.seesPeers(2)));
  const [, victim] = cluster.members;
  const [witness, victimShadow] = shadows;
  if (victim === undefined || victimShadow === undefined)
    throw new Error('the cluster is too small');

  const isLate = () => {
    const sinceMs = performance.now();
    return () => performance.now() - sinceMs > agreementWindowMs + 1_000;
  };

  // The member is killed, and the script restarts it late.
  await victim.kill();
  const filesBefore = filesIn(victim.dataDir);
  await script.writesUntil(
    () => /would have started etcd on m1/.test(victimShadow.log),
    'it is missed',
  );
  await script.writesUntil(isLate(), 'the script is late');
  expect(filesIn(victim.dataDir)).toEqual(filesBefore);
  victim.restart();
  await waitUntilEtcdHealthy(victim);
  await victimShadow.isInState(/standing\.voting/);

  // The member loses its disk, and the script replaces it late.
  await victim.kill();
  await victim.wipe();
  await script.writesUntil(
    () => /would have replaced member m1/.test(victimShadow.log),
    'it is empty',
  );
  await script.writesUntil(isLate(), 'the script is late again');
  const before = await script.ask((etcd) => etcd.memberList());
  expect(before.members.map(({ name }) => name).sort()).toEqual(['m0', 'm1', 'm2']);
  // A member that has started might have been a learner between two slow checks.
  const isNew = ({ id }) => before.members.every((old) => old.id !== id);
  await script.replace(victim, () =>
    waitUntil(async () => (await witness.report()).members.some(isNew), {
      what: 'an observing node sees the new member',
      withinMs: 30_000,
    }),
  );
  await victimShadow.isInState(/standing\.voting/);

  const { revision } = await script.ask((etcd) => etcd.status());
  expect(revision).toBe(1 + (await script.countWrites()));
  for (const member of cluster.members) expect(readdirSync(member.dataDir)).toEqual(['member']);
  expect(await Promise.all(shadows.map((shadow) => shadow.stop()))).toEqual([0, 0, 0]);

  const logs = shadows.map(({ stateDir }) => join(stateDir, 'events'));
  const { code, stdout, stderr } = await runE2d('replay', '--disagreements', ...logs);
  expect(stderr).toBe('');
  expect(code).toBe(0);
  const lines = stdout.replaceAll(/\d\d:\d\d:\d\d/g, 'T').split('\n');
  expect(lines.slice(1, -3)).toEqual([
    expect.stringMatching(
      /At T e2d would have started etcd on m1: .* did the same at T, \d+s later/,
    ),
    expect.stringMatching(
      /At T e2d would have replaced member m1, .* did the same at T, \d+s later/,
    ),
    expect.stringMatching(/At T the other manager added member .* directly as a voter/),
  ]);
});
