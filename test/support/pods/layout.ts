/** Where the pod tests keep their files, and the addresses in their private network. */
import { join } from 'node:path';

/** Returns a path in the directory of `.ci/install-pod-tools`. */
export function podsPath(...parts: string[]): string {
  const directory = process.env['TEST_PODS_DIR'];
  if (directory === undefined) throw new Error('Run the pod tests with "npm run test:pods".');
  return join(directory, ...parts);
}

/** Returns a path among the files of the Kubernetes cluster, which are deleted when it stops. */
export function clusterPath(...parts: string[]): string {
  return podsPath('clusters', process.env['TEST_PODS_CLUSTER'] ?? 'default', ...parts);
}

/** The cluster of this name has only machines, on which its story installs Kubernetes. */
export const kubeadmCluster = 'kubeadm';
export const kubeadmNodes = ['n1', 'n2', 'n3'] as const;

export function isKubeadmCluster(): boolean {
  return process.env['TEST_PODS_CLUSTER'] === kubeadmCluster;
}

/** The address of the control plane, DNS, the image registry and the S3 mock. */
export const hubAddress = '10.0.0.1';
export const registryPort = 5000;

export const nodeNames = ['n1', 'n2', 'n3', 'n4'] as const;

/** The nodes with IPv6, by the families of their pods. A pod must tolerate their taint `ipv6`. */
export const ipv6Nodes = { ipv4First: 'n5', ipv6First: 'n6', ipv6Only: 'n7' } as const;

/** `n1` is 10.0.0.4, as in the examples of the docs. */
export function addressOf(node: string): string {
  return `10.0.0.${Number(node.slice(1)) + 3}`;
}

export function ipv6AddressOf(node: string): string {
  return `fd00::${Number(node.slice(1)) + 3}`;
}

export const backupStore = {
  endpoint: `http://${hubAddress}:9000`,
  bucket: 'backups',
  region: 'us-east-1',
  accessKey: 'mock',
  secretKey: 'mock-secret',
} as const;
