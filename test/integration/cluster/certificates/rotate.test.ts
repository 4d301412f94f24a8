import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readCertificates } from '../../../../src/adapters/x509/read-certificates.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { registerTlsEndpoint } from '../../../support/client-access.ts';
import { stableLeader, TestCluster } from '../../../support/cluster.ts';
import { watchForDisruption } from '../../../support/disruption.ts';
import { EtcdGateway } from '../../../support/etcd-gateway.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const main = resolve(import.meta.dirname, '../../../../dist/src/cli/main.js');
const validity = { to: new Date(Date.now() + 90 * 86_400_000) };

async function prepareRotation() {
  const next = new CertificateAuthority('next-ca', validity);
  const tls = { ownFiles: true, alsoTrusted: next.certificate };
  const cluster = new TestCluster({ size: 3, tls, flags: [stableLeader] });
  onTestFinished(() => cluster.destroy());
  const files = cluster.tls;
  if (files === null) throw new Error('the cluster has no certificates');
  const newCa = files.file('next-ca.crt', next.certificate);
  const newKey = files.file('next-ca.key', next.key);
  /** Starts the command on a node as an operator would. It has no deadline. */
  const rotate = (...extraArgs: readonly string[]) => {
    const { host } = cluster.node(0);
    const flags = ['--host', host, '-n', '3', ...files.flagsFor(host)];
    const newCaFlags = ['--new-ca-cert', newCa, '--new-ca-key', newKey];
    const args = [main, 'pki', 'rotate', ...flags, ...newCaFlags, ...extraArgs];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    return captureOutput(child);
  };
  /**
   * Gives clients certificates from the new CA. The tests' client for etcd's JSON gateway is one of
   * them.
   */
  const renewClients = () => {
    const pair = next.issue('etcd client', [], { ...validity, usages: ['client'] });
    const { certificate, key } = files.pairFiles('client', pair);
    for (const { endpoint } of cluster.nodes) {
      registerTlsEndpoint(endpoint, { ca: files.caFile, certificate, key });
    }
  };
  const certificatesIn = (name: string) =>
    cluster.nodes.map(({ host }) =>
      readCertificates(readFileSync(join(cluster.directory, 'tls', `${host}-${name}.crt`))),
    );
  return { cluster, rotate, renewClients, certificatesIn };
}

/** Collects the output of a running command. */
function captureOutput(child: ChildProcess) {
  const said = { text: '' };
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => {
      said.text += String(chunk);
    });
  }
  const ended = new Promise<number | null>((done) => child.once('close', done));
  return { child, said, ended };
}

test('a cluster rotates its CA under writes, although the command is killed midway', async () => {
  const { cluster, rotate, renewClients, certificatesIn } = await prepareRotation();
  const before = await cluster.startHealthy();
  const pids = cluster.nodes.map(({ etcdPid }) => etcdPid);
  const writer = cluster.writer();
  const expectNoDisruption = await watchForDisruption(cluster, writer);

  let first = rotate();
  await waitUntil(
    async () => {
      // The command fails until every node has reported its state, which takes up to ten seconds.
      if (first.child.exitCode === 1) first = rotate();
      return cluster.nodes.some(({ etcdPid }, at) => etcdPid !== pids[at]);
    },
    { what: 'an etcd was restarted', withinMs: 60_000, explain: () => first.said.text },
  );
  first.child.kill('SIGKILL');
  await first.ended;

  const second = rotate();
  expect({ exit: await second.ended, said: second.said.text }).toEqual({
    exit: 0,
    said: expect.stringContaining('run this command again with --drop-old'),
  });
  expect(second.said.text).not.toContain('CA rotation started');
  for (const role of ['server', 'peer', 'client']) {
    for (const [leaf] of certificatesIn(role)) expect(leaf?.issuer).toBe('CN=next-ca');
  }
  await expectNoDisruption({ leaderChanges: 1 });
  await writer.stop();
  await writer.assertAllAcknowledged(cluster.node(1).gateway);
  renewClients();
  const newWriter = cluster.writer();
  await newWriter.hasWritten(20);
  const expectNoLaterDisruption = await watchForDisruption(cluster, newWriter);

  const third = rotate('--drop-old');
  expect({ exit: await third.ended, said: third.said.text }).toEqual({
    exit: 0,
    said: expect.stringContaining('done, only the new CA is trusted'),
  });
  await expectNoLaterDisruption({ leaderChanges: 1 });
  for (const cas of certificatesIn('ca')) {
    expect(cas.map(({ subject }) => subject)).toEqual(['CN=next-ca']);
  }
  await newWriter.stop();
  for (const { endpoint } of cluster.nodes) {
    const gateway = new EtcdGateway(endpoint);
    onTestFinished(() => gateway.close());
    await newWriter.assertAllAcknowledged(gateway);
    const { members } = await gateway.members({ linearizable: true });
    expect(members.map(({ id }) => id).sort()).toEqual(before.members.map(({ id }) => id).sort());
  }
});
