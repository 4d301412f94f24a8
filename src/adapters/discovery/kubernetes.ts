import { z } from 'zod';
import type { FindPeers } from './find-peers.ts';
import { type KubernetesEnvironment, kubernetesApi } from './kubernetes-api.ts';

const podsSchema = z.object({
  items: z.array(
    z.object({
      status: z.object({ phase: z.string().optional(), podIP: z.string().optional() }),
    }),
  ),
});

const slicesSchema = z.object({
  items: z.array(
    z.object({
      endpoints: z.array(z.object({ addresses: z.array(z.string()) })).nullish(),
    }),
  ),
});

/**
 * Finds the pods that match a label selector, including those that are not ready or are
 * terminating: `app=etcd,tier=db[,namespace=NS]`.
 */
export function byPodLabels(argument: string, environment: KubernetesEnvironment): FindPeers {
  const { rest: labelSelector, namespace } = splitNamespace(argument);
  return async (signal) => {
    const query = new URLSearchParams({ labelSelector });
    const api = await kubernetesApi(environment, { may: 'list pods', signal });
    const pods = `/api/v1/namespaces/${namespace ?? api.namespace}/pods`;
    const { items } = await api.ask(`${pods}?${query}`, podsSchema);
    return items
      .filter(({ status }) => !hasTerminated(status.phase))
      .flatMap(({ status }) => status.podIP ?? []);
  };
}

/**
 * Finds the endpoints of a service, ready or not: `etcd[,namespace=NS]`. Nodes become ready only
 * after they have found each other, and they keep serving while they terminate.
 */
export function byEndpoints(argument: string, environment: KubernetesEnvironment): FindPeers {
  const { rest: service, namespace } = splitNamespace(argument);
  return async (signal) => {
    const query = new URLSearchParams({ labelSelector: `kubernetes.io/service-name=${service}` });
    const api = await kubernetesApi(environment, { may: 'list endpointslices', signal });
    const slices = `/apis/discovery.k8s.io/v1/namespaces/${namespace ?? api.namespace}/endpointslices`;
    const { items } = await api.ask(`${slices}?${query}`, slicesSchema);
    return items
      .flatMap(({ endpoints }) => endpoints ?? [])
      .flatMap(({ addresses: [first] }) => first ?? []);
  };
}

/** The address of a finished pod may have been reused. A pod in phase `Unknown` may still run. */
function hasTerminated(phase: string | undefined): boolean {
  return phase === 'Succeeded' || phase === 'Failed';
}

function splitNamespace(argument: string): { readonly rest: string; readonly namespace?: string } {
  const pairs = argument.split(',');
  const found = pairs.find((pair) => pair.startsWith('namespace='));
  const rest = pairs.filter((pair) => pair !== found).join(',');
  return found === undefined ? { rest } : { rest, namespace: found.slice('namespace='.length) };
}
