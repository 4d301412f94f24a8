export interface Pod {
  readonly name: string;
  readonly namespace: string;
}

export interface Systemd {
  readonly kind: 'systemd';
  /** A named cluster has its own unit. */
  readonly clusterName: string | null;
}

export interface Container {
  readonly kind: 'container';
  /** Null outside Kubernetes, and if the manifest does not name the pod. */
  readonly pod: Pod | null;
  readonly isBackupChart?: boolean;
}

export interface HelmRelease {
  readonly kind: 'helm';
  readonly pod: Pod;
  readonly release: string;
  readonly hasCaBundle?: boolean;
  readonly hasRestoreSource?: boolean;
}

/** How e2d is deployed, which decides how an operator takes a step. */
export type Platform = { readonly kind: 'shell' } | Systemd | Container | HelmRelease;

export const shell: Platform = { kind: 'shell' };
