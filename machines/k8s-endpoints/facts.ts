/** A headless service of Kubernetes, which need not run e2d. */
export interface KubernetesService {
  readonly namespace: string;
  readonly name: string;
}

/** Where a voter serves clients. */
export interface ClientEndpoint {
  /** The member's name. */
  readonly name: string;
  readonly clientUrl: string;
  /** False while it does not answer, or knows no leader. */
  readonly isReady: boolean;
}

export interface EndpointFacts {
  /** The endpoints that this node publishes in Kubernetes, or null if it publishes none. */
  readonly endpoints: readonly ClientEndpoint[] | null;
}
