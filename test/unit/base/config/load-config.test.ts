import { describe, expect, test } from 'vitest';
import { realHostEnvironment } from '../../../../src/base/config/host-environment.ts';
import { loadConfig, loadValues } from '../../../../src/base/config/load-config.ts';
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

describe('defaults', () => {
  test('are those of a single node on loopback', async () => {
    expect(await load()).toEqual({
      name: null,
      dataDir: '/srv/data',
      walDir: null,
      stateDir: '/srv/data/e2d',
      host: '127.0.0.1',
      urls: {
        clientListen: ['http://127.0.0.1:2379'],
        clientAdvertise: 'http://127.0.0.1:2379',
        peerListen: ['http://127.0.0.1:2380'],
        peerAdvertise: 'http://127.0.0.1:2380',
      },
      gossip: { host: '127.0.0.1', port: 7980, advertise: { host: '127.0.0.1', port: 7980 } },
      bootstrapAddresses: [],
      discovery: { methods: [], doToken: null },
      zone: null,
      kubernetesService: null,
      answersLifecycleHooks: false,
      wantsNoBackups: false,
      gossipLabel: null,
      requiredSize: 1,
      healthCheckIntervalMs: 60_000,
      healthCheckTimeoutMs: 300_000,
      clusterExists: false,
      bootstrapTimeoutMs: 1_800_000,
      learnerTimeoutMs: 600_000,
      maxRemovalsPerHour: 3,
      defragMaxStallMs: 30_000,
      etcd: {
        binDir: null,
        cacheDir: '/home/ann/.cache/e2d/etcd',
        version: null,
        releasesUrl: null,
        extraArgs: [],
        passEnv: [],
      },
      tls: null,
      caKeyFile: null,
      gossipKeyFile: null,
      snapshots: null,
      onExit: 'stop-etcd',
      observes: false,
      remoteControl: null,
      http: null,
      logLevel: 'info',
      logFormat: 'json',
      verbose: false,
      warnings: [],
    });
  });

  test('the log is pretty on a terminal, and detailed with --verbose', async () => {
    expect((await load({ logGoesTo: 'terminal' })).logFormat).toBe('pretty');
    expect((await load({ logGoesTo: 'journal' })).logFormat).toBe('journal');
    expect((await load({ flags: { verbose: 'true' } })).logLevel).toBe('debug');
    expect((await load({ flags: { verbose: '1', 'log-level': 'warn' } })).logLevel).toBe('warn');
  });

  test('members are checked five times within a short timeout', async () => {
    const config = await load({ flags: { 'health-check-timeout': '10s' } });
    expect(config.healthCheckIntervalMs).toBe(2000);
  });

  test('the cache follows XDG_CACHE_HOME if it is absolute', async () => {
    const cacheDir = async (home: string) =>
      (await load({ env: { XDG_CACHE_HOME: home } })).etcd.cacheDir;
    expect(await cacheDir('/cache')).toBe('/cache/e2d/etcd');
    expect(await cacheDir('cache')).toBe('/home/ann/.cache/e2d/etcd');
  });

  test('work with the real environment', async () => {
    const { dataDir } = await load();
    expect(dataDir).toMatch(/^\//);
    const machine = realHostEnvironment();
    expect(machine.networkInterfaces()['lo']?.[0]?.internal).toBe(true);
    expect((await machine.resolveHost('localhost'))[0]).toMatch(/^(127\.|::1)/);
    expect(() => machine.readFile('/no/such/file')).toThrow('ENOENT');
  });
});

describe('precedence', () => {
  const files = { '/srv/e2d.yaml': 'name: file\ndata-dir: /file\nhost: 10.0.0.9\n' };
  test('flag over variable over file over default', async () => {
    const config = await load({
      flags: { config: 'e2d.yaml', name: 'flag' },
      env: { E2D_NAME: 'variable', E2D_DATA_DIR: '/variable' },
      files,
    });
    expect(config).toMatchObject({ name: 'flag', dataDir: '/variable', host: '10.0.0.9' });
    expect(config.onExit).toBe('stop-etcd');
  });

  test('an empty variable or key is unset', async () => {
    const empty = { '/srv/e2d.yaml': 'host:\nname: ""\ndata-dir: /file\n' };
    const env = { E2D_CONFIG: '/srv/e2d.yaml', E2D_DATA_DIR: '', E2D_HEALTH_CHECK_TIMEOUT: '' };
    const config = await load({ env, files: empty });
    expect(config).toMatchObject({ name: null, dataDir: '/file', healthCheckTimeoutMs: 300_000 });
  });

  test('the file of --config is read, not that of E2D_CONFIG', async () => {
    const config = await load({
      flags: { config: '/srv/e2d.yaml' },
      env: { E2D_CONFIG: '/none.yaml' },
      files,
    });
    expect(config.name).toBe('file');
  });

  test('the last of a repeated flag wins, unless it is a list', async () => {
    const files = { '/a.yaml': 'host: 10.0.0.8', '/b.yaml': 'host: 10.0.0.9' };
    const flags = ['name=a', 'config=/a.yaml', 'bootstrap-addrs=b1', 'name=b', 'config=/b.yaml'];
    const given = [...flags, 'bootstrap-addrs=b2,b3', 'required-cluster-size=3'].map((flag) => {
      const [option = '', text = ''] = flag.split('=');
      return { option, origin: `--${option}`, text };
    });
    const line = { given, problems: [], warnings: [] };
    const config = await loadConfig(line, environment({ files }));
    expect(config).toMatchObject({ name: 'b', host: '10.0.0.9' });
    expect(config.bootstrapAddresses.map(({ host }) => host)).toEqual(['b1', 'b2', 'b3']);
  });

  test('the current variable name takes precedence over the old one', async () => {
    const config = await load({
      env: { E2D_HEALTHCHECK_TIMEOUT: '1m', E2D_HEALTH_CHECK_TIMEOUT: '2m' },
    });
    expect(config.healthCheckTimeoutMs).toBe(120_000);
  });
});

describe('all problems are reported at once', () => {
  test('from flags, variables, file and their combination', async () => {
    const message = await refusal({
      flags: { config: 'e2d.yaml', 'required-cluster-size': '3' },
      env: { E2D_LOG_LEVEL: 'loud', E2D_BOOTSTRAP_ADDR: '10.0.0.6' },
      files: { '/srv/e2d.yaml': 'dataDir: /x\nlearner-timeout: 5\npeer-cert: p.crt\n' },
    });
    expect(message.split('\n')).toEqual([
      'Found 9 problems:',
      '  - E2D_BOOTSTRAP_ADDR is not a known environment variable. Did you mean ' +
        'E2D_BOOTSTRAP_ADDRS?',
      '  - dataDir in /srv/e2d.yaml:1 is not an option. Did you mean data-dir?',
      expect.stringMatching(/^ {2}- learner-timeout in \/srv\/e2d.yaml:2 "5" must be a duration/),
      expect.stringMatching(/^ {2}- E2D_LOG_LEVEL "loud" must be trace, /),
      expect.stringMatching(/^ {2}- --required-cluster-size 3 needs --bootstrap-addrs/),
      expect.stringMatching(/^ {2}- peer-cert in \/srv\/e2d.yaml:3 is set without --peer-key/),
      expect.stringMatching(
        /^ {2}- peer-cert in \/srv\/e2d.yaml:3 turns on TLS, which also needs --ca/,
      ),
      expect.stringMatching(/turns on TLS, which also needs --server-cert and --server-key/),
      expect.stringMatching(/^ {2}- peer-cert in \/srv\/e2d.yaml:3 "\/srv\/p.crt" cannot be read/),
    ]);
  });

  test('a single problem is one plain sentence', async () => {
    expect(await refusal({ flags: { 'on-exit': 'x' } })).toBe(
      '--on-exit "x" must be stop-etcd, keep-etcd or leave.',
    );
  });
});

describe('TLS', () => {
  test('is complete with five files, and e2d uses the peer certificate as a client', async () => {
    const config = await load({
      flags: { ...allTlsFiles, 'ca-key': '/srv/ca.key' },
      files: readableTlsFiles,
    });
    const peer = { certFile: '/srv/peer.crt', keyFile: '/srv/peer.key' };
    expect(config.tls).toEqual({
      caCertFile: '/srv/ca.crt',
      peerCaCertFile: '/srv/ca.crt',
      clientCertAuth: true,
      migration: null,
      server: { certFile: '/srv/server.crt', keyFile: '/srv/server.key' },
      peer,
      client: peer,
    });
    expect(config.caKeyFile).toBe('/srv/ca.key');
    expect(config.urls.clientAdvertise).toBe('https://10.0.0.5:2379');
    expect(config.warnings).toEqual([]);
  });

  test('uses a separate client certificate if one is given', async () => {
    const flags = { ...allTlsFiles, 'client-cert': 'client.crt', 'client-key': 'client.key' };
    const { tls } = await load({ flags, files: readableTlsFiles });
    expect(tls?.client).toEqual({ certFile: '/srv/client.crt', keyFile: '/srv/client.key' });
  });

  const tlsFilesWithout = (...names: string[]) =>
    Object.fromEntries(Object.entries(allTlsFiles).filter(([name]) => !names.includes(name)));

  test.each([
    [
      tlsFilesWithout('ca-cert'),
      '--server-cert turns on TLS, which also needs --ca-cert to verify certificates.',
    ],
    [tlsFilesWithout('server-cert'), '--server-key is set without --server-cert.'],
    [tlsFilesWithout('server-key'), '--server-cert is set without --server-key.'],
    [tlsFilesWithout('peer-cert'), '--peer-key is set without --peer-cert.'],
    [tlsFilesWithout('peer-key'), '--peer-cert is set without --peer-key.'],
    [{ ...allTlsFiles, 'client-cert': 'client.crt' }, '--client-cert is set without --client-key.'],
    [
      tlsFilesWithout('server-cert', 'server-key'),
      '--ca-cert turns on TLS, which also needs --server-cert and --server-key for client ' +
        'connections.',
    ],
    [
      tlsFilesWithout('peer-cert', 'peer-key'),
      '--ca-cert turns on TLS, which also needs --peer-cert and --peer-key for peer connections.',
    ],
  ])('an incomplete set of files has a specific message: %#', async (flags, sentence) => {
    expect(await refusal({ flags, files: readableTlsFiles })).toBe(sentence);
  });

  test('peers can have a separate CA', async () => {
    const flags = { ...allTlsFiles, 'peer-ca-cert': 'client.crt' };
    const { tls } = await load({ flags, files: readableTlsFiles });
    expect(tls).toMatchObject({ caCertFile: '/srv/ca.crt', peerCaCertFile: '/srv/client.crt' });
  });

  test('allows clients without a certificate only on request, with a warning', async () => {
    const flags = { ...allTlsFiles, 'ca-key': 'ca.key', 'client-cert-auth': 'false' };
    const config = await load({ flags, files: readableTlsFiles });
    expect(config.tls?.clientCertAuth).toBe(false);
    expect(config.warnings).toEqual([
      expect.stringMatching(/^etcd does not require client certificates, because --client-cert/),
    ]);
  });

  test('does not warn about client certificates when TLS is off', async () => {
    expect((await load({ flags: { 'client-cert-auth': 'false' } })).warnings).toEqual([]);
  });

  test('--ca-key alone encrypts gossip and does not enable TLS', async () => {
    const config = await load({ flags: { 'ca-key': 'ca.key' }, files: readableTlsFiles });
    expect(config).toMatchObject({ tls: null, caKeyFile: '/srv/ca.key' });
  });

  test('warns that gossip is unencrypted if there is no gossip key', async () => {
    const config = await load({ flags: allTlsFiles, files: readableTlsFiles });
    expect(config.warnings).toEqual([expect.stringContaining('Gossip is not encrypted')]);
  });

  test('--gossip-key-file encrypts gossip without --ca-key', async () => {
    const config = await load({
      flags: { ...allTlsFiles, 'gossip-key-file': 'gossip.key' },
      files: { ...readableTlsFiles, '/srv/gossip.key': 'x' },
    });
    expect(config).toMatchObject({ gossipKeyFile: '/srv/gossip.key', caKeyFile: null });
    expect(config.warnings).toEqual([]);
  });
});

describe('the config file', () => {
  const from = (yaml: string) =>
    load({ flags: { config: 'e2d.yaml' }, files: { '/srv/e2d.yaml': yaml } });
  const refused = (yaml: string) =>
    refusal({ flags: { config: 'e2d.yaml' }, files: { '/srv/e2d.yaml': yaml } });

  test.each(['007', '1e3', 'true', 'null', '0x10', '2026-01-01'])(
    'keeps the name %s as a string',
    async (name) => {
      expect((await from(`name: ${name}\n`)).name).toBe(name);
    },
  );

  test('accepts a list as a YAML list or as a string', async () => {
    const seeds = [
      { host: '10.0.0.6', port: 7980 },
      { host: '2001:db8::7', port: 7981 },
    ];
    const yaml = 'required-cluster-size: 3\nbootstrap-addrs:';
    expect((await from(`${yaml} 10.0.0.6,[2001:db8::7]:7981`)).bootstrapAddresses).toEqual(seeds);
    expect(
      (await from(`${yaml}\n  - 10.0.0.6\n  - '[2001:db8::7]:7981'`)).bootstrapAddresses,
    ).toEqual(seeds);
  });

  test.each([
    ['- name', /line 1 must be "key: value"/],
    ['name', /line 1 must be "key: value"/],
    ['name: [a, b]', /name in .* must be a single value: ./],
    ['name: {a: b}', /must be a single value/],
    ['config: other.yaml', /config in .* is not allowed in a config file/],
    ['name: a\nname: b', /line 2 sets name a second time/],
    ['name: &x [*x]\n', /line 1 .* no earlier anchor/],
    ['name: a\n  b: c', /is not valid YAML/],
  ])('%j is refused', async (yaml, expected) => {
    expect(await refused(yaml)).toMatch(expected);
  });

  test.each(['', '# nothing\n', '---\n'])('%j is treated as empty', async (yaml) => {
    const warnings = ['No options are set in /srv/e2d.yaml.'];
    expect(await from(yaml)).toMatchObject({ name: null, warnings });
  });
});

describe('accepted with a warning', () => {
  const warningsOf = async (flags: Record<string, string>) => (await load({ flags })).warnings;
  test.each([
    [
      { 'etcd-extra-args': '--unsafe-no-fsync' },
      /--unsafe-no-fsync, which can make etcd lose writes/,
    ],
  ])('%j', async (flags, expected) => {
    const warnings = await warningsOf(flags as Record<string, string>);
    expect(warnings).toEqual([expect.stringMatching(expected)]);
  });

  test('an unknown E2D_ variable, while other variables are ignored', async () => {
    const env = {
      E2D_OF_OUR_SCRIPTS: 'x',
      ETCD_NAME: 'y',
      E2DX: 'z',
      E2D_PORT: 'tcp://10.0.0.1:1',
    };
    expect((await load({ env })).warnings).toEqual([
      'E2D_OF_OUR_SCRIPTS is not a known environment variable and is ignored.',
      'E2D_PORT is not a known environment variable and is ignored.',
    ]);
  });
});

describe('contradictory settings are reported', () => {
  test('other nodes with a cluster size of one, which would create separate clusters', async () => {
    const message = await toleratedMistake({ flags: { 'bootstrap-addrs': '10.0.0.6,10.0.0.7' } });
    expect(message).toMatch(/Set -n to 3, .* or omit --bootstrap-addrs/);
  });

  test('peer discovery without a cluster size', async () => {
    const flags = { 'peer-discovery': 'dns:etcd.internal' };
    expect(await refusal({ flags })).toMatch(
      /--peer-discovery is set, but the cluster size is not\. Set -n to 3, .* or use -n 1/,
    );
    const alone = await load({ flags: { ...flags, 'required-cluster-size': '1' } });
    expect(alone.requiredSize).toBe(1);
    const files = { '/state/identity.json': '{}' };
    const old = await load({ flags: { ...flags, 'state-dir': '/state' }, files });
    expect(old.warnings).toContainEqual(
      expect.stringMatching(/--peer-discovery is set, but the cluster size is not/),
    );
  });

  test('a misspelled variable, which leaves the intended one unset', async () => {
    const message = await toleratedMistake({ env: { E2D_SNAPSHOT_BACKUP_ULR: 's3://backups' } });
    expect(message).toMatch(/Did you mean E2D_SNAPSHOT_BACKUP_URL\?/);
  });
});

describe('without --config, the config file', () => {
  const files = {
    '/etc/e2d.yaml': 'name: own\nstate-dir: /own\n',
    '/etc/e2d/events.yaml':
      'name: events\ngossip-addr: :7981\nrequired-cluster-size: 3\nbootstrap-addrs: 10.0.0.6\n',
  };

  test('is the machine’s default file', async () => {
    expect(await load({ files })).toMatchObject({ name: 'own', stateDir: '/own' });
  });

  test.each<World>([
    { flags: { 'data-dir': '/other' } },
    { flags: { 'state-dir': '/other/e2d' } },
    { env: { E2D_DATA_DIR: '/other' } },
  ])('is not read for another node: %j', async (world) => {
    expect(await load({ ...world, files })).toMatchObject({ name: null, stateDir: '/other/e2d' });
  });

  test('is that of the named cluster, whose nodes share one gossip port', async () => {
    const config = await load({ flags: { 'cluster-name': 'events' }, files });
    expect(config).toMatchObject({
      name: 'events',
      bootstrapAddresses: [{ host: '10.0.0.6', port: 7981 }],
    });
    expect(await load({ env: { E2D_CLUSTER_NAME: 'events' }, files })).toEqual(config);
  });

  test('cannot be selected by both --config and --cluster-name', async () => {
    const flags = { 'cluster-name': 'events', config: '/etc/e2d.yaml' };
    expect(await refusal({ flags, files })).toContain('both select a config file');
  });

  test('is an error if it exists but is unreadable, unless the command is not about a node', async () => {
    const machine = environment({});
    const denied = {
      ...machine,
      readFile: () => {
        throw new Error('EACCES: permission denied');
      },
    };
    const flags = { given: [], problems: [], warnings: [] };
    const values = (isOfNode: boolean) =>
      loadValues({ help: 'e2d status --help', flags, isOfNode }, denied);
    await expect(values(true)).rejects.toThrow(
      'The default config file /etc/e2d.yaml cannot be read (EACCES: permission denied). ' +
        'Run the command as root',
    );
    expect((await values(false))['data-dir']).toBe('data');
  });
});

describe('a resource that does not exist yet is awaited', () => {
  test('and an unreadable file names the user who needs access', async () => {
    const readFile = (path: string) => {
      if (path !== '/etc/gossip.key') return Buffer.alloc(0);
      throw Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });
    };
    const flags = commandLine({ 'gossip-key-file': '/etc/gossip.key' });
    await expect(loadConfig(flags, { ...environment({}), readFile })).rejects.toMatchObject({
      code: 'E2D_NOT_READY',
      message: expect.stringContaining('denied). Give user ann read access.'),
    });
  });

  const errorOf = (world: World) => load(world).catch((error: unknown) => error);
  test.each<[string, World]>([
    ['a name', { flags: { host: 'db1' } }],
    ['an address', { flags: { 'ca-key': '/ca.key', ...allTlsFiles }, addresses: [] }],
    ['a key file', { flags: { 'gossip-key-file': '/keys/gossip' } }],
    [
      'the config file, even if the other options are invalid without it',
      { flags: { config: '/etc/e2d.yaml', 'required-cluster-size': '3' } },
    ],
  ])('%s', async (_, world) => {
    expect(await errorOf(world)).toMatchObject({ code: 'E2D_NOT_READY', exit: 1 });
  });

  test('unless there is also a real error', async () => {
    const flags = { host: 'db1', 'required-cluster-size': '3' };
    expect(await errorOf({ flags })).toMatchObject({ code: 'E2D_BAD_CONFIG', exit: 2 });
  });
});

test('extra arguments are split as in a shell, and variable names by commas', async () => {
  const { etcd } = await load({
    flags: {
      'etcd-extra-args': `--max-txn-ops=256 --log-level 'debug' --experimental="a b"`,
      'etcd-pass-env': 'ETCD_SNAPSHOT_COUNT, GOGC',
      'etcd-version': 'v3.6.6',
    },
  });
  expect(etcd.extraArgs).toEqual([
    '--max-txn-ops=256',
    '--log-level',
    'debug',
    '--experimental=a b',
  ]);
  expect(etcd.passEnv).toEqual(['ETCD_SNAPSHOT_COUNT', 'GOGC']);
  expect(etcd.version).toBe('3.6.6');
});
