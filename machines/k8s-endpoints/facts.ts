/** A headless Kubernetes service. e2d itself does not have to run in that Kubernetes cluster. */
export interface KubernetesService {
  readonly namespace: string;
  readonly name: string;
}

/** The address at which a voter serves clients. */
export interface ClientEndpoint {
  readonly name: string;
  readonly clientUrl: string;
  /** False while the member is unreachable or has no leader. */
  readonly isReady: boolean;
}

export interface EndpointFacts {
  /** The endpoints that this node publishes in Kubernetes, or null if it publishes none. */
  readonly endpoints: readonly ClientEndpoint[] | null;
}
