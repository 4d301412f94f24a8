import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { finishDeadlineMs } from '../../machines/backup/lifetime.ts';
import { shutdown } from '../../machines/shutdown/machine.ts';
import { etcdArguments } from '../../src/adapters/etcd/flags/etcd-arguments.ts';
import { containerVariables } from '../../src/base/config/container.ts';
import { longestGapMs } from '../../src/base/config/cron.ts';
import { options } from '../../src/base/config/options.ts';
import { parseStoreUrl } from '../../src/base/config/store-url.ts';
import { findCommand, parseInvocation } from '../../src/cli/run-cli.ts';
import { etcdUnit } from '../../src/cluster/adoption/etcd-unit.ts';
import { longestFinishMs } from '../../src/cluster/shutdown/finish-backup.ts';
import { stopGraceMs } from '../../src/node/node-settings.ts';
import { readTemplate, templatePath } from '../support/aws/template.ts';
import { backupManifestSchema, manifestSchema } from '../support/kubernetes-shapes.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { load } from '../unit/base/config/machine.ts';
import { projectFiles, readFiles, readProjectFile } from './project-files.ts';

const variables = new Set([
  ...Object.keys(options).map((name) => `E2D_${name.replaceAll('-', '_').toUpperCase()}`),
  ...containerVariables,
]);

test('deployment files set only variables that e2d reads', () => {
  const unknown = readFiles(/^Dockerfile$|^docs\/deploy\//).flatMap(({ path, text }) =>
    [...text.matchAll(/\bE2D_\w+/g)]
      .filter(([name]) => !variables.has(name))
      .map(([name]) => `${path}: ${name}`),
  );
  expect(unknown).toEqual([]);
});

test('S30: every stop timeout outlasts a stop in which each step reaches its deadline', () => {
  const { states, implementations } = shutdown.machine;
  const context = { settings: { stopGraceMs } };
  const deadlinesMs = Object.entries(states['active']?.states ?? {})
    // A launch that is undone has served nothing, so it skips the backup.
    .filter(([name]) => name !== 'undoingIncompleteStart')
    .flatMap(([, state]) => Object.keys(state.config.after ?? {}))
    .map((name) => implementations.delays[name])
    .map((delay) => (typeof delay === 'function' ? delay({ context } as never, undefined) : delay));
  const longestS = deadlinesMs.reduce((sum: number, ms) => sum + Number(ms), 0) / 1000;
  expect(longestFinishMs).toBeLessThan(finishDeadlineMs);
  expect(readProjectFile('docs/operations/shutdown.md')).toContain(`at most ${longestS} s.`);

  const timeout =
    /(?:TimeoutStopSec=|terminationGracePeriodSeconds: |--stop-timeout |SIGTERM\. Allow )(\d+)/g;
  const timeouts = readFiles(/^Dockerfile$|^(docs|src)\//).flatMap(({ path, text }) =>
    [...text.matchAll(timeout)].map(([, seconds]) => ({ path, seconds: Number(seconds) })),
  );
  expect(timeouts.length).toBeGreaterThanOrEqual(7);
  expect(timeouts.filter(({ seconds }) => seconds <= longestS)).toEqual([]);
});

describe('the Dockerfile', () => {
  const lines = readProjectFile('Dockerfile').replaceAll('\\\n', ' ').split('\n');
  const argumentsOf = (instruction: string) =>
    lines
      .filter((line) => line.startsWith(`${instruction} `))
      .map((line) => line.split(/\s+/).slice(1));

  test('builds on a pinned release, and does not run as root', () => {
    expect(argumentsOf('ARG')[0]).toEqual([
      expect.stringMatching(/^BASE=node:26-bookworm-slim(@sha256:[\da-f]{64})?$/),
    ]);
    expect(argumentsOf('FROM').map(([image]) => image)).toEqual(['scratch', '$BASE', '$BASE']);
    expect(argumentsOf('USER')).toEqual([['node']]);
    expect(argumentsOf('HEALTHCHECK')).toHaveLength(1);
  });

  test('runs nothing in its last stage, which a release builds for other architectures', () => {
    const lastStage = lines.slice(lines.lastIndexOf('FROM $BASE'));
    expect(lastStage.filter((line) => /^(FROM|RUN) /.test(line))).toEqual(['FROM $BASE']);
  });

  test('copies only paths that exist and that .dockerignore allows', () => {
    const allowed = readProjectFile('.dockerignore').match(/^!.+$/gm) ?? [];
    const sources = argumentsOf('COPY')
      .filter(([first = '']) => !first.startsWith('--'))
      .flatMap((words) => words.slice(0, -1));
    const files = projectFiles();
    for (const source of sources) {
      expect(allowed).toContain(`!${source}`);
      expect(files.some((path) => path === source || path.startsWith(`${source}/`))).toBe(true);
    }
  });
});

describe('the systemd units', () => {
  const text = readProjectFile('docs/deploy/e2d.service');

  test('keep etcd running when e2d dies, and do not restart on a bad configuration', () => {
    expect(text.split('\n')).toEqual(
      expect.arrayContaining([
        'Type=notify',
        'TimeoutStartSec=infinity',
        'KillMode=process',
        'StateDirectory=e2d e2d.machine',
        'Restart=on-failure',
        'RestartPreventExitStatus=2',
        'ExecStart=/usr/local/bin/e2d run --config /etc/e2d.yaml',
      ]),
    );
  });

  test('for one cluster and for several differ only in the cluster name', () => {
    const named = text
      .replace('cluster manager', 'cluster manager for %i')
      .replace('StateDirectory=e2d ', 'StateDirectory=e2d/%i ')
      .replace('--config /etc/e2d.yaml', '--cluster-name %i');
    expect(readProjectFile('docs/deploy/e2d@.service')).toBe(named);
  });

  test('that wait for etcd do not delay boot, and still stop at shutdown', () => {
    const releasedUnit = etcdUnit({
      name: 'n1',
      dataDir: '/data',
      program: '/bin/true',
      args: [],
      variables: [],
      uid: 1,
      gid: 1,
    });
    const units = [releasedUnit, ...readFiles(/\.service$/).map((unit) => unit.text)];
    const notifyUnits = units.filter((unit) => unit.includes('\nType=notify\n'));
    expect(notifyUnits.length).toBeGreaterThanOrEqual(3);
    for (const unit of notifyUnits) {
      expect(unit.split('\n')).toEqual(
        expect.arrayContaining([
          'DefaultDependencies=no',
          'Requires=sysinit.target',
          'After=sysinit.target basic.target',
          'Conflicts=shutdown.target',
          'Before=shutdown.target',
        ]),
      );
    }
  });

  const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0;

  test.skipIf(!hasSystemd)('pass systemd-analyze verify and its security check', () => {
    const directory = temporaryDirectory('units');
    const names = ['e2d.service', 'e2d@events.service', 'e2d-backup.service'];
    const units = names.map((name) => join(directory, name));
    for (const unit of units) {
      const source = readProjectFile(`docs/deploy/${basename(unit).replace('@events', '@')}`);
      // Use a binary that exists on every machine.
      writeFileSync(unit, source.replace('/usr/local/bin/e2d', '/bin/true'));
    }
    const run = (...args: string[]) => spawnSync('systemd-analyze', args, { encoding: 'utf8' });
    const verified = run('verify', '--man=no', ...units);
    const unitWarnings = verified.stderr.split('\n').filter((line) => line.includes(directory));
    expect([verified.status, unitWarnings]).toEqual([0, []]);
    // The threshold is in tenths, so this is 2.5 on a scale of 10.
    const securityCheck = run('security', '--offline=true', '--threshold=25', ...units);
    expect(securityCheck.status, securityCheck.stdout + securityCheck.stderr).toBe(0);
  });
});

const manifests = ['daemonset.yaml', 'static-pod.yaml'];

test('every example has a backup store placeholder, which e2d rejects until it is replaced', () => {
  // The CloudFormation template fills in the bucket that it creates.
  const pages = readFiles(
    /^docs\/(install\.md|operations\/systemd\.md|deploy\/(?!backup-|aws-cloud)[\w-]+\.yaml)$/,
  );
  const examples = pages.flatMap(({ text }) => [
    ...(text.match(/^required-cluster-size: .*\n(.*\n)*?(YAML|#.*)$/gm) ?? []),
    ...(text.match(/^ +env:\n( +(#|- \{).*\n)+/gm) ?? []),
  ]);
  const urls = pages.flatMap(({ text }) => text.match(/s3:\/\/[^"\s]+/g) ?? []);
  expect(urls.length).toBeGreaterThanOrEqual(examples.length);
  expect(examples).toHaveLength(2 + manifests.length);
  for (const url of urls) {
    expect(() => parseStoreUrl(url)).toThrow('invalid bucket name "BUCKET"');
  }
});

const tlsFiles = (directory: string) =>
  Object.fromEntries(
    ['ca', 'server', 'peer', 'client', 'gossip', 'backup']
      .flatMap((name) => [`${directory}/${name}.crt`, `${directory}/${name}.key`])
      .map((path) => [path, 'PEM']),
  );

const hasCfnLint = spawnSync('sh', ['-c', 'command -v cfn-lint']).status === 0;

test.runIf(hasCfnLint)('cfn-lint accepts the CloudFormation template', () => {
  const { status, stdout } = spawnSync('cfn-lint', ['--include-checks', 'I', '-t', templatePath]);
  expect({ status, findings: String(stdout) }).toEqual({ status: 0, findings: '' });
});

test('the template keeps its bucket, and no timeout or health check costs a member', () => {
  const { bucket, group } = readTemplate();
  expect(bucket).toMatchObject({ DeletionPolicy: 'Retain', UpdateReplacePolicy: 'Retain' });
  expect(group).toMatchObject({
    HealthCheckType: 'EC2',
    LifecycleHookSpecificationList: [{ DefaultResult: 'CONTINUE' }, { DefaultResult: 'ABANDON' }],
    InstanceLifecyclePolicy: { RetentionTriggers: { TerminateHookAbandon: 'retain' } },
  });
});

test('the user data sets HOME before it runs e2d, because cloud-init does not', () => {
  expect(readTemplate().userData).toMatch(/^export HOME=.*^e2d /ms);
});

test('the options in the template are valid, and enable TLS and encrypted snapshots', async () => {
  const [, text = ''] = /<< 'END'\n(.*)^END$/ms.exec(readTemplate().userData) ?? [];
  const config = await load(
    {
      files: { ...tlsFiles('/var/lib/e2d/pki'), '/etc/e2d.yaml': text },
    },
    { isStrict: true },
  );
  expect(config).toMatchObject({
    requiredSize: 3,
    answersLifecycleHooks: true,
    snapshots: { encryptionKeyFile: { kind: 'ca-key' } },
  });
  expect(config.tls).not.toBeNull();
  expect(config.warnings).toEqual([]);
});

describe.each(manifests)('%s', (name) => {
  // Kubernetes follows YAML 1.1, and reads 0400 as an octal number.
  const documents = parseAllDocuments(readProjectFile(`docs/deploy/${name}`), { version: '1.1' });
  const parsed = documents.map((document) => manifestSchema.parse(document.toJS()));
  const pods = parsed.flatMap((one) => {
    if (one.kind === 'Pod') return [one.spec];
    return one.kind === 'DaemonSet' ? [one.spec.template.spec] : [];
  });
  const [pod] = pods;
  if (pod === undefined) throw new Error(`${name} has no pod`);

  test('has only fields that Kubernetes knows', () => {
    expect(documents.flatMap(({ errors }) => errors)).toEqual([]);
    expect(pods).toHaveLength(1);
  });

  test('mounts exactly the volumes that it defines', () => {
    const { containers, initContainers = [], volumes } = pod;
    const mounted = [...containers, ...initContainers].flatMap(({ volumeMounts }) => volumeMounts);
    expect(new Set(mounted.map((one) => one.name))).toEqual(
      new Set(volumes.map((one) => one.name)),
    );
  });

  test('keeps its data on the host, and bases readiness on its own member', () => {
    expect(pod.volumes[0]?.hostPath?.path).toMatch(/^\/var\/lib\/(e2d|etcd)$/);
    expect(pod.containers[0].readinessProbe).toMatchObject(
      name === 'daemonset.yaml'
        ? { exec: { command: ['e2d-ready', '--or-spare', '--strict'] } }
        : { httpGet: { path: '/member' } },
    );
  });

  test('passes the node options to commands that run in the pod', async () => {
    const [{ args, env }] = pod.containers;
    expect(args).toEqual(['run']);
    const given = env.flatMap(({ name, value }) =>
      value === undefined ? [] : [[name, value.replace('BUCKET', 'backups')]],
    );
    const directory = /^(.*)\/ca\.crt$/.exec(Object.fromEntries(given).E2D_CA_CERT)?.[1] ?? '';
    const config = await load(
      { env: Object.fromEntries(given), files: tlsFiles(directory) },
      { isStrict: true },
    );
    expect(config).toMatchObject({ requiredSize: 3, http: { port: 7982 } });
    expect(config.tls).not.toBeNull();
    expect(config.snapshots?.encryptionKeyFile?.path).toBe(`${directory}/backup.key`);
  });

  test('names the member after its node', () => {
    const variable = pod.containers[0].env.find((one) => one.name === 'E2D_NAME');
    expect(variable?.valueFrom?.fieldRef.fieldPath).toBe('spec.nodeName');
  });
});

test("the DaemonSet's Service does not select pods, because a spare is ready too", () => {
  const text = readProjectFile('docs/deploy/daemonset.yaml');
  const all = parseAllDocuments(text, { version: '1.1' }).map((one) =>
    manifestSchema.parse(one.toJS()),
  );
  const service = all.find((one) => one.kind === 'Service');
  expect(service?.spec).not.toHaveProperty('selector');
  const { namespace, name } = service?.metadata ?? {};
  expect(text).toContain(`{ name: E2D_K8S_ENDPOINTS, value: ${namespace}/${name} }`);
});

test("the static pod keeps the flags and the annotation of kubeadm's etcd", () => {
  const pod = manifestSchema.parse(parse(readProjectFile('docs/deploy/static-pod.yaml')));
  if (pod.kind !== 'Pod') throw new Error(`static-pod.yaml holds a ${pod.kind}`);
  expect(Object.keys(pod.metadata.annotations ?? {})).toEqual([
    'kubeadm.kubernetes.io/etcd.advertise-client-urls',
  ]);
  const extra = pod.spec.containers[0].env.find(({ name }) => name === 'E2D_ETCD_EXTRA_ARGS');
  const args = etcdArguments({
    ...{ name: 'cp1', dataDir: '/data', launch: null, etcdVersion: '3.6.5' },
    ...{ listenPeerUrls: [], advertisePeerUrls: [], listenClientUrls: [], advertiseClientUrls: [] },
    extraArgs: extra?.value?.split(' ') ?? [],
  });
  expect(args).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^--feature-gates=.*InitialCorruptCheck=true/),
      '--listen-metrics-urls=http://127.0.0.1:2381',
      '--snapshot-count=10000',
      '--watch-progress-notify-interval=5s',
    ]),
  );
});

test('the Kubernetes backup job runs a valid command and uses only mounted paths', () => {
  const text = readProjectFile('docs/deploy/backup-cronjob.yaml');
  const [claim, job] = parseAllDocuments(text, { version: '1.1' }).map((document) =>
    backupManifestSchema.parse(document.toJS()),
  );
  if (claim?.kind !== 'PersistentVolumeClaim' || job?.kind !== 'CronJob') throw new Error(text);
  expect(longestGapMs(job.spec.schedule)).toBe(6 * 3_600_000);
  const { containers, volumes } = job.spec.jobTemplate.spec.template.spec;
  const [{ args, env, volumeMounts }] = containers;
  expect(volumeMounts.map(({ name }) => name)).toEqual(volumes.map(({ name }) => name));
  expect(volumes[0]?.persistentVolumeClaim?.claimName).toBe(claim.metadata.name);
  const command = findCommand(args);
  if (command === undefined) throw new Error(`there is no e2d ${args.join(' ')}`);
  const { flags } = parseInvocation(command, args.slice(command.words.length));
  expect(flags.problems).toEqual([]);
  const paths = [...env, ...flags.given.map(({ text: value }) => ({ value }))]
    .map(({ value = '' }) => value)
    .filter((value) => value.startsWith('/'));
  const mounts = volumeMounts.map(({ mountPath }) => mountPath);
  expect(paths.filter((path) => !mounts.some((mount) => path.startsWith(mount)))).toEqual([]);
});
