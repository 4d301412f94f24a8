import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  formatEnvironmentFile,
  parseEnvironmentFile,
} from '../../../../src/base/config/environment-file.ts';
import { realHostEnvironment } from '../../../../src/base/config/host-environment.ts';
import type { Environment } from '../../../../src/base/config/variables.ts';
import { serviceEnvironment } from '../../../../src/cli/backup/service-settings.ts';
import { findCommand, parseInvocation } from '../../../../src/cli/run-cli.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const ofService = {
  ETCDCTL_ENDPOINTS: 'https://a.test:2379,https://b.test:2379',
  E2D_SNAPSHOT_BACKUP_URL: 's3://bucket/etcd',
  E2D_S3_REGION: 'north',
  AWS_ACCESS_KEY_ID: 'service',
};

function machine() {
  const cwd = temporaryDirectory('service');
  writeFileSync(join(cwd, 'env'), formatEnvironmentFile(ofService));
  const service = { configDir: cwd, stateDir: '/missing/e2d-backup', user: 'e2d' };
  const environmentOf = (line: string, env: Environment = {}) => {
    const args = line.split(' ');
    const command = findCommand(args) ?? expect.unreachable();
    const { flags } = parseInvocation(command, args.slice(command.words.length));
    expect(flags.problems).toEqual([]);
    return serviceEnvironment({ command, flags }, { ...realHostEnvironment(), cwd, env }, service);
  };
  return { cwd, environmentOf };
}

test.each([
  'status',
  'usage',
  'undo --etcd-endpoints b.test:2379',
  'snapshot list --snapshot-backup-url s3://bucket/etcd/',
  'snapshot restore-keys --prefix /a',
  'snapshot save',
  'restore latest',
])('"%s" gets the settings of the service', async (line) => {
  expect(await machine().environmentOf(line)).toEqual(ofService);
});

test.each([
  'run',
  'backup',
  'snapshot restore latest',
  'snapshot save --output file.db',
  'status --state-dir /other',
  'status --cluster-name events',
  'status --endpoint c.test',
  'undo --etcd-endpoints c.test:2379',
  'snapshot prune --snapshot-backup-url s3://bucket/other',
])('S22: "%s" gets none of them', async (line) => {
  expect(await machine().environmentOf(line)).toBeNull();
});

test('S22: a node comes first, unless the command names the service', async () => {
  const { cwd, environmentOf } = machine();
  expect(await environmentOf('status', { E2D_DATA_DIR: '/srv/node' })).toBeNull();
  mkdirSync(join(cwd, 'data/e2d'), { recursive: true });
  expect(await environmentOf('status')).toBeNull();
  expect(await environmentOf('status --state-dir /missing/e2d-backup')).toEqual(ofService);
});

test("the caller's options win, and credentials are never mixed", async () => {
  const { environmentOf } = machine();
  const aws = { AWS_ACCESS_KEY_ID: 'own', AWS_SESSION_TOKEN: 'own' };
  const own = { ...aws, E2D_S3_REGION: 'south', ETCDCTL_USER: 'own' };
  const expected = { ...ofService, E2D_S3_REGION: 'south' };
  expect(await environmentOf('undo', own)).toEqual(expected);
  const named = 'undo --snapshot-backup-url s3://bucket/etcd';
  expect(await environmentOf(named, own)).toEqual({ ...expected, ...aws });
});

test("the service's file is read as systemd reads it", () => {
  const text = `# A=comment\n;B=comment\n C = two words \nD="a \\"b\\" \\n"\nE='x\nF=y'\nG=a"b"\\\nc\r\nH=\nexport I=1`;
  const expected = { C: 'two words', D: 'a "b" \\n', E: 'x\nF=y', G: 'a"b"c', H: '' };
  expect(parseEnvironmentFile(text)).toEqual(expected);
});

test('a saved password keeps every character, also in a shell', () => {
  const variables = { A: ` it's "$HOME" \`id\` \\ #;\n` };
  const text = formatEnvironmentFile(variables);
  expect(parseEnvironmentFile(text)).toEqual(variables);
  expect(String(execFileSync('sh', ['-c', `${text}printf %s "$A"`]))).toBe(variables.A);
});
