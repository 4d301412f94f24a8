import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bootBlocker } from '../../../support/booted-machine.ts';
import { AdoptingMachine } from './adopting-machine.ts';
import { issueCertificates, startKubelet, staticPod } from './kubelet.ts';

const hosts = { n1: '127.0.0.11', n2: '127.0.0.12', n3: '127.0.0.13' };
const nodes = Object.entries(hosts).map(([name, host]) => ({ name, host }));
const pki = '/etc/kubernetes/pki/etcd';

function etcdctlEnv(port: number, directory: string): string {
  const endpoints = nodes.map(({ host }) => `https://${host}:${port}`).join();
  return [
    `ETCDCTL_ENDPOINTS=${endpoints} ETCDCTL_CACERT=${directory}/ca.crt`,
    `ETCDCTL_CERT=${directory}/n1.crt ETCDCTL_KEY=${directory}/n1.key`,
  ].join(' ');
}

/** The flags that kubeadm writes into its manifest. */
function kubeadmCommand(name: string, host: string): readonly string[] {
  return [
    'etcd',
    `--advertise-client-urls=https://${host}:2379`,
    `--cert-file=${pki}/${name}.crt`,
    '--client-cert-auth=true',
    `--data-dir=/var/lib/etcd-${name}`,
    '--experimental-initial-corrupt-check=true',
    '--experimental-watch-progress-notify-interval=5s',
    `--initial-advertise-peer-urls=https://${host}:2380`,
    `--initial-cluster=${nodes.map((one) => `${one.name}=https://${one.host}:2380`).join()}`,
    `--key-file=${pki}/${name}.key`,
    `--listen-client-urls=https://${host}:2379`,
    `--listen-metrics-urls=http://${host}:2381`,
    `--listen-peer-urls=https://${host}:2380`,
    `--name=${name}`,
    `--peer-cert-file=${pki}/${name}.crt`,
    '--peer-client-cert-auth=true',
    `--peer-key-file=${pki}/${name}.key`,
    `--peer-trusted-ca-file=${pki}/ca.crt`,
    '--snapshot-count=10000',
    `--trusted-ca-file=${pki}/ca.crt`,
  ];
}

/**
 * A fake etcd-manager. It configures etcd only through environment variables, and restarts etcd
 * whenever it exits.
 */
function etcdManagerScript(name: string, host: string): string {
  const directory = `/mnt/master-${name}`;
  const [clients, peers] = ['clients', 'peers'].map((side) => `${directory}/pki/AbCd/${side}`);
  const cluster = nodes.map((one) => `${one.name}=https://${one.host}:2380`).join();
  return `#!/bin/bash
export ETCD_DATA_DIR=${directory}/data/AbCd ETCD_NAME=${name} ETCD_LOGGER=zap ETCD_LOG_OUTPUTS=stdout
export ETCD_LISTEN_PEER_URLS=https://${host}:2380 ETCD_LISTEN_CLIENT_URLS=https://${host}:4001
export ETCD_ADVERTISE_CLIENT_URLS=https://${host}:4001
export ETCD_INITIAL_ADVERTISE_PEER_URLS=https://${host}:2380 ETCD_INITIAL_CLUSTER=${cluster}
export ETCD_INITIAL_CLUSTER_STATE=new ETCD_INITIAL_CLUSTER_TOKEN=AbCd ETCD_ENABLE_V2=false
export ETCD_STRICT_RECONFIG_CHECK=true ETCD_CLIENT_CERT_AUTH=true ETCD_PEER_CLIENT_CERT_AUTH=true
export ETCD_TRUSTED_CA_FILE=${clients}/ca.crt ETCD_CERT_FILE=${clients}/server.crt
export ETCD_KEY_FILE=${clients}/server.key ETCD_PEER_TRUSTED_CA_FILE=${peers}/ca.crt
export ETCD_MANAGER_DAILY_BACKUPS_RETENTION=90d
export ETCD_PEER_CERT_FILE=${peers}/me.crt ETCD_PEER_KEY_FILE=${peers}/me.key
trap 'kill -KILL $!; exit' TERM
while true; do /usr/local/bin/etcd & wait $!; done
`;
}

describe.skipIf(bootBlocker() !== null)('a Kubernetes node', () => {
  let machine: AdoptingMachine;

  beforeAll(async () => {
    machine = await AdoptingMachine.boot();
    // With one thread, etcd spends less CPU time looking for work.
    await machine.run('systemctl set-environment GOMAXPROCS=1');
    await startKubelet(machine);
  });

  afterAll(() => machine.end());

  const adoptAll = async (flags: (name: string) => string, clientEnv: string) => {
    for (const { name } of nodes) {
      const output = await machine.run(
        `e2d adopt --yes --cluster-name ${name} ${flags(name)} 2>&1`,
      );
      expect(output).toContain(`e2d now manages ${name}.`);
      await machine.hasWritten(5);
    }
    expect(await machine.lostWrites(clientEnv)).toBe('');
    const status = await machine.run('e2d status --cluster-name n1 --wait');
    expect(status).toContain('healthy');
  };

  test('e2d adopts the etcd of kubeadm and releases it again', async () => {
    const clientEnv = etcdctlEnv(2379, pki);
    await machine.run(issueCertificates(pki, 'etcd-ca', hosts));
    for (const { name, host } of nodes) {
      const pod = staticPod(`etcd-${name}`, kubeadmCommand(name, host));
      await machine.run(`cat > /etc/kubernetes/manifests/etcd-${name}.yaml`, pod);
    }
    await machine.startWriter(clientEnv);
    await adoptAll((name) => `--data-dir /var/lib/etcd-${name}`, clientEnv);
    await machine.run('test -z "$(ls /etc/kubernetes/manifests)"');
    for (const { name } of nodes) {
      const manifest = `/etc/kubernetes/manifests/etcd-${name}.yaml`;
      await machine.run(`e2d release --yes --cluster-name ${name} --manifest ${manifest}`);
      await machine.hasWritten(5);
      await machine.run(`until ${clientEnv} etcdctl endpoint health; do sleep 0.2; done`);
    }
    expect(await machine.lostWrites(clientEnv)).toBe('');
    await machine.stopWriter();
    await machine.run(
      'rm /etc/kubernetes/manifests/* /etc/e2d/*; while pgrep --exact etcd; do sleep 0.1; done',
    );
  });

  test('e2d adopts the etcd of etcd-manager only when given the manager’s manifest', async () => {
    const clientEnv = etcdctlEnv(4001, '/srv/clients');
    await machine.run(
      `${issueCertificates('/srv/clients', 'etcd-clients-ca', hosts)} ${issueCertificates('/srv/peers', 'etcd-peers-ca', hosts)}`,
    );
    for (const { name, host } of nodes) {
      const directory = `/mnt/master-${name}`;
      await machine.run(
        `install -d -m 700 ${directory}/data ${directory}/pki/AbCd/{clients,peers}
        echo AbCd > ${directory}/state; cp /srv/clients/ca.crt ${directory}/pki/AbCd/clients
        cp /srv/clients/${name}.crt ${directory}/pki/AbCd/clients/server.crt
        cp /srv/clients/${name}.key ${directory}/pki/AbCd/clients/server.key
        cp /srv/peers/ca.crt ${directory}/pki/AbCd/peers
        cp /srv/peers/${name}.crt ${directory}/pki/AbCd/peers/me.crt
        cp /srv/peers/${name}.key ${directory}/pki/AbCd/peers/me.key
        cat > /usr/local/bin/etcd-manager-${name}; chmod +x /usr/local/bin/etcd-manager-${name}`,
        etcdManagerScript(name, host),
      );
      const pod = staticPod(`etcd-manager-${name}`, [`/usr/local/bin/etcd-manager-${name}`]);
      await machine.run(`cat > /etc/kubernetes/manifests/main-${name}.yaml`, pod);
    }
    await machine.startWriter(clientEnv);
    const refused = await machine.fails(
      'e2d adopt --yes --cluster-name n1 --data-dir /mnt/master-n1',
    );
    expect(refused).toMatch(/started by process \d+ \(.*\), which may restart it/);
    const manifest = (name: string) => `/etc/kubernetes/manifests/main-${name}.yaml`;
    await adoptAll(
      (name) => `--data-dir /mnt/master-${name} --manifest ${manifest(name)}`,
      clientEnv,
    );
  });
});
