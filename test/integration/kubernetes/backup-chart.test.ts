import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { readProjectFile } from '../../architecture/project-files.ts';
import { BackupProcess } from '../../support/backup-process.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { TestCluster } from '../../support/cluster.ts';
import { freePort } from '../../support/free-port.ts';
import { type ChartValues, hasHelm, renderBackupChart } from '../../support/kubernetes/helm.ts';
import { startPlainEtcd } from '../../support/plain-etcd.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const directory = temporaryDirectory('backup-chart');

const named = z.array(z.looseObject({ name: z.string(), value: z.string().optional() }));
const container = z.looseObject({ env: named, volumeMounts: named });
const podSpec = z.looseObject({ volumes: named, containers: z.tuple([container]) });

function render(values: ChartValues) {
  const objects = renderBackupChart(values).map(({ manifest }) => manifest);
  const specOf = (kind: string) => objects.find((one) => one.kind === kind)?.['spec'];
  const deployment = z.object({ template: z.object({ spec: podSpec }) });
  const pod = deployment.parse(specOf('Deployment')).template.spec;
  const env = Object.fromEntries(pod.containers[0].env.map(({ name, value }) => [name, value]));
  return { pod, env, specOf };
}

const ofKubeadm = ['etcd/ca.crt', 'apiserver-etcd-client.crt', 'apiserver-etcd-client.key'];
const ofRancher = ['server-ca.crt', 'client.crt', 'client.key'];
const url = 's3://backups/etcd';

describe.skipIf(!hasHelm)('the backup chart', () => {
  test.each([
    ['kubeadm', 'control-plane', '/etc/kubernetes/pki', ofKubeadm],
    ['k3s', 'etcd', '/var/lib/rancher/k3s/server/tls/etcd', ofRancher],
    ['rke2', 'etcd', '/var/lib/rancher/rke2/server/tls/etcd', ofRancher],
  ])('for %s reads only three files of a node with the role %s', (preset, role, path, files) => {
    const { pod, env } = render({ preset });
    expect(pod.volumes.flatMap((volume) => volume['hostPath'] ?? [])).toEqual(
      files.map((file) => ({ path: `${path}/${file}`, type: 'File' })),
    );
    expect(JSON.stringify(pod['affinity'])).toContain(`"node-role.kubernetes.io/${role}"`);
    const writable = pod.containers[0].volumeMounts.filter((mount) => !mount['readOnly']);
    expect(writable.map(({ name }) => name)).toEqual(['scratch', 'scratch']);
    expect(pod.volumes).toContainEqual({ name: 'scratch', emptyDir: { sizeLimit: '5Gi' } });
    expect(pod).toMatchObject({
      automountServiceAccountToken: false,
      securityContext: { runAsUser: 0 },
      containers: [{ securityContext: { capabilities: { drop: ['ALL'] } } }],
    });
    expect(env).toMatchObject({
      E2D_HTTP_ADDR: '127.0.0.1:7982',
      E2D_SNAPSHOT_ENCRYPTION: 'true',
      POD_SCRATCH_BYTES: String(5 * 2 ** 30),
    });
  });

  test.each([
    ['Set preset', { preset: '' }],
    ['Set backup.url', { backup: {} }],
    ['Set backup.encryptionKeySecret', { backup: { url } }],
    ['must outlive the pod', { backup: { url: 'file:///data/backups' } }],
    ['Remove as-of', { backup: { url: `${url}?as-of=2026-11-21T10:00:00Z`, encryption: false } }],
    ['as E2D_AWS_SECRET_KEY', { config: { 'aws-secret-key': 'secret' } }],
    ['Remove either', { tls: { existingSecret: 'etcd' } }],
  ])('refuses with "%s"', (message, values) => {
    expect(() => render({ preset: 'k3s', ...values })).toThrow(message);
  });

  test.each([
    [{ preset: 'rke2' }, ['DAC_OVERRIDE']],
    [{ preset: 'rke2', podSecurityContext: { runAsUser: 998 } }, undefined],
    [{ preset: 'kubeadm' }, undefined],
  ])('with %j adds the capabilities %j', (values, add) => {
    expect(render(values).pod.containers[0]['securityContext']).toEqual(
      expect.objectContaining({ capabilities: { drop: ['ALL'], ...(add && { add }) } }),
    );
  });

  test('keeps the key for reading when encryption is turned off', () => {
    const backup = { url, encryption: false, encryptionKeySecret: 'key' };
    expect(render({ preset: 'k3s', backup }).env).toMatchObject({
      E2D_SNAPSHOT_ENCRYPTION: 'false',
      E2D_SNAPSHOT_DECRYPTION_KEY_FILE: '/secrets/backup/backup.key',
    });
  });

  test('has the shipped alerts, which also notice a missing pod', () => {
    expect(readProjectFile('docs/deploy/helm/e2d-backup/files/alerts.yaml')).toBe(
      readProjectFile('docs/deploy/monitoring/alerts.yaml'),
    );
    const on = { enabled: true };
    const { env, specOf } = render({ preset: 'k3s', podMonitor: on, prometheusRule: on });
    expect(env['E2D_HTTP_ADDR']).toBe('0.0.0.0:7982');
    const rules = JSON.stringify(specOf('PrometheusRule'));
    expect(rules).toContain('absent(e2d_up{job=\\"chart/e2d-backup\\"})');
    writeFileSync(join(directory, 'rules.yaml'), rules);
    const check = spawnSync('promtool', ['check', 'rules', join(directory, 'rules.yaml')]);
    if (check.error === undefined) expect(check.status, `${check.stderr}`).toBe(0);
  });

  test('on IPv6, skips a restore test that does not fit, and restores keys without flags', async () => {
    const cluster = new TestCluster({ size: 1 });
    onTestFinished(() => cluster.destroy());
    const node = cluster.node(0);
    const binDir = process.env['E2D_ETCD_BIN_DIR'] ?? '';
    const at = (name: string) => join(directory, name);
    const ca = new CertificateAuthority();
    const { certificate, key } = ca.issue('etcd', ['::1']);
    writeFileSync(at('ca.crt'), ca.certificate);
    writeFileSync(at('tls.crt'), certificate);
    writeFileSync(at('tls.key'), key);
    const [etcdPort, httpPort] = [await freePort('::'), await freePort('::')];
    const flags = [
      `--listen-client-urls=http://${node.endpoint},https://[::1]:${etcdPort}`,
      ...['--cert-file', at('tls.crt'), '--key-file', at('tls.key')],
    ];
    await startPlainEtcd(cluster, node, binDir, { flags });
    const etcdctl = (...args: string[]) =>
      String(execFileSync(join(binDir, 'etcdctl'), [`--endpoints=${node.endpoint}`, ...args]));
    etcdctl('put', '/app/a', 'kept');
    mkdirSync(at('store'));
    writeFileSync(at('key'), randomBytes(32));
    // A restore test needs about 410 MiB, and 128 MiB stay free.
    execFileSync('fallocate', ['--posix', '--length', '500MiB', at('filler')]);
    const config = { 'snapshot-verify-interval': '4s' };
    const http = { expose: true, port: httpPort };
    const env = {
      ...render({ preset: 'k3s', config, http, scratch: { size: '1Gi' } }).env,
      POD_IP: '::1',
      ETCDCTL_ENDPOINTS: `https://127.0.0.1:${etcdPort}`,
      ETCDCTL_CACERT: at('ca.crt'),
      ETCDCTL_CERT: at('tls.crt'),
      ETCDCTL_KEY: at('tls.key'),
      E2D_CONTAINER: 'true',
      E2D_DATA_DIR: directory,
      E2D_SNAPSHOT_BACKUP_URL: `file://${at('store')}`,
      E2D_SNAPSHOT_ENCRYPTION_KEY_FILE: at('key'),
    };
    const backup = new BackupProcess([], env);
    onTestFinished(() => backup.destroy());
    await backup.until('the status and the log warn', async () =>
      [(await backup.report()).warnings.join(), backup.log].every((text) =>
        /a restore test needs .*scratch\.size/.test(text),
      ),
    );

    etcdctl('del', '/app/a');
    await backup.hasStored(3);
    expect(await (await fetch(`http://[::1]:${httpPort}/metrics`)).text()).toContain('e2d_up');
    onTestFinished(() => void vi.unstubAllEnvs());
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    vi.stubEnv('E2D_STATE_DIR', backup.stateDir);
    const restored = await callE2d('snapshot', 'restore-keys', '--prefix', '/app/', '--yes');
    expect(restored.exit, restored.err).toBe(0);
    vi.unstubAllEnvs();
    expect(etcdctl('get', '/app/a')).toContain('kept');

    rmSync(at('filler'));
    await backup.until('a restore test passes', async () => {
      return (await backup.report()).snapshots?.proof?.outcome === 'proven';
    });
  });
});
