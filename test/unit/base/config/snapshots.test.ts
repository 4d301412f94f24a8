import { describe, expect, test } from 'vitest';
import { loadValues } from '../../../../src/base/config/load-config.ts';
import { snapshotConfigOf } from '../../../../src/base/config/snapshot-config.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { commandLine, environment, load, refusal, toleratedMistake } from './machine.ts';

const url = { 'snapshot-backup-url': 's3://bucket/prefix' };
const files = { '/srv/ca.key': 'PEM', '/srv/own.key': 'KEY', '/srv/e2d.yaml': '' };
const caKey = { kind: 'ca-key', path: '/srv/ca.key' };
const keyFile = { kind: 'key-file', path: '/srv/own.key' };

const snapshotsOf = async (flags: Record<string, string>) =>
  (await load({ flags: { ...url, ...flags }, files })).snapshots;
const warningsOf = async (flags: Record<string, string>) => (await load({ flags, files })).warnings;

describe('with a URL', () => {
  test('everything else has a default', async () => {
    expect(await snapshotsOf({})).toEqual({
      url: 's3://bucket/prefix',
      compression: true,
      encryptionKeyFile: null,
      readKeyFiles: [],
      intervalMs: 60_000,
      backupDelayMs: 5_000,
      fullIntervalMs: 86_400_000,
      restoreTimeTargetMs: 300_000,
      isCompacting: true,
      retention: {
        allMs: 3_600_000,
        hourlyMs: 7 * 86_400_000,
        dailyMs: 365 * 86_400_000,
        count: null,
      },
      verifyIntervalMs: 86_400_000,
      restorePolicy: 'auto',
      presumeLostAfterMs: null,
      controlStore: false,
      schedule: null,
      store: {
        s3: {
          endpoint: null,
          region: null,
          accessKey: null,
          roleSessionName: null,
          spacesKey: null,
        },
      },
    });
    expect(await warningsOf(url)).toEqual([]);
  });

  test('a schedule is validated, and its longest gap becomes the interval', async () => {
    const flags = { 'snapshot-schedule': '0 8-18 * * 1-5' };
    expect(await snapshotsOf(flags)).toMatchObject({ intervalMs: 62 * 3_600_000 });
    const wrong = { 'snapshot-backup-url': 's3://bucket', 'snapshot-schedule': '0 25 * * *' };
    expect(await refusal({ flags: wrong })).toMatch(
      /"0 25 \* \* \*" must be a five-field cron expression/,
    );
  });

  test('every option can be set', async () => {
    const flags = {
      'snapshot-interval': '30s',
      'snapshot-compression': 'false',
      'snapshot-keep-all': '0',
      'snapshot-keep-hourly': '2d',
      'snapshot-keep-daily': '2y',
      'snapshot-keep-count': '500',
      'snapshot-verify-interval': '1d',
      'restore-policy': 'manual',
      'restore-presume-lost-after': '30m',
      's3-endpoint': 'http://127.0.0.1:9000',
      's3-region': 'eu-central-1',
      's3-host-style': 'true',
      's3-ca-cert': '/etc/ca.pem',
      's3-proxy': 'http://proxy.example:3128',
      'aws-access-key': 'A1',
      'aws-secret-key': 's1',
      'aws-role-session-name': 'e2d',
      'do-spaces-key': 'D1',
      'do-spaces-secret': 's2',
    };
    expect(await snapshotsOf(flags)).toMatchObject({
      intervalMs: 30_000,
      compression: false,
      retention: { allMs: 0, hourlyMs: 172_800_000, dailyMs: 730 * 86_400_000, count: 500 },
      verifyIntervalMs: 86_400_000,
      restorePolicy: 'manual',
      presumeLostAfterMs: 1_800_000,
      store: {
        s3: {
          endpoint: 'http://127.0.0.1:9000',
          region: 'eu-central-1',
          isHostStyle: true,
          caCertFile: '/etc/ca.pem',
          proxy: 'http://proxy.example:3128',
          accessKey: { id: 'A1', secret: 's1' },
          roleSessionName: 'e2d',
          spacesKey: { id: 'D1', secret: 's2' },
        },
      },
    });
    expect(await warningsOf({ ...url, ...flags })).toEqual([
      expect.stringMatching(/^--do-spaces-key has no effect on this type of backup store/),
      expect.stringMatching(/^--do-spaces-secret has no effect on this type of backup store/),
    ]);
  });

  test.each(['0', '0s', 'off'])('%s turns scheduled restore tests off', async (text) => {
    const snapshots = await snapshotsOf({ 'snapshot-verify-interval': text });
    expect(snapshots?.verifyIntervalMs).toBeNull();
  });
});

describe('keys', () => {
  test.each([
    ['the CA key only decrypts while encryption is off', { 'ca-key': 'ca.key' }, null, [caKey]],
    [
      'the CA key also encrypts when encryption is on',
      { 'ca-key': 'ca.key', 'snapshot-encryption': 'true' },
      caKey,
      [caKey],
    ],
    [
      'a key file turns encryption on',
      { 'snapshot-encryption-key-file': 'own.key' },
      keyFile,
      [keyFile],
    ],
    [
      'a key file takes precedence over the CA key, which still decrypts',
      {
        'ca-key': 'ca.key',
        'snapshot-encryption': 'true',
        'snapshot-encryption-key-file': 'own.key',
      },
      keyFile,
      [keyFile, caKey],
    ],
  ])('%s', async (_, flags, encryptionKeyFile, readKeyFiles) => {
    const snapshots = await snapshotsOf(flags as Record<string, string>);
    expect(snapshots).toMatchObject({ encryptionKeyFile, readKeyFiles });
  });

  const both = '/srv/own.key,ca.key';
  test.each([
    ['a flag', { flags: { ...url, 'snapshot-decryption-key-file': both }, files }],
    ['a variable', { flags: url, env: { E2D_SNAPSHOT_DECRYPTION_KEY_FILE: both }, files }],
    [
      'a list in the config file',
      {
        flags: { ...url, config: 'e2d.yaml' },
        files: { ...files, '/srv/e2d.yaml': 'snapshot-decryption-key-file: [own.key, ca.key]' },
      },
    ],
  ])('decryption keys from %s are read, and never encrypt', async (_, world) => {
    expect((await load(world)).snapshots).toMatchObject({
      encryptionKeyFile: null,
      readKeyFiles: [keyFile, caKey].map(({ path }) => ({ kind: 'either', path })),
    });
  });

  test('contradictory encryption flags are refused', async () => {
    const flags = { 'snapshot-encryption': 'false', 'snapshot-encryption-key-file': 'own.key' };
    expect(await refusal({ flags: { ...url, ...flags }, files })).toBe(
      '--snapshot-encryption false conflicts with --snapshot-encryption-key-file, which ' +
        'turns encryption on.',
    );
  });
});

test.each([{ 'snapshot-interval': '1m' }, { 'restore-policy': 'manual' }])(
  '%j without a backup store is reported, because the operator expects snapshots',
  async (flags) => {
    expect(await toleratedMistake({ flags })).toMatch(
      /without --snapshot-backup-url, so no snapshots would be taken/,
    );
  },
);

test('an invalid URL is one error, and is not also reported as missing', async () => {
  const flags = { 'snapshot-backup-url': '/mnt/backup', 'snapshot-interval': '1m' };
  const text = await refusal({ flags });
  expect(text).toContain('--snapshot-backup-url "/mnt/backup" must be a URL');
  expect(text).not.toContain('without');
});

describe('warns about options that have no effect', () => {
  test('credentials without a URL', async () => {
    const pair = { 'aws-access-key': 'hunter2', 'aws-secret-key': 'hunter2' };
    expect(await warningsOf(pair)).toEqual([
      '--aws-access-key has no effect without --snapshot-backup-url.',
      '--aws-secret-key has no effect without --snapshot-backup-url.',
    ]);
  });

  test('cloud options with a directory store', async () => {
    const fileStore = { 'snapshot-backup-url': 'file:///backup', 'snapshot-interval': '2m' };
    expect(await warningsOf({ ...fileStore, 's3-region': 'eu-central-1' })).toEqual([
      '--s3-region has no effect on a file:// backup store.',
    ]);
  });

  test('but not about a Space with its keys', async () => {
    const space = 'https://nyc3.digitaloceanspaces.com/bucket';
    const keys = { 'do-spaces-key': 'D1', 'do-spaces-secret': 's2' };
    expect(await warningsOf({ 'snapshot-backup-url': space, ...keys })).toEqual([]);
  });

  test('none for compression with encryption', async () => {
    const flags = { ...url, 'snapshot-compression': 'true' };
    expect(await warningsOf({ ...flags, 'snapshot-encryption-key-file': 'own.key' })).toEqual([]);
  });
});

describe('a command without a node', () => {
  const hostEnvironment = environment({ env: { E2D_AWS_ROLE_SESSION_NAME: 'e2d' } });
  const configOf = async (flags: Record<string, string>) => {
    const invocation = { help: 'e2d snapshot list --help', flags: commandLine(flags) };
    return snapshotConfigOf(
      await loadValues(invocation, hostEnvironment),
      hostEnvironment,
      invocation.help,
    );
  };

  test('gets the same configuration, and reads no key file', async () => {
    const flags = { ...url, 'snapshot-encryption-key-file': 'none.key', 's3-region': 'eu-west-1' };
    expect(await configOf(flags)).toMatchObject({
      url: 's3://bucket/prefix',
      readKeyFiles: [{ kind: 'key-file', path: '/srv/none.key' }],
      store: { s3: { region: 'eu-west-1', roleSessionName: 'e2d' } },
    });
  });

  test('reports a missing URL', async () => {
    const error = await configOf({}).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(E2dError);
    expect(error).toMatchObject({
      message: 'No backup store is configured.',
      exit: 2,
      code: 'E2D_BAD_CONFIG',
    });
  });

  test('validates the snapshot options', async () => {
    const error = await configOf({ ...url, 'do-spaces-key': 'D1' }).catch((thrown) => thrown);
    expect(error).toMatchObject({
      message: '--do-spaces-key also needs --do-spaces-secret.',
      exit: 2,
      remedy: expect.stringContaining('e2d snapshot list --help'),
    });
  });

  test('validates a URL that bypassed option parsing', async () => {
    const values = await loadValues({ help: 'h', flags: commandLine() }, hostEnvironment);
    const given = { ...values, 'snapshot-backup-url': '/backup' };
    expect(() => snapshotConfigOf(given, hostEnvironment)).toThrow(
      /^--snapshot-backup-url cannot be used\. The backup store URL "\/backup" is not supported/,
    );
  });
});

test.each([
  [{ 'snapshot-interval': '1m' }, null],
  [{ 'snapshot-schedule': '0 3 * * *' }, null],
  [{ 'control-store': 'true' }, null],
  [{ 'backup-delay': 'off' }, null],
  [{ 'snapshot-interval': '1m', 'backup-delay': '2s' }, 2_000],
  [{ 'backup-max-requests': '43200' }, 65_455],
  [{ 'backup-max-requests': '43200', 'backup-compaction': 'false' }, 60_000],
])('with %o changes are stored after %s ms', async (flags, backupDelayMs) => {
  expect(await snapshotsOf(flags)).toMatchObject({ backupDelayMs });
});

test('--restore-time-target can be off', async () => {
  const snapshots = await snapshotsOf({ 'restore-time-target': 'off' });
  expect(snapshots).toMatchObject({ restoreTimeTargetMs: null });
});
