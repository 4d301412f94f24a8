import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { testCacheHome } from '../isolation.ts';

type Binary = 'kube-apiserver' | 'kube-controller-manager' | 'kubeadm' | 'kubectl';

/** Returns the path of a pinned binary. PATH is ignored, because it may have another version. */
export function kubernetesBinary(name: Binary): string {
  return join(testCacheHome(), 'tools', 'kubernetes', name);
}

/** `.ci/install-kubernetes` installs the binaries. */
export const hasKubernetes = existsSync(kubernetesBinary('kubeadm'));
