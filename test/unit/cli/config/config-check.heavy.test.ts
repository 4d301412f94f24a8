import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { newIdentity } from '../../../../machines/lifecycle/identity-at-start.ts';
import { writeIdentity } from '../../../../src/adapters/etcd/data-dir/identity-file.ts';
import { realHostEnvironment } from '../../../../src/base/config/host-environment.ts';
import { awaitConfig } from '../../../../src/cli/await-config.ts';
import { writeMachineMarker } from '../../../../src/cluster/disk/machine-marker.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { commandLine } from '../../base/config/machine.ts';

let directory = '';
let dataDir = '';
beforeEach(() => {
  directory = temporaryDirectory('check');
  dataDir = join(directory, 'data');
  vi.stubEnv('PATH', '');
  vi.stubEnv('E2D_ETCD_BIN_DIR', '');
  vi.stubEnv('E2D_ETCD_CACHE_DIR', join(directory, 'cache'));
});
afterEach(() => {
  vi.unstubAllEnvs();
});

function write(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content, { mode: 0o700 });
  return join(directory, name);
}

let fileCount = 0;

async function check(content: string | Buffer, ...flags: string[]) {
  fileCount += 1;
  const file = write(`${fileCount}.yaml`, content);
  const args = ['config', 'check', '--config', file, '--data-dir', dataDir, ...flags];
  const { exit, out } = await callE2d(...args, '--json');
  return { exit, out, file, args, ...JSON.parse(out) };
}

const lines = (...all: string[]) => `${all.join('\n')}\n`;

test('equivalent files give identical JSON', async () => {
  const clean = lines(
    '# e2d',
    'name: off',
    'zone: off',
    'snapshot-backup-url: s3://bucket/p',
    'snapshot-compression: true',
    'snapshot-keep-daily: 28d',
    'snapshot-keep-count: 1000',
    'snapshot-verify-interval: off',
    'healthcheck-timeout: 5m',
  );
  const respelt = lines(
    'x-common: &common { snapshot-backup-url: "s3://bucket/p" }',
    'healthcheck-timeout: 5 min',
    '<<: *common',
    'name: &name off',
    'zone: *name',
    'snapshot-compression: Yes',
    'snapshot-keep-daily: 4W',
    'snapshot-keep-count: 1,000',
    'snapshot-verify-interval: false',
    '---',
  );
  const expected = await check(clean);
  expect(expected).toMatchObject({ exit: 0, valid: true, errors: [] });
  expect(expected.settings).toMatchObject({
    name: { value: 'off', source: 'file' },
    'snapshot-keep-daily': { value: '28d', source: 'file' },
    'snapshot-verify-interval': { value: 'off', source: 'file' },
    'backup-delay': { value: '5s', source: 'default' },
    'client-addr': { value: '127.0.0.1:2379', source: 'default' },
    'data-dir': { value: dataDir, source: 'flag' },
    'ca-cert': { value: null, source: 'default' },
  });
  const withEnding = (ending: string) => clean.replaceAll('\n', ending);
  const utf16 = Buffer.from(`\uFEFF${withEnding('\r\n')}`, 'utf16le');
  for (const content of [respelt, withEnding('\r'), `\uFEFF${clean}`, utf16]) {
    expect((await check(content)).out).toBe(expected.out);
  }
});

test('reports all errors at once with their lines, and creates nothing', async () => {
  vi.stubEnv('E2D_LEARNER_TIMEOUT', '5M');
  const key = write('gossip.key', 'too short');
  const yaml = lines('nmae: a', 'snapshot-backup-url:', 'ca-key: /none', `gossip-key-file: ${key}`);
  const { exit, valid, errors, file } = await check(yaml, '--no-such-flag');
  expect({ exit, valid }).toEqual({ exit: 2, valid: false });
  expect(errors).toEqual([
    expect.stringContaining('--no-such-flag is not a flag'),
    `nmae in ${file}:1 is not an option. Did you mean name?`,
    expect.stringMatching(/^E2D_LEARNER_TIMEOUT "5M" .* is ambiguous/),
    expect.stringContaining(key),
    expect.stringContaining(`${file}:2 has no value`),
    expect.stringContaining(`${file}:3 "/none" cannot be read`),
  ]);
  expect(readdirSync(directory)).toHaveLength(2);
});

test('does not present defaults as the settings of a file that it cannot parse', async () => {
  const { exit, errors, warnings, settings } = await check('bootstrap-addrs:\n\t- 10.0.0.6');
  expect(errors).toEqual([expect.stringMatching(/line 2 .* indented with a tab/)]);
  expect({ exit, warnings, settings }).toEqual({ exit: 2, warnings: [], settings: {} });
});

test('shows the source of each setting, but no secret', async () => {
  vi.stubEnv('E2D_AWS_SECRET_KEY', 'hunter2\r\n');
  const yaml = lines(
    'snapshot-backup-url: s3://bucket/p',
    'aws-access-key: hunter2',
    's3-endpoint: https://ann:hunter2@s3.example',
    's3-proxy: http://hunter2.example',
    'etcd-extra-args: --auth-token=hunter2',
    'peer-discovery: exec:find --token hunter2',
    'heartbeat-url: https://monitor.example/hunter2',
  );
  const { args, out: json } = await check(yaml, '-n', '1');
  const { exit, out } = await callE2d(...args);
  expect(exit).toBe(0);
  expect(out).toMatch(/^Configuration: valid, 2 warnings\n/);
  expect(out).toMatch(/^aws-secret-key +E2D_AWS_SECRET_KEY +\*\*\*$/m);
  expect(out).toMatch(/^etcd-extra-args +file, line 5 +--auth-token=\*\*\*$/m);
  expect(out).toContain('were not checked, because etcd is not installed');
  expect(out + json).not.toContain('hunter2');
});

test.each([
  ['snapshot-backup-url: s3://AKIA:hunter2/hunter2@bucket/p', /contains a user name/],
  ['s3-endpoint: https://ann:hunter2#hunter2@s3.example', /must be a URL/],
  ['s3-endpoint: ftp://s3.example:21/?user=a@b&t=hunter2', /must be a URL/],
  ['s3-endpoint: ann:hunter2@mirror.example', /"\*\*\*@mirror.example" must be a URL/],
  ['peer-discovery: ["exec:find hunter2", "dsn:a"]', /dsn:a" must be/],
  ['azure-account: AccountName=a;AccountKey=hunter2', /storage account name/],
  ['aws-secret-key=hunter2: x', /is not an option/],
  ['ca-key: |\n  -----BEGIN PRIVATE KEY-----\n  hunter2', /the key itself/],
  ['ca-key: -----BEGIN PRIVATE KEY----- hunter2', /the key itself/],
  [`gossip-key-file: ${'hunter2'.padEnd(43, 'A')}=`, /the key itself/],
  [`snapshot-decryption-key-file: ${'hunter2'.padEnd(43, 'A')}=`, /the key itself/],
])('the error about %j shows no secret', async (yaml, error) => {
  const { errors, out } = await check(yaml);
  expect(errors).toContainEqual(expect.stringMatching(error));
  expect(out).not.toContain('hunter2');
});

test('reports a missing CA file of the backup store', async () => {
  const { errors } = await check(lines('snapshot-backup-url: s3://bucket/p', 's3-ca-cert: /none'));
  expect(errors).toEqual([expect.stringContaining('/none')]);
});

test.each([
  ['', /No options are set in the config file/],
  ['name: a', /No backups are taken/],
  ['snapshot-backup-url: s3://bucket/p', /Backups are not encrypted/],
  ['snapshot-backup-url: file://DATA/b', /inside the data directory/],
  ['snapshot-backup-url: file://DATA-backups', /data-backups was not found/],
  ['host: 203.0.113.5', /Gossip is not encrypted on the public address 203.0.113.5/],
])('%j is only a warning', async (yaml, warning) => {
  const { exit, warnings } = await check(yaml.replace('DATA', dataDir));
  expect(exit).toBe(0);
  expect(warnings).toContainEqual(expect.stringMatching(warning));
});

test('checks certificates, and accepts an expired one that a start would renew', async () => {
  const ca = new CertificateAuthority();
  const yamlWith = (...issue: Parameters<typeof ca.issue>) => {
    const { certificate, key } = ca.issue(...issue);
    return lines(
      'host: 127.0.0.1',
      `ca-cert: ${write('ca.crt', ca.certificate)}`,
      `server-cert: &cert ${write('n.crt', certificate)}`,
      `server-key: &key ${write('n.key', key)}`,
      'peer-cert: *cert',
      'peer-key: *key',
    );
  };
  expect((await check(yamlWith('n', ['127.0.0.1']))).errors).toEqual([]);
  expect((await check(yamlWith('n', ['10.0.0.9']))).errors).toEqual([
    expect.stringMatching(/n\.crt.*127\.0\.0\.1/),
  ]);
  const adminApi = ['--control-addr', ':7981', '--control-ca-cert', write('admins.crt', 'none')];
  expect((await check(yamlWith('n', ['127.0.0.1']), ...adminApi)).errors).toEqual([
    expect.stringMatching(/admins\.crt.*no certificate/),
  ]);
  const period = { from: new Date(Date.now() - 7_200_000), to: new Date(Date.now() - 3_600_000) };
  const expired = yamlWith('n', ['127.0.0.1'], period);
  expect((await check(expired)).errors).toEqual([expect.stringContaining('expired')]);
  expect(await check(expired, '--ca-key', write('ca.key', ca.key))).toMatchObject({
    exit: 0,
    warnings: expect.arrayContaining([expect.stringContaining('renews it at start')]),
  });
});

test('compares the options with a node’s data, and tolerates no mistake', async () => {
  const node = { name: 'n1', peerUrl: 'http://127.0.0.1:2380', requiredSize: 1, dataDir };
  mkdirSync(join(dataDir, 'e2d'), { recursive: true });
  await writeIdentity(join(dataDir, 'e2d'), newIdentity(node, 'abcdef', { memberId: '1' }));
  const { exit, errors } = await check(lines('name: n2', 'snapshot-backup-url:'));
  expect(exit).toBe(2);
  expect(errors).toEqual([
    expect.stringContaining('known to its cluster with --name n1'),
    expect.stringContaining('has no value'),
  ]);
  await writeIdentity(join(dataDir, 'e2d'), newIdentity(node, 'abcdef', {}));
  mkdirSync(join(dataDir, 'member/snap'), { recursive: true });
  write('data/member/snap/db', 'data');
  const resized = await check(lines('host: 127.0.0.1', 'bootstrap-addrs: 127.0.0.2'), '-n', '3');
  expect(resized.errors).toContainEqual(expect.stringContaining('"e2d cluster set --size 3"'));
});

test('a new single node may list itself as its bootstrap address', async () => {
  const { file } = await check('host: 127.0.0.5\nbootstrap-addrs: 127.0.0.5\n');
  const flags = commandLine({ config: file, 'data-dir': `${file}.data` });
  const config = await awaitConfig(flags, realHostEnvironment(), {
    stop: new AbortController().signal,
    onMissing: (message) => Promise.reject(new Error(message)),
  });
  expect(config?.warnings[0]).toContain('the cluster size is 1');
});

test.each([
  { E2D_SNAPSHOT_BACKUP_ULR: 'file:///backups' },
  { E2D_REQUIRED_CLUSTER_SIZ: '3' },
  { E2D_BOOTSTRAP_ADDRS: '127.0.0.6,127.0.0.7' },
])('S7: %j stops a new node that could only create an empty cluster', async (variables) => {
  const { file } = await check('host: 127.0.0.5\n');
  const dataDir = `${file}.data`;
  const env = { ...variables, STATE_DIRECTORY: `${file}.machine` };
  const start = () =>
    awaitConfig(
      commandLine({ config: file, 'data-dir': dataDir }),
      { ...realHostEnvironment(), env },
      {
        stop: new AbortController().signal,
        onMissing: (message) => Promise.reject(new Error(message)),
      },
    );
  await expect(start()).rejects.toMatchObject({ code: 'E2D_BAD_CONFIG' });
  await writeMachineMarker({ dataDir, env }, { mountPoint: dataDir });
  expect(await start()).toMatchObject({ requiredSize: 1 });
});

test('a node without data starts with a warning about a mistake that the check reports', async () => {
  const { exit, errors, file } = await check(lines('snapshot-compression: true'));
  expect([exit, errors]).toEqual([2, [expect.stringContaining('without --snapshot-backup-url')]]);
  const flags = commandLine({ config: file, 'data-dir': dataDir });
  const config = await awaitConfig(flags, realHostEnvironment(), {
    stop: new AbortController().signal,
    onMissing: (message) => Promise.reject(new Error(message)),
  });
  expect(config?.warnings[0]).toContain(errors[0]);
});

test.each([70_000, 2_000_000])(
  'a file of %d bytes is refused with the real limit',
  async (size) => {
    const { errors } = await check('#'.repeat(size));
    expect(errors).toEqual([expect.stringContaining('is longer than 65536 characters')]);
  },
);

test('in JSON, an error names its line, and a warning next to it does not', async () => {
  const { errors, warnings, file } = await check(lines('control-ca-cert: /ca', 'no-such-key: 1'));
  expect(errors).toContainEqual(expect.stringContaining(`no-such-key in ${file}:2`));
  expect(warnings).toContainEqual(
    expect.stringContaining('control-ca-cert in the config file has'),
  );
});
