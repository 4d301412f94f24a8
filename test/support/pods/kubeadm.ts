/** Installs Kubernetes with the real kubeadm, on the machines of the cluster `kubeadm`. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildControlPlaneImages, buildSingleBinary, imageEtcdVersions } from './images.ts';
import { addressOf } from './layout.ts';
import { nodeRoot, onNode } from './nodes.ts';

const apiVersion = 'kubeadm.k8s.io/v1beta4';
const endpoint = `${addressOf('n1')}:6443`;
/** The controller manager creates a directory here for each volume, and really deletes it. */
const volumes = '/tmp/hostpath_pv';

/** These checks are about the kernel and the size of the machine, which the nodes share. */
const nodeRegistration = { ignorePreflightErrors: ['SystemVerification', 'NumCPU'] };

/** Returns a path in root's home directory on a node, as the tests see it. */
export function homePath(node: string, file: string): string {
  return join(nodeRoot(node), 'root', file);
}

/** Leaves a machine with Kubernetes' programs and e2d's single binary, and nothing of a cluster. */
export async function reinstall(node: string): Promise<void> {
  await onNode(
    node,
    `systemctl stop kubelet
    for task in $(ctr -n k8s.io tasks list -q); do ctr -n k8s.io tasks kill -s 9 $task || :; done
    kubeadm reset phase cleanup-node
    rm -rf /etc/kubernetes/* /var/lib/{etcd,e2d}* ~/{*,.cache}
    mkdir -p /etc/kubernetes/manifests /run/systemd/system`,
  );
  copyFileSync(await buildSingleBinary(), join(nodeRoot(node), 'usr/local/bin/e2d'));
}

/** Writes `kubeadm.yaml` for `kubeadm init` on n1, and builds the images that it names. */
export async function prepareInit(): Promise<void> {
  const kubernetesVersion = (await onNode('n1', 'kubeadm version --output short')).trim();
  await buildControlPlaneImages(kubernetesVersion);
  const init = {
    apiVersion,
    kind: 'InitConfiguration',
    localAPIEndpoint: { advertiseAddress: addressOf('n1') },
    nodeRegistration,
    skipPhases: ['addon'],
  };
  const cluster = {
    apiVersion,
    kind: 'ClusterConfiguration',
    kubernetesVersion,
    controlPlaneEndpoint: endpoint,
    imageRepository: 'localhost',
    etcd: { local: { imageTag: imageEtcdVersions['3.6'] } },
    controllerManager: {
      extraArgs: [{ name: 'enable-hostpath-provisioner', value: 'true' }],
      extraVolumes: [
        { name: 'volumes', hostPath: volumes, mountPath: volumes, pathType: 'DirectoryOrCreate' },
      ],
    },
    dns: { disabled: true },
    proxy: { disabled: true },
  };
  // kubeadm's own settings for access to the kubelet apply.
  const kubelet = readFileSync(join(nodeRoot('n1'), 'etc/kubelet.yaml'), 'utf8').replaceAll(
    /^(authentication|authorization|clusterDNS):.*\n/gm,
    '',
  );
  const documents = [JSON.stringify(init), JSON.stringify(cluster), kubelet];
  writeFileSync(homePath('n1', 'kubeadm.yaml'), documents.map((one) => `---\n${one}\n`).join(''));
}

/** Adds a control plane node, with its own etcd member. */
export async function joinControlPlane(node: string): Promise<void> {
  const command = await onNode(
    'n1',
    `key=$(kubeadm init phase upload-certs --upload-certs --config ~/kubeadm.yaml | tail -n 1)
    kubeadm token create --print-join-command --certificate-key "$key"`,
  );
  const ignored = nodeRegistration.ignorePreflightErrors.join();
  await onNode(node, `${command.trim()} --ignore-preflight-errors ${ignored}`);
}
