import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { sanitize, truncateText } from '../../base/errors/sanitize.ts';
import { type ApiServer, readKubeconfig } from './kubeconfig.ts';
import { requestJson, requestJsonOrNull, type ServiceRequest } from './request-json.ts';

export interface KubernetesEnvironment {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Overrides the default service account directory. */
  readonly accountDir?: string;
}

type MethodAndBody = ServiceRequest<unknown>['sent'];

/** A client for the Kubernetes API server. */
export interface KubernetesApi {
  /** The default namespace. */
  readonly namespace: string;
  /** Gets the resource at this path. Rejects with `E2D_DISCOVERY`. */
  ask<T>(path: string, schema: z.ZodType<T>): Promise<T>;
  /** Like `ask`, but can also write. Resolves to null if the resource does not exist. */
  find<T>(path: string, schema: z.ZodType<T>, methodAndBody?: MethodAndBody): Promise<T | null>;
}

/**
 * Returns a client for the API server of this pod's cluster, or else of a kubeconfig. `may`
 * describes the required permission, for error messages.
 */
export async function kubernetesApi(
  environment: KubernetesEnvironment,
  { may: permission, signal }: { readonly may: string; readonly signal: AbortSignal },
): Promise<KubernetesApi> {
  const { url, namespace, token, ...tls } = await apiServer(environment);
  const access = {
    service: 'The Kubernetes API',
    headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
    whenDenied:
      environment.env['KUBERNETES_SERVICE_HOST'] === undefined
        ? `Use a kubeconfig whose user has a token or certificate and can ${permission}. Credential ` +
          'plugins are not supported.'
        : `Give this pod's service account a role that can ${permission}.`,
    tls,
    signal,
  };
  const requestOf = <T>(
    path: string,
    schema: z.ZodType<T>,
    methodAndBody?: MethodAndBody,
  ): ServiceRequest<T> => ({
    ...access,
    schema,
    ...(methodAndBody && { sent: methodAndBody }),
    describeFailure: (body) => describeFailure(path, methodAndBody, body),
  });
  return {
    namespace,
    ask: (path, schema) => requestJson(`${url}${path}`, requestOf(path, schema)),
    find: (path, schema, methodAndBody) =>
      requestJsonOrNull(`${url}${path}`, requestOf(path, schema, methodAndBody)),
  };
}

const statusSchema = z.object({ message: z.string().min(1) });
const namedSchema = z.object({ metadata: z.object({ name: z.string() }) });
const maxMessageCharacters = 600;

/** Names the request and its object, and quotes the message of the server's `Status` response. */
function describeFailure(path: string, methodAndBody: MethodAndBody, response: unknown): string {
  // The path of a POST is that of the collection.
  const created =
    methodAndBody?.method === 'POST' ? namedSchema.safeParse(methodAndBody.body).data : undefined;
  const name = created === undefined ? '' : ` (${created.metadata.name})`;
  const request = ` for ${methodAndBody?.method ?? 'GET'} ${path.replace(/\?.*/, '')}${name}`;
  const message = statusSchema.safeParse(response).data?.message.replace(/\.$/, '');
  if (message === undefined) return request;
  return `${request}: ${sanitize(truncateText(message, maxMessageCharacters))}`;
}

const defaultAccountDir = '/var/run/secrets/kubernetes.io/serviceaccount';

async function apiServer({
  env,
  accountDir = defaultAccountDir,
}: KubernetesEnvironment): Promise<ApiServer> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = env;
  if (host === undefined) return readKubeconfig(env);
  // The token file is refreshed long before the token expires.
  const [token, ca, namespace] = await Promise.all(
    ['token', 'ca.crt', 'namespace'].map((name) => readFile(join(accountDir, name), 'utf8')),
  );
  const url = `https://${host.includes(':') ? `[${host}]` : host}:${port}`;
  return { url, namespace: namespace?.trim() ?? 'default', token: token?.trim(), ca };
}
