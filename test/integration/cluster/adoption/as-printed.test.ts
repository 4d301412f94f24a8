import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bootBlocker } from '../../../support/booted-machine.ts';
import { cacheDir, etcd34 } from '../../../support/etcd-versions.ts';
import { printed } from '../../../support/printed-blocks.ts';
import { AdoptingMachine } from './adopting-machine.ts';
import { issueCertificates, startKubelet, staticPod } from './kubelet.ts';

/** The unit that distributions ship. It has no flags, so the member advertises localhost. */
const unit = `[Service]
Type=notify
User=etcd
Environment=ETCD_DATA_DIR=/var/lib/etcd/default ETCD_NAME=machine
ExecStart=/usr/local/bin/etcd
Restart=always
[Install]
WantedBy=multi-user.target
`;

/** The first e2d embedded etcd with these settings, under a random name. */
const goE2dUnit = `[Service]
ExecStart=/opt/first/etcd --name 5f3a91c2 --data-dir /var/lib/e2d --listen-client-urls http://127.0.0.5:2379 \\
  --advertise-client-urls http://127.0.0.5:2379 --listen-peer-urls http://127.0.0.5:2380 \\
  --initial-advertise-peer-urls http://127.0.0.5:2380 --initial-cluster 5f3a91c2=http://127.0.0.5:2380 \\
  --initial-cluster-token etcd-cluster --strict-reconfig-check --enable-v2=false
[Install]
WantedBy=multi-user.target
`;

describe.skipIf(bootBlocker() !== null)('the migration guides', () => {
  let machine: AdoptingMachine;

  beforeAll(async () => {
    machine = await AdoptingMachine.boot();
  });

  afterAll(() => machine.end());

  const stopEtcd = () =>
    machine.run(`systemctl disable --now etcd; kill $(pgrep --exact etcd)
      while pgrep --exact etcd; do sleep 0.1; done`);

  test('adopt a packaged etcd, change its peer URL, and roll back', async () => {
    await machine.run(
      'install -d -o etcd /var/lib/etcd; cat > /etc/systemd/system/etcd.service',
      unit,
    );
    await machine.run('systemctl enable --now etcd; etcdctl put a 1');
    const block = printed('docs/migration/plain-etcd.md: Migrate from plain etcd');
    await machine.run('openssl rand 32 > backup.key; install -d -o etcd /srv/backups/etcd');
    const output = await machine.run(
      block
        .replace('--yes', '--yes --host 127.0.0.5')
        .replace('s3://BUCKET', 'file:///srv/backups'),
    );
    expect(output).toContain('e2d now manages machine.');
    await machine.run(
      'until e2d snapshot show latest | grep "encrypted with key"; do sleep 1; done',
    );
    const etcdctl = 'etcdctl --endpoints 127.0.0.5:2379';
    await machine.run(
      `until ${etcdctl} member list | grep http://127.0.0.5:2380; do sleep 0.2; done`,
    );
    expect(await machine.run(`${etcdctl} get --print-value-only a`)).toBe('1');
    const undoOutput = await machine.run(
      printed('docs/migration/plain-etcd.md: Reverse the migration'),
    );
    expect(undoOutput).toContain('ActiveState=activating');
    expect(await machine.run(`${etcdctl} get --keys-only --prefix /`)).toBe('');
    await stopEtcd();
  });

  test('adopt the data of the first e2d, and roll back to plain etcd', async () => {
    const binDir = join(cacheDir, etcd34);
    await machine.run('mkdir /opt/first');
    for (const binary of ['etcd', 'etcdctl']) {
      await machine.copy(join(binDir, binary), `/opt/first/${binary}`);
    }
    const service = '/etc/systemd/system/e2d.service';
    await machine.run(`chmod a+rx /opt/first/*; cp ${service} /opt/e2d.service
      rm -rf /var/lib/e2d /etc/e2d.yaml ${service}.d`);
    await machine.run(`cat > ${service}`, goE2dUnit);
    const etcdctl = '/opt/first/etcdctl --endpoints 127.0.0.5:2379';
    await machine.run(`systemctl daemon-reload; systemctl enable --now e2d
      until ${etcdctl} put a 2; do sleep 0.2; done; ${etcdctl} put /_e2d/Cluster/1 gob`);
    await machine.run(printed('docs/migration/go-e2d.md: Adopt the members'));
    await machine.run(`cp /opt/e2d.service ${service}; systemctl daemon-reload`);
    const block = printed('docs/migration/go-e2d.md: Adopt the members, 2');
    await machine.run(block.replace('--yes', '--yes --etcd-bin-dir /opt/first'));
    expect(await machine.run(`${etcdctl} get --print-value-only a`)).toBe('2');
    expect(await machine.run('e2d status')).toMatch(/This node: 5f3a91c2 .*etcd 3\.4\.23/);
    await machine.run(printed('docs/migration/go-e2d.md: Reverse the migration'));
    expect(await machine.run(`${etcdctl} get --print-value-only a`)).toBe('2');
    await stopEtcd();
  });

  test('adopt the etcd of kubeadm, and roll back', async () => {
    await startKubelet(machine);
    const pki = '/etc/kubernetes/pki/etcd';
    await machine.run(
      `rm -f /etc/e2d.yaml; ${issueCertificates(pki, 'etcd-ca', { server: '127.0.0.6' })}`,
    );
    const pod = staticPod('etcd', [
      ...['etcd', '--name=cp1', '--data-dir=/var/lib/etcd/cp1', '--client-cert-auth=true'],
      ...['--listen-client-urls=https://127.0.0.6:2379', '--peer-client-cert-auth=true'],
      ...['--advertise-client-urls=https://127.0.0.6:2379', `--cert-file=${pki}/server.crt`],
      ...['--listen-peer-urls=https://127.0.0.6:2380', `--key-file=${pki}/server.key`],
      ...[
        '--initial-advertise-peer-urls=https://127.0.0.6:2380',
        `--trusted-ca-file=${pki}/ca.crt`,
      ],
      ...['--initial-cluster=cp1=https://127.0.0.6:2380', `--peer-cert-file=${pki}/server.crt`],
      ...[`--peer-key-file=${pki}/server.key`, `--peer-trusted-ca-file=${pki}/ca.crt`],
    ]);
    // As in the CIS benchmark, only the directory belongs to etcd. Everything else belongs to root.
    await machine.run(`install -d -m 700 -o etcd -g etcd /var/lib/etcd /var/lib/etcd/cp1
      cd /etc/kubernetes/pki; for end in crt key; do
        cp etcd/server.$end apiserver-etcd-client.$end
      done`);
    await machine.run('cat > /etc/kubernetes/manifests/etcd.yaml', pod);
    const etcdctl = `etcdctl --endpoints https://127.0.0.6:2379 --cacert ${pki}/ca.crt --cert ${pki}/server.crt --key ${pki}/server.key`;
    await machine.run(`until ${etcdctl} put a 3; do sleep 0.2; done`);
    expect(await machine.run('e2d adopt --dry-run')).toContain('no backup store is configured');
    await machine.run(printed('docs/migration/kubeadm.md: Create a backup key'));
    await machine.run('mkdir -p /srv/backups/kubernetes');
    const adopt = printed('docs/migration/kubeadm.md: Adopt the members');
    const output = await machine.run(adopt.replace('s3://BUCKET', 'file:///srv/backups'));
    expect(output).toMatch(/e2d now manages cp1\.\nBackup: .* Keep a copy of the key outside/);
    await machine.run(
      'until e2d snapshot show latest | grep "encrypted with key"; do sleep 1; done',
    );
    expect(await machine.run(`${etcdctl} get --print-value-only a`)).toBe('3');
    await machine.run(printed('docs/migration/kubeadm.md: Before the next Kubernetes upgrade'));
    await machine.run(`cd /etc/kubernetes/pki; systemctl start apiserver-etcd-client
      ! cmp apiserver-etcd-client.crt etcd/server.crt
      openssl verify -CAfile etcd/ca.crt apiserver-etcd-client.crt`);
    await machine.run(printed('docs/migration/kubeadm.md: Reverse the migration'));
    await machine.run(`until ${etcdctl} get --print-value-only a | grep 3; do sleep 0.2; done`);
  });
});
