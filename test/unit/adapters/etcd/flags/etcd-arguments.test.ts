import { describe, expect, test } from 'vitest';
import type { EtcdVersion } from '../../../../../src/adapters/etcd/binaries/etcd-version.ts';
import { defaultFlags } from '../../../../../src/adapters/etcd/flags/default-flags.ts';
import {
  type EtcdArgumentsInput,
  etcdArguments,
  withoutInitialCheck,
} from '../../../../../src/adapters/etcd/flags/etcd-arguments.ts';
import { etcdEnvironment } from '../../../../../src/adapters/etcd/flags/etcd-environment.ts';
import { extraArgumentProblems } from '../../../../../src/base/config/extra-arguments.ts';

const base: EtcdArgumentsInput = {
  name: 'n1',
  dataDir: '/var/lib/e2d',
  listenPeerUrls: ['http://10.0.0.1:2380'],
  advertisePeerUrls: ['http://10.0.0.1:2380'],
  listenClientUrls: ['http://10.0.0.1:2379', 'http://127.0.0.1:2379'],
  advertiseClientUrls: ['http://10.0.0.1:2379'],
  launch: {
    clusterState: 'new',
    initialCluster: 'n1=http://10.0.0.1:2380',
    clusterToken: 'token-1',
  },
  etcdVersion: '3.6.4',
};

function flagsOf(input: Partial<EtcdArgumentsInput>): Map<string, string> {
  const args = etcdArguments({ ...base, ...input });
  const flags = new Map(
    args.map((argument) => {
      expect(argument).toMatch(/^--[a-z]/);
      const [flag = '', ...value] = argument.slice(2).split('=');
      return [flag, value.join('=')];
    }),
  );
  expect(flags.size).toBe(args.length);
  return flags;
}

test('sets the node’s name, addresses and launch flags', () => {
  const flags = flagsOf({});
  expect(flags.get('name')).toBe('n1');
  expect(flags.get('data-dir')).toBe('/var/lib/e2d');
  expect(flags.get('listen-client-urls')).toBe('http://10.0.0.1:2379,http://127.0.0.1:2379');
  expect(flags.get('initial-cluster')).toBe('n1=http://10.0.0.1:2380');
  expect(flags.get('initial-cluster-state')).toBe('new');
  expect(flags.get('initial-cluster-token')).toBe('token-1');
});

test('a restart passes no token and lists no other member', () => {
  const flags = flagsOf({ launch: null });
  expect(flags.get('initial-cluster')).toBe('n1=http://10.0.0.1:2380');
  expect(flags.get('initial-cluster-state')).toBe('existing');
  expect(flags.has('initial-cluster-token')).toBe(false);
});

test('paths are absolute, so that adoption recognises them', () => {
  expect(flagsOf({ dataDir: 'data' }).get('data-dir')).toBe(`${process.cwd()}/data`);
});

describe('flags whose names differ between versions', () => {
  test.each<[EtcdVersion, string]>([
    ['3.4.23', 'experimental-corrupt-check-time'],
    ['3.5.4', 'experimental-corrupt-check-time'],
    ['3.5.30', 'experimental-compact-hash-check-enabled'],
    ['3.4.23', 'experimental-initial-corrupt-check'],
  ])('%s takes --%s', (etcdVersion, flag) => {
    expect(flagsOf({ etcdVersion }).has(flag)).toBe(true);
  });

  test.each<[EtcdVersion, string]>([
    ['3.4.10', 'experimental-watch-progress-notify-interval'],
    ['3.5.4', 'experimental-compact-hash-check-enabled'],
    ['3.5.30', 'feature-gates'],
    ['3.5.30', 'experimental-corrupt-check-time'],
    ['3.6.14', 'corrupt-check-time'],
    ['3.6.0', 'experimental-initial-corrupt-check'],
  ])('%s does not get --%s', (etcdVersion, flag) => {
    expect(flagsOf({ etcdVersion }).has(flag)).toBe(false);
  });

  test('3.6 gets the corruption checks as feature gates', () => {
    expect(flagsOf({ etcdVersion: '3.6.0' }).get('feature-gates')).toBe(
      'InitialCorruptCheck=true,CompactHashCheck=true',
    );
  });

  test('every default has a documented reason', () => {
    for (const { why, spellings } of defaultFlags) {
      expect(why.length).toBeGreaterThan(30);
      expect(spellings.length).toBeGreaterThan(0);
    }
  });
});

test.each<Partial<EtcdArgumentsInput>>([
  { extraArgs: ['--feature-gates=CompactHashCheck=false'] },
  { extraArgs: ['--experimental-compact-hash-check-enabled=false'], etcdVersion: '3.5.30' },
  { extraArgs: ['--auto-compaction-retention=0'] },
  { extraArgs: ['--auto-compaction-retention=72'] },
  { extraArgs: ['--auto-compaction-mode=revision', '--auto-compaction-retention=10'] },
  { passEnv: ['ETCD_FEATURE_GATES'] },
  { passEnv: ['ETCD_AUTO_COMPACTION_RETENTION'] },
])('keeps the full corruption check if the compaction check may not run: %j', (input) => {
  const flag = `${input.etcdVersion ? 'experimental-' : ''}corrupt-check-time`;
  expect(flagsOf(input).get(flag)).toBe('12h');
});

describe('extra arguments', () => {
  test('override the defaults, in every form that etcd accepts', () => {
    const extraArgs = ['--auto-compaction-retention=5m', '-metrics', 'basic', '--pre-vote=false'];
    const flags = flagsOf({ extraArgs: [...extraArgs, '--enable-pprof'] });
    expect(flags.get('auto-compaction-retention')).toBe('5m');
    expect(flags.get('metrics')).toBe('basic');
    expect(flags.get('pre-vote')).toBe('false');
    expect(etcdArguments({ ...base, extraArgs: ['--enable-pprof'] })).toContain('--enable-pprof');
  });

  test('values may hold an equals sign and be empty', () => {
    const flags = flagsOf({ extraArgs: ['--auth-token=jwt,pub-key=a.pem', '--cors='] });
    expect(flags.get('auth-token')).toBe('jwt,pub-key=a.pem');
    expect(flags.get('cors')).toBe('');
  });

  test('feature gates are merged gate by gate, and the operator’s values win', () => {
    const extraArgs = ['--feature-gates=CompactHashCheck=false,LeaseCheckpoint=true'];
    expect(flagsOf({ extraArgs }).get('feature-gates')).toBe(
      'InitialCorruptCheck=true,CompactHashCheck=false,LeaseCheckpoint=true',
    );
  });

  test.each([
    ['3.5.16', '--experimental-initial-corrupt-check'],
    ['3.6.4', '--feature-gates=InitialCorruptCheck=true'],
  ] as const)('S38: %s starts without a failed initial check, despite %s', (etcdVersion, flag) => {
    const launch = { ...base.launch!, isRestored: true } as const;
    const args = (input: EtcdArgumentsInput['launch']) =>
      etcdArguments({ ...base, etcdVersion, launch: input, extraArgs: [flag] }).join(' ');
    expect(args(launch)).toMatch(/initial-?corrupt/i);
    expect(args({ ...launch, isDisputed: true })).not.toMatch(/initial-?corrupt/i);
  });

  test('S38: no variable turns a failed initial check on again', () => {
    const environment = {
      PATH: '/bin',
      ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: 'true',
      ETCD_FEATURE_GATES: 'InitialCorruptCheck=true,CompactHashCheck=true',
    };
    expect(withoutInitialCheck(environment)).toEqual({
      PATH: '/bin',
      ETCD_FEATURE_GATES: 'CompactHashCheck=true',
    });
  });

  test('an old flag name replaces our default, because 3.6 refuses both together', () => {
    const extraArgs = [
      '--experimental-initial-corrupt-check=false',
      '--experimental-corrupt-check-time=1h',
    ];
    const flags = flagsOf({ extraArgs });
    expect(flags.get('feature-gates')).toBe('CompactHashCheck=true');
    expect(flags.has('corrupt-check-time')).toBe(false);
    expect(flags.get('experimental-corrupt-check-time')).toBe('1h');
  });

  test.each([
    'name',
    'data-dir',
    'wal-dir',
    'config-file',
    'force-new-cluster',
    'initial-cluster',
    'initial-cluster-token',
    'log-outputs',
  ])('--%s is refused, and every problem is named at once', (flag) => {
    const extraArgs = [`--${flag}=x`, 'stray'];
    expect(extraArgumentProblems(extraArgs)).toHaveLength(2);
    expect(() => etcdArguments({ ...base, extraArgs })).toThrow(
      expect.objectContaining({ code: 'E2D_BAD_ETCD_ARGS', exit: 2 }),
    );
  });
});

describe('TLS', () => {
  const files = { certFile: '/c.pem', keyFile: '/k.pem', trustedCaFile: '/ca.pem' };

  test('each role has its own files, and a CA turns on client certificate checks', () => {
    const flags = flagsOf({
      tls: { client: { certFile: '/s.pem', keyFile: '/s.key' }, peer: files },
    });
    expect(flags.get('cert-file')).toBe('/s.pem');
    expect(flags.has('client-cert-auth')).toBe(false);
    expect(flags.get('peer-trusted-ca-file')).toBe('/ca.pem');
    expect(flags.get('peer-client-cert-auth')).toBe('true');
  });

  test('omits --trusted-ca-file when there is no client CA', () => {
    // etcd requires client certificates whenever --trusted-ca-file is set, regardless of other
    // flags.
    const flags = flagsOf({ tls: { client: { certFile: '/s.pem', keyFile: '/s.key' } } });
    expect(flags.has('trusted-ca-file')).toBe(false);
  });

  test('--grpc-gateway replaces the default, and extra arguments still override it', () => {
    const mutual = { tls: { client: files }, listenClientUrls: ['https://10.0.0.1:2379'] };
    expect(flagsOf({ ...mutual, grpcGateway: true }).get('enable-grpc-gateway')).toBe('true');
    expect(flagsOf({ grpcGateway: false }).get('enable-grpc-gateway')).toBe('false');
    const extraArgs = ['--enable-grpc-gateway=true'];
    expect(flagsOf({ grpcGateway: false, extraArgs }).get('enable-grpc-gateway')).toBe('true');
  });

  test('client certificates can be required without naming users', () => {
    const flags = flagsOf({ tls: { client: { ...files, ignoresCommonNames: true }, peer: files } });
    expect(flags.get('trusted-ca-file')).toBe(files.trustedCaFile);
    expect(flags.get('client-cert-auth')).toBe('false');
    expect(flags.get('peer-client-cert-auth')).toBe('true');
  });

  test('the gRPC gateway is off when all clients need a certificate, unless requested', () => {
    const { trustedCaFile: _, ...withoutClientCa } = files;
    expect(flagsOf({}).has('enable-grpc-gateway')).toBe(false);
    expect(flagsOf({ tls: { client: withoutClientCa } }).has('enable-grpc-gateway')).toBe(false);
    const listenClientUrls = ['https://10.0.0.1:2379', 'https://127.0.0.1:2379'];
    const tls = { client: files };
    for (const etcdVersion of ['3.4.23', '3.5.0', '3.6.14'] as const) {
      const flags = flagsOf({ tls, listenClientUrls, etcdVersion });
      expect(flags.get('enable-grpc-gateway')).toBe('false');
    }
    const bothSchemes = [...listenClientUrls, 'http://10.0.0.1:2379'];
    expect(flagsOf({ tls, listenClientUrls: bothSchemes }).has('enable-grpc-gateway')).toBe(false);
    const extraArgs = ['--enable-grpc-gateway', '--client-cert-file=/gateway.pem'];
    const overridden = flagsOf({ tls, listenClientUrls, extraArgs });
    expect(overridden.get('enable-grpc-gateway')).not.toBe('false');
    expect(overridden.get('client-cert-file')).toBe('/gateway.pem');
    const passEnv = ['ETCD_ENABLE_GRPC_GATEWAY'];
    expect(flagsOf({ tls, listenClientUrls, passEnv }).has('enable-grpc-gateway')).toBe(false);
  });

  test.each([
    'client-cert-auth=false',
    'peer-client-cert-auth=false',
    'auto-tls',
    'trusted-ca-file=',
  ])('TLS checks cannot be disabled with --%s', (argument) => {
    expect(extraArgumentProblems([`--${argument}`])).toEqual([
      expect.stringContaining('is managed by e2d'),
    ]);
  });
});

describe('the environment', () => {
  const environment = {
    PATH: '/bin',
    ETCD_NAME: 'other',
    ETCD_SNAPSHOT_COUNT: '5',
    E2D_DO_ACCESS_TOKEN: 'secret',
    AWS_SECRET_ACCESS_KEY: 'secret',
    NOTIFY_SOCKET: '/run/notify',
    HTTPS_PROXY: 'http://proxy:3128',
    http_proxy: 'http://proxy:3128',
    GOMAXPROCS: '2',
    UNSET: undefined,
  };

  test('nothing of etcd, of e2d, of systemd and no credential leaks', () => {
    expect(etcdEnvironment(environment)).toEqual({ PATH: '/bin', GOMAXPROCS: '2' });
  });

  test('passes variables that are listed by name, and omits the matching default flag', () => {
    const passEnv = ['ETCD_AUTO_COMPACTION_RETENTION', 'ETCD_SNAPSHOT_COUNT'];
    expect(etcdEnvironment(environment, passEnv)).toHaveProperty('ETCD_SNAPSHOT_COUNT', '5');
    expect(flagsOf({ passEnv }).has('auto-compaction-retention')).toBe(false);
  });

  test('a variable that would rename the node is refused', () => {
    expect(extraArgumentProblems([], ['ETCD_NAME'])).toEqual([
      expect.stringContaining('--name is managed by e2d'),
    ]);
  });
});
