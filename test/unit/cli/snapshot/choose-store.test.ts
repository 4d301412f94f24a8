import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { StatusReport } from '../../../../machines/status-report.ts';
import { loadValues } from '../../../../src/base/config/load-config.ts';
import { controlSocketOf } from '../../../../src/base/config/paths.ts';
import { snapshotConfigOf } from '../../../../src/base/config/snapshot-config.ts';
import { storeReportOf } from '../../../../src/base/config/store-report.ts';
import { findCommand, parseInvocation } from '../../../../src/cli/run-cli.ts';
import { chooseStore } from '../../../../src/cli/snapshot/choose-store.ts';
import { serveControl } from '../../../../src/node/admin-api/control-server.ts';
import type { ControlMethods } from '../../../../src/node/admin-api/requests.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { commandLine, environment } from '../../base/config/machine.ts';

type Strings = Record<string, string>;

const stateDir = temporaryDirectory('choose');
const key = { kind: 'key-file', path: join(stateDir, 'key') };
writeFileSync(key.path, '');

const url = 's3://backups/etcd';
const nodeFlags = {
  'snapshot-backup-url': url,
  's3-endpoint': 'https://s3.test',
  's3-region': 'eu-west-3',
  's3-host-style': 'true',
  's3-ca-cert': 's3.crt',
  's3-proxy': 'http://proxy.test',
  's3-kms-key-id': 'kms-1',
  'aws-access-key': 'hunter1',
  'aws-secret-key': 'hunter2',
  'snapshot-compression': 'false',
  'snapshot-encryption-key-file': key.path,
  'snapshot-decryption-key-file': join(stateDir, 'in-another-container'),
};
const noKeys = { accessKey: null, spacesKey: null, roleSessionName: null };
const nodeS3 = {
  endpoint: 'https://s3.test',
  region: 'eu-west-3',
  isHostStyle: true,
  kmsKeyId: 'kms-1',
  caCertFile: '/srv/s3.crt',
  proxy: 'http://proxy.test',
  ...noKeys,
};

async function reportOf(flags: Strings, env: Strings = {}, caller: 'local' | 'remote' = 'local') {
  const values = await loadValues({ help: '', flags: commandLine(flags) }, environment({}));
  return storeReportOf(snapshotConfigOf(values, environment({})), env, caller);
}

async function serve(methods: ControlMethods): Promise<void> {
  const server = await serveControl(controlSocketOf(stateDir), methods);
  onTestFinished(() => server.close());
}

const runNode = (flags: Strings = nodeFlags, env: Strings = {}) =>
  serve({ store: () => reportOf(flags, env) });

async function choose(line: string, env: Strings = {}, status?: StatusReport) {
  const words = ['snapshot', ...line.split(' '), '--state-dir', stateDir];
  const command = findCommand(words);
  if (command === undefined) throw new Error(`no command in "${line}"`);
  const call = parseInvocation(command, words.slice(2));
  const machine = environment({ env });
  const values = await loadValues({ help: '', flags: call.flags }, machine);
  const session = { values, environment: machine, signal: new AbortController().signal };
  const terminal = { out: () => undefined, err: () => undefined, errIsTerminal: false };
  return chooseStore(
    session,
    { ...call, command, commands: [], argument: undefined, terminal },
    status,
  );
}

test.each(['save', `save --snapshot-backup-url ${url}/`, 'save --snapshot-encryption'])(
  '"%s" gets all settings of the node except its credentials',
  async (line) => {
    await runNode();
    const { config, missing } = await choose(line);
    expect(config.store.s3).toEqual(nodeS3);
    expect(config).toMatchObject({
      compression: false,
      encryptionKeyFile: key,
      readKeyFiles: [key],
    });
    expect(missing).toEqual(['--aws-access-key', '--aws-secret-key']);
  },
);

test('the command’s own flags take precedence', async () => {
  await runNode();
  const off = '--s3-host-style=false --snapshot-compression=true --snapshot-encryption=false';
  const { config } = await choose(`save --s3-region us-west-1 ${off}`);
  expect(config.store.s3).toEqual({ ...nodeS3, region: 'us-west-1', isHostStyle: undefined });
  expect(config).toMatchObject({ compression: true, encryptionKeyFile: null });
  const own = await choose('save --snapshot-encryption-key-file own.key');
  expect(own.config.encryptionKeyFile?.path).toBe('/srv/own.key');
});

test.each([
  ['--snapshot-backup-url s3://other/etcd', {}, null],
  [`--snapshot-backup-url ${url} --s3-endpoint https://other.test`, {}, 'https://other.test'],
  [`--snapshot-backup-url ${url}`, { AWS_ENDPOINT_URL: 'https://other.test' }, null],
])('another store gets nothing from the node: %s %o', async (flags, env, endpoint) => {
  await runNode();
  const { config, missing } = await choose(`save ${flags}`, env);
  expect(config.store.s3).toEqual({ endpoint, region: null, ...noKeys });
  expect(config).toMatchObject({ compression: true, encryptionKeyFile: null, readKeyFiles: [] });
  expect(missing).toEqual([]);
});

test("another endpoint gets the node's URL and key, but not its proxy, CA or KMS key", async () => {
  await runNode();
  const { config } = await choose('save --s3-endpoint https://other.test');
  expect(config.store.s3).toEqual({ endpoint: 'https://other.test', region: null, ...noKeys });
  expect(config).toMatchObject({ url, encryptionKeyFile: key });
});

test('settings that the node has in SDK variables are used too', async () => {
  const env = { AWS_REGION: 'eu-west-3', AWS_ENDPOINT_URL: 'https://s3.test', AWS_PROFILE: 'p' };
  await runNode({ 'snapshot-backup-url': url }, env);
  const { config, missing } = await choose('list');
  expect(config.store.s3).toMatchObject({ region: 'eu-west-3', endpoint: 'https://s3.test' });
  expect(missing).toEqual(['AWS_PROFILE']);
});

test("the node's Azure account is used unless the command has a connection string", async () => {
  await runNode({ 'snapshot-backup-url': 'azblob://backups', 'azure-account': 'prod' });
  expect((await choose('list')).config.store.azureAccount).toBe('prod');
  const { config } = await choose('list', { AZURE_STORAGE_CONNECTION_STRING: 'x' });
  expect(config.store.azureAccount).toBeUndefined();
});

test('no secret is reported, and a remote caller gets no paths and no proxy', async () => {
  const flags = { ...nodeFlags, 's3-proxy': 'http://ann:hunter3@proxy.test' };
  const local = await reportOf(flags, { AWS_SECRET_ACCESS_KEY: 'hunter4' });
  expect(JSON.stringify(local)).not.toContain('hunter');
  expect(local.withheld).toEqual(expect.arrayContaining(['--s3-proxy', 'AWS_SECRET_ACCESS_KEY']));
  const remote = await reportOf(nodeFlags, {}, 'remote');
  expect(remote).toMatchObject({ endpoint: 'https://s3.test', region: 'eu-west-3' });
  expect(JSON.stringify(remote)).not.toMatch(/hunter|proxy\.test|s3\.crt|e2d-choose/);
});

test('an endpoint with a password must be given, because the default would be AWS', async () => {
  await runNode({ ...nodeFlags, 's3-endpoint': 'https://ann:hunter3@s3.test' });
  await expect(choose('list')).rejects.toThrow('does not share its S3 endpoint');
});

test('an older node gives only the URL in its status', async () => {
  await serve({});
  const status = { snapshots: { storeUrl: url } } as StatusReport;
  expect((await choose('list', {}, status)).config).toMatchObject({ url, readKeyFiles: [] });
});
