import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { loadValues } from '../../../../src/base/config/load-config.ts';
import { loadNodeConfig } from '../../../../src/cli/load-node-config.ts';
import {
  allTlsFiles,
  commandLine,
  environment,
  load,
  readableTlsFiles,
  refusal,
  toleratedMistake,
  type World,
} from './machine.ts';

const dayMs = 86_400_000;
const store = 'snapshot-backup-url: s3://bucket/p\n';

function identityIn(dataDir: string, fields: object = {}) {
  const identity = { name: 'old', peerUrl: 'http://127.0.0.1:2380', requiredSize: 1, ...fields };
  return { [`${dataDir}/e2d/identity.json`]: JSON.stringify(identity) };
}

function worldOf(yaml: string, files: World['files'] = {}, flags: World['flags'] = {}): World {
  return { flags: { config: 'e2d.yaml', ...flags }, files: { '/srv/e2d.yaml': yaml, ...files } };
}

describe('a mistake that a released version accepted', () => {
  const three = 'required-cluster-size: 3\nbootstrap-addrs: ';
  test.each([
    ['snapshot-backup-url:', /:1 has no value, so no backups/, { snapshots: null }],
    ['snapshot-backup-url: ""', /has no value, so no backups/, { snapshots: null }],
    ['zone: a\ngossip-key-file:', /gossip-key-file in \S+:2 has no value/, { gossipKeyFile: null }],
    ['snapshot-interval: 5m', /is set without --snapshot-backup-url/, { snapshots: null }],
    ['snapshot-compression: true', /is set without --snapshot-backup-url/, { snapshots: null }],
    ['bootstrap-addrs: 10.0.0.6', /cluster size is 1/, { requiredSize: 1 }],
    [`${three}http://10.0.0.6:2380`, /etcd's peer port/, { requiredSize: 3 }],
    [`${three}10.0.0.6\nclient-addr: 127.0.0.1`, /loopback address/, { requiredSize: 3 }],
    ['etcd-cache-dir: ~/c', /does not expand/, { etcd: { cacheDir: '/srv/~/c' } }],
    ['etcd-cache-dir: $HOME/c', /does not expand/, { etcd: { cacheDir: '/srv/$HOME/c' } }],
    ['etcd-cache-dir: null', /a path named "null"/, { etcd: { cacheDir: '/srv/null' } }],
    ['etcd-cache-dir: “c”', /typographic quotes/, { etcd: { cacheDir: '/srv/“c”' } }],
    [
      `${store}snapshot-keep-daily: 6m`,
      /:2 is 6m, but "6m" means 6 minutes/,
      { snapshots: { retention: { dailyMs: 186 * dayMs } } },
    ],
    [
      `${store}snapshot-keep-all: 1m\nsnapshot-keep-hourly: 2m`,
      /For 2 months, write the period as 60d/,
      { snapshots: { retention: { hourlyMs: 62 * dayMs } } },
    ],
    [
      `${store}snapshot-keep-daily: 1y6m`,
      /For 6 months, write the period as 545d/,
      { snapshots: { retention: { dailyMs: (365 + 186) * dayMs } } },
    ],
    [
      `${store}snapshot-keep-all: 1m15d`,
      /write the period as 45d/,
      { snapshots: { retention: { allMs: 46 * dayMs } } },
    ],
    [
      `${store}snapshot-keep-daily: 3d`,
      /inconsistent with --snapshot-keep-hourly/,
      { snapshots: { retention: { hourlyMs: 7 * dayMs, dailyMs: 3 * dayMs } } },
    ],
  ])('%j is a warning, with or without data', async (yaml, message, expected) => {
    expect(await toleratedMistake(worldOf(yaml))).toMatch(message);
    for (const data of [{}, identityIn('/srv/data'), { '/srv/data/member': '' }]) {
      const config = await load(worldOf(yaml, data));
      expect(config).toMatchObject(expected);
      expect(config.warnings[0]).toMatch(message);
      expect(config.warnings[0]).toContain('Until then');
    }
  });

  test.each([
    ['data-dir: ~/d', '/srv/~/d'],
    ['data-dir:', '/srv/data'],
  ])('%j says where the data is, so that the correction keeps it', async (yaml, dataDir) => {
    const { warnings } = await load(worldOf(yaml, identityIn(dataDir)));
    expect(warnings[0]).toContain(`files are in ${dataDir}. To keep them`);
    expect(await toleratedMistake(worldOf(yaml))).not.toContain('To keep them');
  });

  test('a misspelt variable stops a command, but not a node', async () => {
    const world = { ...worldOf(`${three}10.0.0.5`), env: { E2D_DATA_DIRR: '/d' } };
    const [flags, machine] = [commandLine(world.flags), environment(world)];
    const message = await toleratedMistake(world);
    expect(message).toContain('Did you mean E2D_DATA_DIR?');
    expect(await loadNodeConfig(flags, machine)).toMatchObject({ dataDir: '/srv/data' });
    await expect(loadValues({ help: '', flags }, machine)).rejects.toThrow(message);
  });

  test.each(['0h0m0s', '0.0s', '+00m'])('%s turns restore tests off', async (zero) => {
    const loadWith = (value: string) => load(worldOf(`${store}snapshot-verify-interval: ${value}`));
    expect(await loadWith(zero)).toEqual(await loadWith('off'));
  });

  test('a host name may resolve to loopback only if all nodes share the machine', async () => {
    const loadWith = (seeds: string) =>
      load({ ...worldOf(`host: db1\n${three}${seeds}`), hosts: { db1: '127.0.1.1' } });
    for (const seeds of ['127.0.1.1:7990', 'db1:7980,db1:7990']) {
      expect(await loadWith(seeds)).toMatchObject({ host: 'db1' });
    }
    for (const seeds of ['db1', 'db1:7980,db2:7990']) {
      await expect(loadWith(seeds)).rejects.toMatchObject({ code: 'E2D_NOT_READY' });
    }
  });

  test('does not make a command prune months of snapshots', async () => {
    const flags = commandLine({ 'snapshot-keep-daily': '6m' });
    const reported: string[] = [];
    const onTolerated = ({ option }: { option: string }) => reported.push(option);
    const values = await loadValues({ help: '', flags, onTolerated }, environment({}));
    expect(values['snapshot-keep-daily']).toBe(186 * dayMs);
    expect(reported).toEqual(['snapshot-keep-daily']);
  });

  test('does not end the wait for a config file, which may name the data', async () => {
    const flags = { config: 'late.yaml', 'snapshot-keep-daily': '6m' };
    await expect(load({ flags })).rejects.toMatchObject({ code: 'E2D_NOT_READY' });
  });

  test.each([
    [`${store}snapshot-keep-daily: 0`, {}],
    [`${store}snapshot-keep-hourly: 2y`, {}],
    [`${store}snapshot-keep-hourly: 30m`, {}],
    [`${store}snapshot-keep-all: 6m\nsnapshot-keep-hourly: 1day 5m`, {}],
    ['ca-key: ""\nzone:\netcd-extra-args:\nname: a', {}],
    ['snapshot-backup-url:\nname: a', { 'snapshot-backup-url': 's3://bucket/p' }],
  ])('is not seen in %j with %j', async (yaml, flags) => {
    expect((await load(worldOf(yaml, {}, flags))).warnings).toEqual([]);
  });
});

describe('a file with CR line endings, which released versions read as one comment', () => {
  const withCr = (yaml: string) => `# e2d\n${yaml}\n${store}`.replaceAll('\n', '\r');
  const tls = Object.entries(allTlsFiles).map((entry) => entry.join(': '));
  const old = identityIn('/srv/data');

  test.each([
    ['a new node', 'data-dir: /d', {}],
    ['data that fits it', 'name: old', old],
    ['data in the directory that it names', 'data-dir: /d', { ...old, ...identityIn('/d') }],
    ['a member of a larger cluster', 'name: new', identityIn('/srv/data', { requiredSize: 3 })],
  ])('is read in full for %s', async (_, yaml, files) => {
    const clean = await load(worldOf(`${yaml}\n${store}`, files));
    expect(await load(worldOf(withCr(yaml), files))).toEqual(clean);
  });

  test.each([
    ['data-dir: /d', /names \/d, which has no data/],
    ['state-dir: /s', /names \/s, which lacks this member's identity/],
    ['name: new', /renames the member old/],
    ['nmae: old', /the file is invalid \(nmae in/],
    ['client-addr: ":2380"', /is invalid \(client-addr in .* both use/],
    ['snapshot-schedule: 99 * * * *', /is invalid \(snapshot-schedule in/],
    ['gossip-key-file: /none', /is unusable \(gossip-key-file in/],
    [tls.join('\n'), /turns on TLS/],
  ])('stays ignored if the data was created without %j', async (yaml, reason) => {
    const world = worldOf(withCr(yaml), { ...old, ...readableTlsFiles });
    expect(await load(world)).toMatchObject({
      dataDir: '/srv/data',
      stateDir: '/srv/data/e2d',
      name: null,
      tls: null,
      warnings: [expect.stringMatching(reason)],
    });
    const values = await loadValues(
      { help: '', flags: commandLine(world.flags) },
      environment(world),
    );
    expect(values['data-dir']).toBe('data');
  });

  test.each<[string, World['flags']]>([
    ['join', { 'required-cluster-size': '3', 'bootstrap-addrs': '10.0.0.6' }],
    ['restore', { 'snapshot-backup-url': 's3://bucket/p' }],
  ])('stays ignored if it is invalid and a new machine may have to %s', async (_, flags) => {
    const yaml = withCr('data-dir: /d\nnmae: a');
    expect(await toleratedMistake(worldOf(yaml, {}, flags))).toMatch(/file is invalid \(nmae in/);
    for (const other of [worldOf(yaml), worldOf(yaml, identityIn('/d'), flags)]) {
      expect(await refusal(other)).toMatch(/^nmae in/);
    }
  });

  test('waits for its key, and does not fall back to unencrypted backups', async () => {
    const flags = { 'snapshot-backup-url': 's3://bucket/p' };
    const world = worldOf(withCr('snapshot-encryption-key-file: /late'), old, flags);
    await expect(load(world)).rejects.toMatchObject({ code: 'E2D_NOT_READY' });
  });

  test('is refused, not ignored, after a typo on a member that uses its TLS options', async () => {
    const member = identityIn('/srv/data', { peerUrl: 'https://10.0.0.5:2380' });
    const world = worldOf(withCr(`${tls.join('\n')}\nnmae: a`), { ...member, ...readableTlsFiles });
    expect(await refusal(world)).toMatch(/nmae in \S+:7 is not an option/);
  });
});

describe('when a node starts', () => {
  const login = 'etcd-user: e2d\netcd-password-file: /password\ninitial-auth: true';
  const asMember = { isNewNode: async () => false };

  test.each<Record<string, string>>([{}, { '/password': '' }, { '/password': 'a\n'.repeat(9) }])(
    'the password file %j stops it only if it has no data',
    async (file) => {
      const member = worldOf(login, { ...file, '/srv/data/member': '' });
      expect(await load(member, asMember)).toMatchObject({ login: { user: 'e2d' }, warnings: [] });
      expect(await refusal(member)).toContain('/password');
      const lostDisk = worldOf(login, { ...file, ...identityIn('/srv/data') });
      await expect(load(lostDisk, asMember)).rejects.toMatchObject({ code: 'E2D_NOT_READY' });
    },
  );

  test('a long password leaves no permanent warning', async () => {
    const world = worldOf(login, { '/password': 'a'.repeat(73) });
    expect(await toleratedMistake(world)).toContain('72 bytes');
    expect((await load(world, asMember)).warnings).toEqual([]);
  });

  test('a Node.js without code generation stops it only if it is new', async () => {
    const construct = () => {
      throw new EvalError('Code generation from strings disallowed for this context');
    };
    vi.stubGlobal('Function', new Proxy(Function, { construct }));
    onTestFinished(() => void vi.unstubAllGlobals());
    expect((await load({}, asMember)).warnings).toEqual([expect.stringContaining('NODE_OPTIONS')]);
    expect(await refusal({}, { isNewNode: async () => true })).toContain('NODE_OPTIONS');
  });
});
