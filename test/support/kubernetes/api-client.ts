import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import { underLoad } from '../deadline-under-load.ts';
import { waitUntil } from '../wait-until.ts';

const labelsSchema = z.record(z.string(), z.string()).optional();

const objectSchema = z.looseObject({
  metadata: z.looseObject({
    name: z.string(),
    namespace: z.string().optional(),
    uid: z.string(),
    resourceVersion: z.string(),
    deletionTimestamp: z.string().optional(),
    labels: labelsSchema,
    annotations: labelsSchema,
  }),
});

/** An object as the API server returns it. */
export type KubernetesObject = z.infer<typeof objectSchema>;

export const manifestSchema = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({ name: z.string(), namespace: z.string().optional() }),
});

/** An object as a user writes it. */
export type Manifest = z.infer<typeof manifestSchema>;

/** Enough of a manifest to find its object. */
export type Reference = Pick<Manifest, 'apiVersion' | 'kind' | 'metadata'>;

const resourcesSchema = z.object({
  resources: z.array(z.object({ name: z.string(), kind: z.string(), namespaced: z.boolean() })),
});

const applyQuery = 'fieldManager=test&force=true&fieldValidation=Strict';
const applyType = 'application/apply-patch+yaml';

export interface ApiResponse {
  readonly status: number;
  readonly text: string;
  /** The `Warning` header, such as a notice that a field is deprecated. */
  readonly warning: string | null;
}

export interface RequestOptions {
  /** A string is sent as it is, and anything else as JSON. */
  readonly body?: unknown;
  readonly contentType?: string;
}

export type Credentials =
  { readonly certificate: string; readonly key: string } | { readonly token: string };

/**
 * A small client for the Kubernetes API. A target is a path or a manifest. Every method except
 * `request` retries while the server or etcd is unavailable, as it may be on a busy machine.
 */
export class ApiClient {
  readonly url: string;
  readonly #agent: Agent;
  readonly #headers: Readonly<Record<string, string>>;

  constructor(url: string, ca: string, credentials: Credentials) {
    this.url = url;
    const hasToken = 'token' in credentials;
    this.#headers = hasToken ? { authorization: `Bearer ${credentials.token}` } : {};
    const pair = hasToken ? {} : { cert: credentials.certificate, key: credentials.key };
    this.#agent = new Agent({ keepAlive: true, ca, ...pair });
  }

  /** Sends one request, and returns the response whatever its status. */
  async request(method: string, path: string, options: RequestOptions = {}): Promise<ApiResponse> {
    const { body, contentType = 'application/json' } = options;
    const sent = request(`${this.url}${path}`, {
      method,
      agent: this.#agent,
      headers: { ...this.#headers, 'content-type': contentType },
      signal: AbortSignal.timeout(underLoad(30_000)),
    });
    // An error after the response has begun also rejects the read of its body.
    sent.on('error', () => undefined).end(typeof body === 'string' ? body : JSON.stringify(body));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const { statusCode: status = 0, headers } = response;
    return { status, text: await text(response), warning: headers.warning ?? null };
  }

  /** Repeats a request until the server accepts or rejects it. The request must be idempotent. */
  send(method: string, path: string, options: RequestOptions = {}): Promise<ApiResponse> {
    return waitUntil(
      async () => {
        const response = await this.request(method, path, options);
        if (!isTemporary(response)) return response;
        throw new Error(`${response.status} ${response.text}`);
      },
      { what: `the API server answers ${method} ${path}`, withinMs: 90_000 },
    );
  }

  /** Returns null if the object does not exist. */
  async get(target: string | Reference): Promise<KubernetesObject | null> {
    const response = await this.send('GET', await this.pathOf(target));
    return response.status === 404 ? null : parseResponse(response, objectSchema);
  }

  async list(path: string): Promise<KubernetesObject[]> {
    const schema = z.object({ items: z.array(objectSchema) });
    return parseResponse(await this.send('GET', path), schema).items;
  }

  /** Creates or updates an object with server-side apply. Unknown fields are an error. */
  async apply(manifest: Manifest, subresource: '' | '/status' = ''): Promise<KubernetesObject> {
    const path = `${await this.pathOf(manifest)}${subresource}?${applyQuery}`;
    const response = await this.send('PATCH', path, { body: manifest, contentType: applyType });
    return parseResponse(response, objectSchema);
  }

  /** Like `kubectl apply --server-side --dry-run=server`. The server parses the YAML itself. */
  async validate(target: Reference, yaml: string): Promise<ApiResponse> {
    const path = `${await this.pathOf(target)}?${applyQuery}&dryRun=All`;
    return this.send('PATCH', path, { body: yaml, contentType: applyType });
  }

  /** Starts the deletion of an object, if it exists. Finalizers may keep it for a while. */
  async delete(target: string | Reference): Promise<void> {
    const response = await this.send('DELETE', await this.pathOf(target));
    if (response.status !== 404) parseResponse(response, z.unknown());
  }

  /** Waits until the kind is served, because a new custom resource takes a moment to appear. */
  async pathOf(target: string | Reference): Promise<string> {
    if (typeof target === 'string') return target;
    const { apiVersion, kind, metadata } = target;
    const group = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
    const resource = await waitUntil(
      async () => {
        const { resources } = parseResponse(await this.request('GET', group), resourcesSchema);
        return resources.find((one) => one.kind === kind && !one.name.includes('/'));
      },
      { what: `the API server serves ${kind} in ${apiVersion}`, withinMs: 30_000 },
    );
    const scope = resource.namespaced ? `/namespaces/${metadata.namespace ?? 'default'}` : '';
    return `${group}${scope}/${resource.name}/${metadata.name}`;
  }

  close(): void {
    this.#agent.destroy();
  }
}

function isTemporary({ status, text }: ApiResponse): boolean {
  // Server-side apply reports an unknown field with status 500.
  if (text.includes('failed to create typed patch object')) return false;
  // A conflict means that a controller, or an earlier attempt, wrote at the same time.
  return status >= 500 || status === 409 || status === 429;
}

/** Parses the body of a successful response. Otherwise it throws the server's message. */
export function parseResponse<T>({ status, text }: ApiResponse, schema: z.ZodType<T>): T {
  if (status >= 300) throw new Error(`The API server answered ${status}: ${text}`);
  return schema.parse(JSON.parse(text));
}
