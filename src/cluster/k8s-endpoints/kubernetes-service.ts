import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { option } from '../../../machines/advice/wording.ts';
import type { NodeEffects } from '../../../machines/effects.ts';
import {
  type KubernetesApi,
  type KubernetesEnvironment,
  kubernetesApi,
} from '../../adapters/discovery/kubernetes-api.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { pollUntilAborted } from '../../base/clock/polling.ts';
import { isDnsLabel } from '../../base/config/discovery.ts';
import { hostOf, portOf } from '../../base/config/host-of.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';

type Request = NodeEffects['publishEndpoints']['input'];

/** The objects can be changed or deleted externally at any time. */
const syncIntervalMs = 60_000;
const connectTimeoutMs = 3_000;

const stringMap = z.record(z.string(), z.string()).optional();
const metadata = z.looseObject({ labels: stringMap, annotations: stringMap });
const portsSchema = z.array(
  z.object({ name: z.string().nullish(), port: z.number().nullish(), protocol: z.string() }),
);
const hostname = z.string().optional();

const serviceSchema = z.object({
  spec: z.object({ selector: z.record(z.string(), z.string()).nullish() }),
});

const sliceSchema = z.object({
  metadata: metadata.extend({ name: z.string() }),
  addressType: z.string(),
  ports: portsSchema.nullish(),
  endpoints: z
    .array(
      z.object({
        addresses: z.array(z.string()),
        conditions: z.object({ ready: z.boolean().nullish() }).nullish(),
        hostname,
      }),
    )
    .nullish(),
});
const slicesSchema = z.object({ items: z.array(sliceSchema) });

const addressesSchema = z.array(z.object({ ip: z.string(), hostname })).optional();
const subsetSchema = z.object({
  addresses: addressesSchema,
  notReadyAddresses: addressesSchema,
  ports: portsSchema.optional(),
});
type Subset = z.infer<typeof subsetSchema>;
const endpointsSchema = z.object({ metadata, subsets: z.array(subsetSchema).nullish() });

/** The response to a write is ignored. */
const anything = z.unknown();

/** Voters with the same port and address family. */
interface Slice {
  readonly addressType: 'IPv4' | 'IPv6';
  readonly port: number;
  readonly endpoints: readonly {
    readonly address: string;
    readonly isReady: boolean;
    readonly hostname?: string;
  }[];
}

/**
 * Keeps a headless Service and its EndpointSlices in sync with `request`, and also the legacy
 * Endpoints object if one exists. Objects that another cluster manages are left alone. Never
 * resolves. Rejects with `E2D_DISCOVERY` or `E2D_KUBERNETES_SERVICE`.
 */
export function keepService(
  request: Request,
  { place: environment, clock }: { readonly place: KubernetesEnvironment; readonly clock: Clock },
  stopSignal: AbortSignal,
): Promise<never> {
  const { namespace, name } = request.service;
  const corePath = `/api/v1/namespaces/${namespace}`;
  const permission = `change services, endpoints and endpointslices in ${namespace}`;
  return pollUntilAborted(
    async (signal) => {
      const api = await kubernetesApi(environment, { may: permission, signal });
      const slices = await slicesOf(request.endpoints, signal);
      await ensureService(api, request.service, slices.flatMap(portsOf));
      await syncSlices(api, slices, request);
      await syncEndpoints(api, { at: `${corePath}/endpoints/${name}`, slices });
      return syncIntervalMs;
    },
    clock,
    stopSignal,
  );
}

async function slicesOf(
  endpoints: Request['endpoints'],
  signal: AbortSignal,
): Promise<readonly Slice[]> {
  const found = await Promise.all(
    endpoints.map(async ({ name, clientUrl, isReady }) => {
      // An IP address resolves to itself. A dead member's DNS name may be removed before the member
      // is.
      const resolved = await lookup(hostOf(clientUrl), { all: true }).catch((problem: unknown) => {
        if (isReady) throw problem;
        return [];
      });
      // A member gets one endpoint for each family.
      const addresses = resolved.filter(
        ({ family }, at) => resolved.findIndex((one) => one.family === family) === at,
      );
      const port = portOf(clientUrl);
      const hosts = addresses.map(({ address }) => address);
      const ready = isReady ? await listeningAmong(hosts, port, signal) : [];
      return addresses.map(({ address, family }) => ({
        addressType: family === 6 ? ('IPv6' as const) : ('IPv4' as const),
        port,
        endpoint: {
          address,
          isReady: ready.includes(address),
          ...(isDnsLabel(name) && { hostname: name }),
        },
      }));
    }),
  );
  const slices = new Map<string, Slice>();
  for (const { endpoint, ...kind } of found.flat()) {
    const key = `${kind.addressType} ${kind.port}`;
    const grouped = slices.get(key)?.endpoints ?? [];
    slices.set(key, { ...kind, endpoints: [...grouped, endpoint] });
  }
  return [...slices.values()];
}

/**
 * A healthy member may listen on only one address of its name, for example with e2d 0.3.0. If none
 * accepts a connection, the first one stays, because the fault may be this node's (S16).
 */
async function listeningAmong(
  hosts: readonly string[],
  port: number,
  signal: AbortSignal,
): Promise<readonly string[]> {
  if (hosts.length < 2) return hosts;
  const accepts = await Promise.all(
    hosts.map((host) => {
      const socket = connect({ host, port });
      return once(socket, 'connect', { signal: deadline(connectTimeoutMs, signal) })
        .then(
          () => true,
          () => false,
        )
        .finally(() => socket.destroy());
    }),
  );
  return accepts.includes(true) ? hosts.filter((_, at) => accepts[at]) : hosts.slice(0, 1);
}

function portsOf({ port }: Slice) {
  return [{ name: 'client', port, protocol: 'TCP' }];
}

async function ensureService(
  api: KubernetesApi,
  { namespace, name }: Request['service'],
  ports: ReturnType<typeof portsOf>,
): Promise<void> {
  const url = `/api/v1/namespaces/${namespace}/services`;
  const existing = await api.find(`${url}/${name}`, serviceSchema);
  if (existing === null) {
    const body = {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name, labels: managedLabels },
      spec: { clusterIP: 'None', ports: ports.slice(0, 1) },
    };
    const created = await api.find(url, anything, { method: 'POST', body });
    if (created !== null) return;
    throw new E2dError(`The Kubernetes namespace ${namespace} does not exist.`, {
      code: 'E2D_KUBERNETES_SERVICE',
      remedy:
        `Run "kubectl create namespace ${namespace}", or use another namespace in ` +
        say`${option('k8s-endpoints')}.`,
    });
  }
  if (Object.keys(existing.spec.selector ?? {}).length > 0) {
    throw new E2dError(
      `Cannot manage the endpoints of the Service ${name}, because it has a pod selector.`,
      {
        code: 'E2D_KUBERNETES_SERVICE',
        remedy:
          say`Set ${option('k8s-endpoints')} to a Service without a selector. e2d creates it if it does not ` +
          'exist.',
      },
    );
  }
}

const managedLabels = { 'app.kubernetes.io/managed-by': 'e2d' };

/** The annotation that holds the lineage of the cluster behind a slice. */
const lineageAnnotation = 'e2d/lineage';

async function syncSlices(
  api: KubernetesApi,
  slices: readonly Slice[],
  request: Request,
): Promise<void> {
  const { namespace, name } = request.service;
  const url = `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`;
  const labels = {
    'kubernetes.io/service-name': name,
    'endpointslice.kubernetes.io/managed-by': 'e2d',
  };
  const labelSelector = Object.entries(labels).map((pair) => pair.join('='));
  const { items } = await api.ask(
    `${url}?${new URLSearchParams({ labelSelector: labelSelector.join() })}`,
    slicesSchema,
  );
  refuseForeignSlices(items, request);
  const annotations = { [lineageAnnotation]: request.lineage };
  const desired = slices.map((slice) => ({
    metadata: {
      name: `${name}-${slice.addressType.toLowerCase()}-${slice.port}`,
      labels,
      annotations,
    },
    addressType: slice.addressType,
    ports: portsOf(slice),
    endpoints: slice.endpoints.map(({ address, isReady: ready, hostname }) => ({
      addresses: [address],
      conditions: { ready },
      ...(hostname && { hostname }),
    })),
  }));
  for (const { metadata, ...content } of desired) {
    const { metadata: stored, ...current } =
      items.find((one) => one.metadata.name === metadata.name) ?? {};
    const isAnnotated = stored?.annotations?.[lineageAnnotation] === request.lineage;
    if (isAnnotated && isDeepStrictEqual(current, content)) continue;
    const [path, method] = stored
      ? ([`${url}/${metadata.name}`, 'PUT'] as const)
      : ([url, 'POST'] as const);
    const type = { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice' };
    await api.find(path, anything, {
      method,
      body: {
        ...type,
        metadata: {
          ...metadata,
          ...stored,
          annotations: { ...stored?.annotations, ...annotations },
        },
        ...content,
      },
    });
  }
  for (const {
    metadata: { name: existingName },
  } of items) {
    if (desired.some(({ metadata }) => metadata.name === existingName)) continue;
    await api.find(`${url}/${existingName}`, anything, { method: 'DELETE' });
  }
}

/** Two clusters that manage the same Service would send clients back and forth between them. */
function refuseForeignSlices(
  slices: z.infer<typeof slicesSchema>['items'],
  { service: { namespace, name }, lineage, ancestors }: Request,
): void {
  const other = slices
    // Older versions did not record a slice's owner.
    .map(({ metadata }) => metadata.annotations?.[lineageAnnotation] ?? lineage)
    .find((one) => one !== lineage && !ancestors.includes(one));
  if (other === undefined) return;
  throw new E2dError(`The Service ${name} points to another cluster (lineage ${other}).`, {
    code: 'E2D_KUBERNETES_SERVICE',
    remedy:
      say`Set ${option('k8s-endpoints')} to another Service. Or, if that cluster is permanently gone, run ` +
      `"kubectl -n ${namespace} delete endpointslices -l kubernetes.io/service-name=${name}".`,
  });
}

/**
 * Older clients read Endpoints, which are updated only if an operator has created them. The cluster
 * that owns the slices also owns these.
 */
async function syncEndpoints(
  api: KubernetesApi,
  { at: url, slices }: { readonly at: string; readonly slices: readonly Slice[] },
): Promise<void> {
  const existing = await api.find(url, endpointsSchema);
  if (existing === null) return;
  const subsets = slices.map((slice): Subset => {
    const addressesWith = (ready: boolean) =>
      slice.endpoints
        .filter(({ isReady }) => isReady === ready)
        .map(({ address: ip, hostname }) => ({ ip, ...(hostname && { hostname }) }));
    const [addresses, notReadyAddresses] = [addressesWith(true), addressesWith(false)];
    return {
      ...(addresses.length > 0 && { addresses }),
      ...(notReadyAddresses.length > 0 && { notReadyAddresses }),
      ports: portsOf(slice),
    };
  });
  if (isDeepStrictEqual(existing.subsets ?? [], subsets)) return;
  // Otherwise Kubernetes would mirror them into slices of its own.
  const labels = { ...existing.metadata.labels, 'endpointslice.kubernetes.io/skip-mirror': 'true' };
  const body = {
    apiVersion: 'v1',
    kind: 'Endpoints',
    metadata: { ...existing.metadata, labels },
    subsets,
  };
  await api.find(url, anything, { method: 'PUT', body });
}
