import { effect } from '../runtime/declare.ts';
import type { ClientEndpoint, KubernetesService } from './facts.ts';

export const k8sEndpointsActors = {
  /** Runs until it is cancelled. */
  publishEndpoints: effect<{
    readonly service: KubernetesService;
    readonly lineage: string;
    /** The lineages that this one replaced. Their endpoints may be overwritten. */
    readonly ancestors: readonly string[];
    readonly endpoints: readonly ClientEndpoint[];
  }>('Maintains the Kubernetes service through which clients find the members.'),
};
