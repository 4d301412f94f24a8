import { existsSync } from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../support/cluster.ts';
import { isolatedEnvironment } from '../support/isolation.ts';
import { runE2d } from '../support/test-node.ts';

async function mockRequests() {
  const response = await fetch(`${process.env['TEST_CLOUD_MOCK']}/requests`);
  return ((await response.json()) as string[]).join('\n');
}

test("the developer's cloud accounts and e2d settings do not reach the tests", () => {
  const secrets = [
    'AWS_ACCESS_KEY_ID',
    'AWS_PROFILE',
    'AWS_ENDPOINT_URL_S3',
    'AWS_CONTAINER_CREDENTIALS_FULL_URI',
    'AZURE_STORAGE_CONNECTION_STRING',
    'IDENTITY_ENDPOINT',
    'GOOGLE_APPLICATION_CREDENTIALS',
    'GCE_METADATA_IP',
    'HCLOUD_TOKEN',
    'KUBECONFIG',
    'KUBERNETES_SERVICE_HOST',
    'E2D_SNAPSHOT_BACKUP_URL',
    'ETCDCTL_ENDPOINTS',
    'XDG_STATE_HOME',
  ];
  const outer = Object.fromEntries(secrets.map((name) => [name, 'personal']));
  const place = { url: 'http://127.0.0.1:1', home: '/empty' };
  const inner = isolatedEnvironment({ ...outer, PATH: '/bin', HOME: '/home/developer' }, place);
  expect(Object.values(inner)).not.toContain('personal');
  expect(inner).toMatchObject({ PATH: '/bin', HOME: '/empty' });
});

test('the run has a home directory of its own', () => {
  expect(homedir()).not.toBe(userInfo().homedir);
  expect(existsSync(join(homedir(), '.aws'))).toBe(false);
});

test.each([
  ['s3://backups/etcd', ['--s3-region', 'eu-west-1'], 'PUT /latest/api/token'],
  ['gs://backups/etcd', [], 'GET /computeMetadata/v1/'],
  ['azblob://backups/etcd', ['--azure-account', '127.0.0.1'], '/metadata/identity/oauth2/token'],
])('without credentials, a client of %s asks the mock for them', async (url, flags, request) => {
  const { code, stderr } = await runE2d('snapshot', 'list', '--snapshot-backup-url', url, ...flags);
  expect(code).not.toBe(0);
  expect((await mockRequests()).replaceAll('//', '/'), stderr).toContain(request);
});

test('EC2 discovery asks the mock which instance it runs on', async () => {
  const cluster = new TestCluster({ size: 1 });
  onTestFinished(() => cluster.destroy());
  cluster.node(0).start('--peer-discovery', 'ec2-tags:role=etcd');
  await expect.poll(mockRequests).toContain('meta-data/instance-id');
});
