import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { realHostEnvironment } from '../../../../src/base/config/host-environment.ts';
import type { UpgradeRequest } from '../../../../src/cli/upgrade-check/release.ts';
import { checkUpgrade } from '../../../../src/cli/upgrade-check/run.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { enterChartPod } from '../../../support/chart-pod.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

interface Upgrade {
  /** `DIR` stands for an empty directory. */
  readonly env?: Readonly<Record<string, string>>;
  readonly config?: string;
  readonly need?: { readonly isCreatedLater: boolean };
  readonly isUnseen?: true;
  readonly isInstalled?: false;
  readonly isUpgrade?: true;
  readonly override?: string;
  /** Each call says whether the Service is in DNS. No pod is, unless `hasPods` is set. */
  readonly dnsWorks?: () => boolean;
  readonly hasPods?: true;
  readonly retryForMs?: number;
  readonly size?: number;
  /** The names of the certificate `DIR/tls.crt`. */
  readonly dnsNames?: string[];
}

/** Checks an upgrade of one member whose pod does not run. */
async function check(upgrade: Upgrade) {
  const { env = {}, config, need, dnsWorks = () => true } = upgrade;
  const directory = temporaryDirectory('upgrade');
  const path = join(directory, 'secret');
  mkdirSync(path);
  if (upgrade.dnsNames) {
    const { dnsNames } = upgrade;
    const { certificate } = new CertificateAuthority('test').issue('db', [], { dnsNames });
    writeFileSync(join(path, 'tls.crt'), certificate);
  }
  const wanted = {
    size: upgrade.size ?? 1,
    podChecksum: 'new',
    override: upgrade.override ?? '',
    values: {},
  };
  const installed = {
    size: '1',
    'pod-checksum': 'old',
    'release.json': JSON.stringify({ ...wanted, podChecksum: 'old' }),
  };
  for (const [name, text] of Object.entries(upgrade.isInstalled === false ? {} : installed)) {
    writeFileSync(join(directory, name), text);
  }
  const request: UpgradeRequest = {
    ...{ name: 'db', domain: 'pods', clientHost: 'client', readyHost: 'ready' },
    installedDir: directory,
    isUpgrade: upgrade.isUpgrade ?? false,
    wanted: { ...wanted, values: config ? { [`config.${config}`]: 'hash' } : {} },
    needs: need
      ? [{ what: 'The Secret "keys"', value: 'gossip.existingSecret', path, ...need }]
      : [],
    unseenPaths: upgrade.isUnseen ? [path] : [],
  };
  const variables = {
    E2D_HOST: '127.0.0.1',
    E2D_DATA_DIR: join(directory, 'data'),
    E2D_ETCD_CACHE_DIR: join(directory, 'cache'),
    ...Object.fromEntries(
      Object.entries(env).map(([name, text]) => [name, text.replace('DIR', path)]),
    ),
  };
  enterChartPod();
  let output = '';
  const write = (text: string) => {
    output += text;
  };
  const exists = (host: string) =>
    host === 'client' ? dnsWorks() : host === 'pods' && upgrade.hasPods;
  const code = await checkUpgrade(request, {
    environment: { ...realHostEnvironment(), env: variables },
    network: {
      resolve: async (host) => (exists(host) ? ['127.0.0.1'] : []),
      ports: { etcd: 9, e2d: 9 },
    },
    terminal: { out: write, err: write, errIsTerminal: false },
    retryForMs: upgrade.retryForMs ?? 0,
    signal: new AbortController().signal,
  });
  return { code, output };
}

const keyFile = { E2D_GOSSIP_KEY_FILE: 'DIR/gossip.key' };

test.each<[string, Upgrade]>([
  [
    'Correct config.health-check-timeout.',
    { env: { E2D_HEALTH_CHECK_TIMEOUT: 'soon' }, config: 'health-check-timeout' },
  ],
  ['no option "colour". Correct config.colour.', { env: { E2D_COLOUR: 'red' }, config: 'colour' }],
  [
    'config.log-levl is not a known option. Did you mean config.log-level? Correct config.log-levl.',
    { env: { E2D_LOG_LEVL: 'info' }, config: 'log-levl' },
  ],
  ['auth.user is set without auth.existingSecret.', { env: { E2D_ETCD_USER: 'e2d' } }],
  ['Correct backup.url.', { env: { E2D_SNAPSHOT_BACKUP_URL: 'ftp://backups' } }],
  [
    'The Secret "keys" does not exist. Correct gossip.existingSecret.',
    { env: keyFile, need: { isCreatedLater: false } },
  ],
  [
    'is not valid for db-1.pods, db-2.pods, pods, client.',
    { env: { E2D_PEER_CERT: 'DIR/tls.crt' }, dnsNames: ['db-0.pods'], size: 3 },
  ],
  ['set upgradeHook.override=once-', { dnsWorks: () => false }],
  ['the ConfigMap db', { isInstalled: false, hasPods: true }],
])('the upgrade check refuses with "%s"', async (text, upgrade) => {
  expect(await check(upgrade)).toEqual({ code: 1, output: expect.stringContaining(text) });
});

test.each<[string, Upgrade]>([
  ['a first installation', { isInstalled: false }],
  ['a Secret that the upgrade creates', { env: keyFile, need: { isCreatedLater: true } }],
  ['a file that it cannot see', { env: keyFile, isUnseen: true }],
])('the upgrade check allows %s', async (_, upgrade) => {
  expect(await check(upgrade)).toEqual({ code: 0, output: expect.not.stringContaining('Refused') });
});

test("a refusal names the chart's values, and does not say that it continues", async () => {
  const env = { E2D_HEALTH_CHECK_TIMEOUT: 'soon' };
  const { output } = await check({ env, config: 'health-check-timeout' });
  expect(output).toContain('Refused: config.health-check-timeout');
  expect(output).not.toMatch(/E2D_HEALTH|continues/);
});

test('the upgrade check refuses a changed name, unless it is overridden', async () => {
  const renamed = { isInstalled: false, isUpgrade: true } as const;
  const { code, output } = await check(renamed);
  expect({ code, output }).toEqual({
    code: 1,
    output: expect.stringContaining('fullnameOverride'),
  });
  const [override = ''] = /once-\w+/.exec(output) ?? [];
  expect(await check({ ...renamed, override })).toMatchObject({ code: 0 });
});

test('the upgrade check exits with its output while something is still open', () => {
  const directory = temporaryDirectory('upgrade');
  const program = join(directory, 'e2d-upgrade-check');
  symlinkSync(join(import.meta.dirname, '../../../../src/cli/main.ts'), program);
  const staysOpen = '--import=data:text/javascript,setInterval(() => {}, 1000)';
  const options = { encoding: 'utf8', timeout: 50_000, killSignal: 'SIGKILL' } as const;
  expect(
    spawnSync(process.execPath, ['--import=tsx', staysOpen, program, '{}'], options),
  ).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('Cannot read the request'),
  });
}, 60_000);

test('S1: the upgrade check asks again after silence', async () => {
  let lookups = 0;
  const { code } = await check({ dnsWorks: () => ++lookups > 1, retryForMs: 1_500 });
  expect({ code, lookups }).toEqual({ code: 0, lookups: 2 });
});
