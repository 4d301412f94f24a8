import { describe, expect, test } from 'vitest';
import {
  findOption,
  type OptionName,
  optionNames,
  optionOf,
  variableOf,
} from '../../../../src/base/config/options.ts';
import { load, refusal } from './machine.ts';

/** At least one value that each option must refuse, and what the refusal must say. */
const wrong: Readonly<Record<OptionName, readonly (readonly [string, RegExp])[]>> = {
  name: [
    ['a,b', /letters, digits/],
    ['a=b', /letters, digits/],
    ['-a', /starting with a letter or digit/],
    ['a'.repeat(64), /at most 63/],
  ],
  'data-dir': [
    ['da\u0000ta', /a directory path/],
    [`/${'x'.repeat(120)}`, /control socket .* exceeds the limit of 107 bytes/],
  ],
  'wal-dir': [
    ['data', /cannot be .*, because e2d moves the data there/],
    ['data/member/log', /Use a directory outside/],
  ],
  'state-dir': [
    ['st\u0007ate', /a directory path/],
    [`/${'x'.repeat(120)}`, /control socket .* exceeds the limit of 107 bytes/],
  ],
  host: [
    ['10.0.0.5:2379', /without a port/],
    ['0.0.0.0', /other machines can reach/],
    ['::', /other machines can reach/],
    ['10.0.0.300', /IP address or a host name/],
    ['no-such-host', /Cannot resolve the host "no-such-host"/],
  ],
  'client-addr': [
    ['10.0.0.5:0', /an address such as/],
    ['10.0.0.5:65536', /an address such as/],
    ['10.0.0.5:http', /an address such as/],
    ['[2001:db8::5', /an address such as/],
    [':2380', /--client-addr and --peer-addr both use .*:2380/],
  ],
  'peer-addr': [
    ['a b', /an address such as/],
    ['[10.0.0.5]:2380', /an address such as/],
    [':7980', /--peer-addr and --gossip-addr both use/],
  ],
  'gossip-addr': [
    ['2379', /an address such as/],
    [':2379', /--client-addr and --gossip-addr both use/],
  ],
  'listen-client-addr': [['2379', /addresses or URLs/]],
  'listen-peer-addr': [['0.0.0.0:2379', /--client-addr and --listen-peer-addr both use/]],
  'listen-gossip-addr': [['0.0.0.0,::', /an address such as/]],
  'control-addr': [
    ['10.0.0.5:0', /an address such as/],
    [':7981', /requires mutual TLS/],
  ],
  'control-ca-cert': [['c\u0007a', /a file path/]],
  'http-addr': [['a b', /must be an address/]],
  'on-exit': [['stop', /stop-etcd, keep-etcd or leave/]],
  'required-cluster-size': [
    ['0', /1, 3, 5 or 7/],
    ['2', /1, 3, 5 or 7/],
    ['9', /1, 3, 5 or 7/],
    ['3.5', /1, 3, 5 or 7/],
    ['3', /needs --bootstrap-addrs/],
  ],
  'bootstrap-addrs': [
    [':7980', /addresses separated by commas/],
    ['10.0.0.5,10.0.0.6:x', /addresses separated by commas/],
    [',', /addresses separated by commas/],
    ['http://10.0.0.6:2380', /port 2380, which is etcd's peer port/],
    ['10.0.0.6:2379', /port 2379, which is etcd's client port/],
    ['n1=http://10.0.0.6:2380', /looks like etcd's --initial-cluster/],
  ],
  'gossip-label': [['two words', /letters, digits/]],
  'cluster-exists': [['existing', /true or false/]],
  'bootstrap-timeout': [
    ['30', /a duration from 1s to 576h/],
    ['-5m', /a duration/],
    ['500ms', /a duration from 1s/],
    ['577h', /to 576h/],
  ],
  'health-check-interval': [
    ['1M', /"M" is ambiguous/],
    ['0', /a duration from 100ms/],
    ['5m', /must be less than --health-check-timeout/],
  ],
  'health-check-timeout': [
    ['300', /The unit is missing/],
    ['0s', /a duration from 1s/],
  ],
  'learner-timeout': [['later', /a duration/]],
  'max-removals-per-hour': [
    ['-1', /a whole number from 0 to 1000/],
    ['1.5', /a whole number/],
    ['1.000', /The dot is ambiguous/],
    ['1001', /to 1000/],
  ],
  'defrag-max-stall': [
    ['soon', /a duration from 1s .*, or off/],
    ['0s', /a duration from 1s .*, or off/],
    ['10ms', /a duration from 1s/],
  ],
  'ca-cert': [
    ['/none.crt', /"\/none.crt" cannot be read \(ENOENT/],
    ['/none.crt', /also needs --server-cert and --server-key for client connections/],
    ['/none.crt', /also needs --peer-cert and --peer-key for peer connections/],
  ],
  'ca-key': [['/none.key', /cannot be read/]],
  'peer-ca-cert': [['/none.crt', /also needs --ca-cert to verify certificates/]],
  'server-cert': [
    ['/none.crt', /--server-cert is set without --server-key/],
    ['/none.crt', /also needs --ca-cert to verify certificates/],
    ['/none.crt', /also needs --peer-cert and --peer-key/],
  ],
  'server-key': [['/none.key', /--server-key is set without --server-cert/]],
  'peer-cert': [['/none.crt', /--peer-cert is set without --peer-key/]],
  'peer-key': [['/none.key', /--peer-key is set without --peer-cert/]],
  'client-cert': [['/none.crt', /--client-cert is set without --client-key/]],
  'client-key': [['/none.key', /--client-key is set without --client-cert/]],
  'tls-migration': [
    ['finish', /prepare or switch/],
    ['switch', /--tls-migration is set without TLS\. Also set --ca-cert/],
  ],
  'client-cert-login': [['maybe', /must be true or false/]],
  'grpc-gateway': [['maybe', /must be true or false/]],
  'client-cert-auth': [
    ['maybe', /must be true or false/],
    ['true', /--client-cert-auth is set without TLS, so no client certificate would be checked/],
  ],
  'gossip-key-file': [['/none.key', /--gossip-key-file "\/none.key" cannot be read/]],
  'etcd-user': [
    ['e2d', /--etcd-user is set without --etcd-password-file/],
    ['root:secret', /--etcd-user \(value hidden\) must be a user name, without a colon/],
  ],
  'etcd-password-file': [['/password', /--etcd-password-file is set without --etcd-user/]],
  'initial-auth': [['true', /--initial-auth is set without --etcd-user/]],
  'etcd-follow-installed': [['3.6', /true or false/]],
  'etcd-bin-dir': [['b\u0000in', /a directory path/]],
  'etcd-cache-dir': [['c\u0000', /a directory path/]],
  'etcd-version': [
    ['3', /an etcd version such as/],
    ['3.6.x', /an etcd version/],
    ['latest', /an etcd version/],
  ],
  'etcd-releases-url': [
    ['mirror.example', /URL that begins with https:\/\/ or http:\/\//],
    ['ftp://mirror.example', /URL that begins with/],
    ['https://', /URL that begins with/],
  ],
  'etcd-extra-args': [
    ['max-txn-ops=256', /etcd flags separated by spaces/],
    ['--max-txn-ops="256', /etcd flags separated by spaces/],
    ['--force-new-cluster', /--force-new-cluster is managed by e2d/],
    ['--metrics=basic --name x', /--name is managed by e2d/],
  ],
  'etcd-pass-env': [
    ['ETCD-X', /environment variable names/],
    ['A B', /environment variable names/],
    ['ETCD_FORCE_NEW_CLUSTER', /--force-new-cluster is managed by e2d/],
  ],
  'peer-discovery': [
    ['azure', /must be aws-autoscaling-group, ec2-tags:KEY=VALUE/],
    ['ec2-tags', /must be aws-autoscaling-group/],
    ['k8s-labels:namespace=db', /must be aws-autoscaling-group/],
    ['do-tags:etcd', /needs --do-access-token/],
  ],
  zone: [['a b', /must be/]],
  'k8s-endpoints': [
    ['etcd', /must be a namespace and a service name/],
    ['kube-system/ETCD', /such as kube-system\/etcd/],
  ],
  'do-access-token': [['a\nb', /text without control characters/]],
  'snapshot-backup-url': [
    ['/var/backup', /must be a URL that begins with file:\/\/, s3:\/\/, azblob:\/\/, gs:/],
    ['http://nyc3.digitaloceanspaces.com/bucket', /begins with file:\/\//],
    ['file://', /cannot be used\. The backup store URL "file:\/\/" has no directory\. Use file/],
    ['s3://bucket/key?region=x', /cannot be used\. .* "s3:\/\/bucket\/key" contains a query/],
    ['s3://ann:x@bucket/key', /cannot be used\. .* "s3:\/\/bucket\/key" contains a user name/],
    ['https://store.example/bucket', /cannot be used\. .* use s3:.* with --s3-endpoint/],
  ],
  'snapshot-interval': [
    ['60', /a duration/],
    ['25d', /to 576h/],
  ],
  'snapshot-compression': [['gzip', /true or false/]],
  'snapshot-schedule': [['daily', /a five-field cron expression/]],
  'aws-lifecycle-hooks': [['e2d-launch', /true or false/]],
  'control-store': [['s3', /true or false/]],
  'snapshot-encryption': [
    ['2', /true or false/],
    ['true', /needs --ca-key .* or --snapshot-encryption-key-file/],
  ],
  'snapshot-encryption-key-file': [['/none.key', /"\/none.key" cannot be read \(ENOENT/]],
  'snapshot-decryption-key-file': [['/none.key', /"\/none.key" cannot be read \(ENOENT/]],
  'snapshot-keep-all': [
    ['1 month', /Give them in days/],
    ['-1h', /a duration from 0/],
  ],
  'snapshot-keep-hourly': [['7', /a duration from 0 to 100y, such as .* 7d or 1y/]],
  'snapshot-keep-daily': [
    ['101y', /a duration from 0 to 100y/],
    ['6m', /means 6 minutes.* For 6 months, write the period as 180d/],
    ['3d', /inconsistent with --snapshot-keep-hourly \(7 d\)/],
  ],
  'snapshot-keep-count': [
    ['0', /a whole number from 1/],
    ['many', /a whole number from 1/],
  ],
  'snapshot-prune-ancestors': [['7d', /true or false/]],
  'backup-delay': [['now', /a duration from 1s to 576h, .*, or off/]],
  'backup-full-interval': [['off', /a duration from 1s/]],
  'restore-time-target': [['fast', /a duration from 1s to 576h, .*, or off/]],
  'backup-compaction': [['hourly', /true or false/]],
  'backup-max-requests': [['10', /a whole number from 1000/]],
  'snapshot-verify-interval': [
    ['never', /a duration from 1s to 576h, .*, or off/],
    ['500ms', /a duration from 1s/],
  ],
  'restore-policy': [['ask', /auto or manual/]],
  'restore-from': [['a\u0007b', /a URL or a path/]],
  'without-backups': [['maybe', /true or false/]],
  'restore-point': [
    ['10m', /latest, a revision, a time/],
    ['2026-11-21T10:00:00', /latest, a revision, a time/],
  ],
  'restore-presume-lost-after': [['soon', /duration|such as/]],
  's3-endpoint': [
    ['minio.example:9000', /begins with https:\/\/ or http:\/\//],
    ['s3://minio.example', /begins with https:\/\/ or http:\/\//],
  ],
  's3-kms-key-id': [['a\nb', /text without control characters/]],
  's3-host-style': [['path', /true or false/]],
  's3-ca-cert': [['a\nb', /a file path/]],
  'heartbeat-url': [['hc-ping.example/token', /begins with https:/]],
  's3-proxy': [['proxy:3128', /begins with http:/]],
  's3-region': [['eu central', /a region name/]],
  'azure-account': [['My Account', /a storage account name/]],
  'aws-access-key': [
    ['a\nb', /text without control characters/],
    ['AKIA1', /also needs --aws-secret-key/],
  ],
  'aws-secret-key': [
    ['a\nb', /text without control characters/],
    ['s', /also needs --aws-access-key/],
  ],
  'aws-role-session-name': [['a\nb', /text without control characters/]],
  'do-spaces-key': [
    ['a\nb', /text without control characters/],
    ['K1', /also needs --do-spaces-secret/],
  ],
  'do-spaces-secret': [
    ['a\nb', /text without control characters/],
    ['s', /also needs --do-spaces-key/],
  ],
  config: [['/none.yaml', /"\/none.yaml" cannot be read \(ENOENT/]],
  'cluster-name': [
    ['a b', /at most 63 letters/],
    ['events', /"\/etc\/e2d\/events.yaml" cannot be read \(ENOENT/],
  ],
  'log-level': [
    ['loud', /trace, debug, info, warn, error or fatal/],
    ['verbose', /trace, debug/],
  ],
  'log-format': [['text', /json, pretty or journal/]],
  observe: [['maybe', /true or false/]],
  verbose: [['maybe', /true or false/]],
};

const rows = optionNames.flatMap((name) => wrong[name].map((row) => [name, ...row] as const));

/** A release accepted these values, so only a strict check refuses them. */
const tolerated = /^(bootstrap-addrs \S*10\.0\.0\.6:23(79|80)|snapshot-keep-daily (6m|3d))$/;
const optionsFor = (name: string, value: string) => ({
  isStrict: tolerated.test(`${name} ${value}`),
});

describe('a wrong value is refused with its origin and the allowed values', () => {
  test.each(rows)('--%s %j', async (name, value, expected) => {
    const message = await refusal({ flags: { [name]: value } }, optionsFor(name, value));
    expect(message).toMatch(expected);
    expect(message).toContain(`--${name}`);
  });

  test.each(rows)('variable of %s as %j', async (name, value, expected) => {
    const message = await refusal({ env: { [variableOf(name)]: value } }, optionsFor(name, value));
    expect(message.replaceAll(variableOf(name), `--${name}`)).toMatch(expected);
    expect(message).toContain(variableOf(name));
  });

  const inFile = rows.filter(([name]) => !['config', 'cluster-name'].includes(name));
  test.each(inFile)('%s in a file as %j', async (name, value, expected) => {
    const message = await refusal(
      {
        flags: { config: 'e2d.yaml' },
        files: { '/srv/e2d.yaml': `${name}: ${JSON.stringify(value)}\n` },
      },
      optionsFor(name, value),
    );
    const origin = `${name} in /srv/e2d.yaml:1`;
    expect(message.replaceAll(origin, `--${name}`)).toMatch(expected);
    expect(message).toContain(origin);
  });
});

describe('old option names', () => {
  const former = optionNames.flatMap((name) =>
    (optionOf(name).formerly ?? []).map((old) => [old, name] as const),
  );
  test.each(former)('--%s is --%s', async (old, name) => {
    expect(findOption(old)).toBe(name);
    const [value = '', expected = /$/] = wrong[name][0] ?? [];
    const message = await refusal({ env: { [variableOf(old)]: value } });
    expect(message.replaceAll(variableOf(old), `--${name}`)).toMatch(expected);
    expect(message).toContain(`${variableOf(old)} is deprecated. Use ${variableOf(name)}`);
  });

  test.each([
    ['aws', 'aws-autoscaling-group'],
    ['digitalocean', 'do-tags'],
    ['DO', 'do-tags'],
  ])('--provider %s is %s, with the token as it was called then', async (provider, name) => {
    const flags = { provider, 'digitalocean-api-token': 'dop_v1_x', 'required-cluster-size': '3' };
    const { discovery } = await load({ flags });
    expect(discovery).toEqual({ methods: [{ name, argument: '' }], doToken: 'dop_v1_x' });
  });

  test('an invalid --provider is reported with its value', async () => {
    expect(await refusal({ flags: { provider: 'azure' } })).toContain(
      '--provider "azure" must be aws-autoscaling-group',
    );
  });
});

describe('secrets', () => {
  const secrets = optionNames.filter((name) => optionOf(name).secret);
  test('are marked as secret', () => {
    expect(secrets).toEqual([
      'etcd-extra-args',
      'do-access-token',
      'heartbeat-url',
      's3-proxy',
      'aws-access-key',
      'aws-secret-key',
      'do-spaces-key',
      'do-spaces-secret',
    ]);
  });
  test.each(secrets)('an invalid --%s is not printed', async (name) => {
    expect(await refusal({ flags: { [name]: 'hunter2\nx' } })).not.toContain('hunter2');
  });
  test('the lines of a broken config file are not printed', async () => {
    const message = await refusal({
      flags: { config: 'e2d.yaml' },
      files: { '/srv/e2d.yaml': 'name: m1\ndo-access-token: "hunter2\n' },
    });
    expect(message).toMatch(/\/srv\/e2d.yaml line \d is not valid YAML/);
    expect(message).not.toContain('hunter2');
  });
  test('the keys in a backup store URL are not printed', async () => {
    const url = 's3://user:hunter2@bucket/key?secret=hunter2';
    expect(await refusal({ flags: { 'snapshot-backup-url': url } })).not.toContain('hunter2');
  });
});
