import { randomInt } from 'node:crypto';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readProjectFile } from '../architecture/project-files.ts';
import { underLoad } from '../support/deadline-under-load.ts';
import { CheckedWriter } from '../support/pods/checked-writer.ts';
import { buildImage } from '../support/pods/images.ts';
import { hubAddress } from '../support/pods/layout.ts';
import { Namespace } from '../support/pods/namespace.ts';
import { ReaderShell } from '../support/pods/reader-shell.ts';
import { healthyMembers, statusIn } from '../support/pods/status.ts';
import { docsShellBlocks } from '../support/printed-blocks.ts';
import { type S3Server, startS3Server } from '../support/s3-server/s3-server.ts';

const pods = ['e2d-0', 'e2d-1', 'e2d-2'];
const steps = 'docs/helm/turn-on-tls.md: Turn on backups, TLS and passwords';
const upgrade = 'helm upgrade e2d docs/deploy/helm/e2d --reuse-values';
/** The story has its own bucket, so that it can revoke the key. */
const bucketKeys = [{ accessKeyId: 'first', secretAccessKey: 'first-secret' }];
/** The writer reads this for each connection, so it changes when the page tells clients to. */
const access: {
  tls?: { ca: string; certificate: string; key: string };
  login?: { name: string; password: string };
} = {};
const followed: string[] = [];
let namespace: Namespace;
let shell: ReaderShell;
let bucket: S3Server;
let writer: CheckedWriter;

const firstLine = (file: string) => readFileSync(shell.path(file), 'utf8').split('\n')[0] ?? '';
/** On a busy machine, etcd may not answer in time whether authentication is on. */
const inEffect = () =>
  namespace.waitUntil('status knows what is in effect', async () => {
    const status = await namespace.exec('e2d-0', 'e2d', 'status', '--verbose');
    return !status.includes('Authentication: unknown') && status;
  });
const uids = async () =>
  (await namespace.pods('app.kubernetes.io/component=member')).map(({ uid }) => uid);

function writeBucketEnv(): void {
  const lines = bucketKeys.flatMap(({ accessKeyId, secretAccessKey }) => [
    `AWS_ACCESS_KEY_ID=${accessKeyId}`,
    `AWS_SECRET_ACCESS_KEY=${secretAccessKey}`,
  ]);
  const place = ['AWS_REGION=us-east-1', `E2D_S3_ENDPOINT=${bucket.url}`];
  writeFileSync(shell.path('bucket.env'), [...lines, ...place, ''].join('\n'));
}

async function expectRefusal(flags: string, reason: string): Promise<void> {
  const generation = () => namespace.kubectl('get', 'sts/e2d', '-o=jsonpath={..generation}');
  const before = await generation();
  expect((await shell.type(`${upgrade} ${flags}`)).code).toBe(1);
  expect(await namespace.logs('job/e2d-upgrade')).toContain(reason);
  expect(await generation()).toBe(before);
}

/** Only the pods from this ordinal up get a new template. */
function holdRolloutAt(partition: number): Promise<string> {
  const patch = { spec: { updateStrategy: { rollingUpdate: { partition } } } };
  return namespace.kubectl('patch', 'sts/e2d', '--patch', JSON.stringify(patch));
}

/** A changed pod gets its changed Secrets at once, instead of within a minute or two. */
function refreshSecrets(): Promise<string> {
  return namespace.kubectl('annotate', 'pod', ...pods, '--overwrite', `seen=${Date.now()}`);
}

async function expectBackedUp(): Promise<void> {
  const revision = writer.lastRevision;
  await namespace.waitUntil(`revision ${revision} is backed up`, async () => {
    const writer = (await statusIn(namespace, 'e2d-0')).snapshots?.writer;
    const { snapshots } = await statusIn(namespace, writer ?? 'e2d-0');
    return (snapshots?.health?.restorableRevision ?? 0) >= revision;
  });
}

async function expectNoOutage(): Promise<void> {
  await writer.hasWritten(5);
  await writer.assertNothingLost();
  // Without quorum, writes would stop for at least the restart of a pod.
  expect(writer.longestGapMs).toBeLessThan(underLoad(8000));
}

async function expectAllInEffect(): Promise<void> {
  const status = await shell.follow('docs/helm.md: Check what is in effect');
  const [, promised = ''] = /```text\n([^`]+)\n```/.exec(readProjectFile('docs/helm.md')) ?? [];
  const [, ...others] = promised.split('\n');
  // The page names the three forms of a healthy backup.
  expect(status).toMatch(/^Backup: ((was )?up to date|\w+ behind \(restorable up to)/m);
  expect(status).toContain(`\n${others.join('\n')}\n`);
}

function useCertificates(): void {
  const [ca = '', certificate = '', key = ''] = ['ca.crt', 'app.crt', 'app.key'].map((file) =>
    shell.path(file),
  );
  access.tls = { ca, certificate, key };
}

async function startWriter(): Promise<void> {
  writer = new CheckedWriter([`e2d.${namespace.name}.svc.cluster.local:2379`], access);
  await writer.hasWritten(5);
}

/** Gives the tests of a `describe` their own namespace, bucket and directory. */
function asNewReader(): void {
  beforeAll(async () => {
    const port = randomInt(20_000, 30_000);
    const options = { host: hubAddress, port, buckets: ['backups'], credentials: bucketKeys };
    bucket = await startS3Server(options);
    namespace = await Namespace.create('page', { podSecurity: 'restricted' });
    const [, VERSION = ''] = (await buildImage()).split(':');
    const placeholders = { REGISTRY: 'localhost', VERSION, BUCKET: 'backups', PREFIX: '/written/' };
    shell = new ReaderShell(namespace, placeholders);
    writeBucketEnv();
  });

  afterAll(async () => {
    followed.push(...(shell?.history ?? []));
    await writer?.stop();
    await namespace?.delete();
    await bucket?.close();
    delete access.tls;
    delete access.login;
  });
}

describe('a reader who installs the chart for production', () => {
  asNewReader();

  test('gets a secured cluster that an application can write to', async () => {
    await shell.follow('docs/helm.md: Create the keys');
    await shell.follow('docs/helm.md: Install');
    useCertificates();
    access.login = { name: 'app', password: firstLine('app.password') };
    await startWriter();
    await expectBackedUp();
    await inEffect();
    await expectAllInEffect();
    const values = await shell.type(`command helm get values e2d -n ${namespace.name} -o json`);
    expect(JSON.parse(values.stdout)).toMatchObject({
      clusterExists: true,
      networkPolicy: { enabled: true },
    });
    const page = [...docsShellBlocks().keys()].filter((at) => at.startsWith('docs/helm.md: '));
    expect(shell.history).toEqual(page.slice(0, shell.history.length));
  });

  test('keeps the keys and passwords if the blocks are pasted again', async () => {
    const files = ['gossip.key', 'backup.key', 'password', 'ca.key', 'app.password', 'secure.yaml'];
    appendFileSync(shell.path('secure.yaml'), '# edited\n');
    const read = () => files.map((file) => readFileSync(shell.path(file), 'hex'));
    const before = read();
    await shell.paste('docs/helm.md: Create the keys');
    await shell.paste('docs/helm.md: Install');
    expect(read()).toEqual(before);
    await expectNoOutage();
  });
});

// Each test continues where the one before it ended.
describe('a reader who tries the chart, and secures it later', () => {
  asNewReader();

  test('installs the chart, and creates the keys', async () => {
    expect(await shell.follow('docs/helm.md: Try it without a bucket')).toMatch(/^TLS: +OFF/m);
    await startWriter();
    await shell.follow('docs/helm.md: Create the keys');
    expect(await inEffect()).toMatch(/^TLS: OFF\nAuthentication: OFF.*\nGossip encryption: OFF$/m);
  });

  test('turns on TLS step by step, and cannot skip or overtake a step', async () => {
    await expectRefusal('--values secure.yaml', 'tls.migration=prepare');
    expect(await shell.follow(steps)).toMatch(/^TLS: +INCOMPLETE/m);
    expect(await inEffect()).toMatch(/^TLS: INCOMPLETE \(step prepare\).*\nAuthentication: OFF/m);
    await expectNoOutage();

    await holdRolloutAt(2);
    const partly = await shell.type(`${upgrade} --set tls.migration=switch --wait`);
    expect(partly.code, partly.stderr).toBe(0);
    await expectRefusal('--set tls.migration=""', 'tls.migration=switch');
    await holdRolloutAt(0);
    await namespace.kubectl('rollout', 'status', 'sts/e2d', '--timeout=10m');
    await shell.follow(`${steps}, 2`);
    await expectNoOutage();

    useCertificates();
    await writer.assertNothingLost();
    await shell.follow(`${steps}, 3`);
    await expectNoOutage();
  });

  test('requires passwords, and sees that everything is in effect', async () => {
    await shell.follow(`${steps}, 4`);
    expect(await inEffect()).toMatch(/^Authentication: OFF/m);
    await shell.follow(`${steps}, 5`);
    access.login = { name: 'app', password: firstLine('app.password') };
    await expectNoOutage();
    await expectBackedUp();
    await expectAllInEffect();
  });

  test('changes passwords and the certificate without a restart', async () => {
    const before = await uids();
    const old = firstLine('password');
    await shell.follow("docs/helm/security.md: Renew the members' certificate");
    const refreshing = setInterval(() => void refreshSecrets().catch(() => undefined), 5000);
    await shell
      .follow("docs/helm/security.md: Change e2d's password")
      .finally(() => clearInterval(refreshing));
    await shell.follow("docs/helm/security.md: Change e2d's password, 2");
    await shell.follow('docs/helm/security.md: Change the root password');
    const canLogIn = async (user: string, password: string) => {
      const login = [`ETCDCTL_USER=${user}`, `ETCDCTL_PASSWORD=${password}`];
      return (await namespace.tryExec('e2d-1', 'env', ...login, 'etcdctl', 'get', 'a')).code === 0;
    };
    expect(await canLogIn('e2d', old)).toBe(false);
    expect(await canLogIn('e2d', firstLine('password'))).toBe(true);
    expect(await canLogIn('root', firstLine('root.password'))).toBe(true);
    expect(await namespace.exec('e2d-1', 'cat', '/secrets/tls/tls.crt')).toBe(
      readFileSync(shell.path('e2d.crt'), 'utf8'),
    );
    await expectNoOutage();
    expect(await uids()).toEqual(before);
  });

  test('replaces credentials of the bucket that were revoked', async () => {
    bucketKeys[0] = { accessKeyId: 'second', secretAccessKey: 'second-secret' };
    await namespace.waitUntil('the bucket refuses e2d', async () =>
      bucket.requests.slice(-5).some(({ status }) => status === 403),
    );
    writeBucketEnv();
    await shell.follow("docs/helm/security.md: Change the bucket's credentials");
    await shell.follow('docs/helm/security.md: Restart the pods');
    await expectNoOutage();
    await expectBackedUp();
  });

  test('resizes the secured release', async () => {
    await shell.follow('docs/helm/upgrade.md: Resize and upgrade a Helm release');
    await healthyMembers(namespace, { pod: async () => 'e2d-0', count: 5 });
    await expectNoOutage();
  });
});

test('the readers have run every block of the three pages', () => {
  const pages = /^docs\/helm(\/security|\/turn-on-tls)?\.md: /;
  const blocks = [...docsShellBlocks().keys()].filter((location) => pages.test(location));
  expect(blocks.filter((location) => !followed.includes(location))).toEqual([]);
});
