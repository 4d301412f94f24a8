import { dirname, join, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { z } from 'zod';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { decodePem, readPemText } from '../../base/files/pem-file.ts';
import { readText } from '../../base/files/text.ts';

/** A Kubernetes API server and the credentials for it. */
export interface ApiServer {
  readonly url: string;
  /** The default namespace. */
  readonly namespace: string;
  readonly token?: string | undefined;
  /** PEM. */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** A kubeconfig with hundreds of clusters holds several certificates for each. */
const maxKubeconfigBytes = 16 * 1024 * 1024;

const optional = z.string().optional();

const fileSchema = z.object({
  'current-context': z.string(),
  contexts: z.array(
    z.object({
      name: z.string(),
      context: z.object({ cluster: z.string(), user: z.string(), namespace: optional }),
    }),
  ),
  clusters: z.array(
    z.object({
      name: z.string(),
      cluster: z.object({
        server: z.url(),
        'certificate-authority': optional,
        'certificate-authority-data': optional,
      }),
    }),
  ),
  users: z.array(
    z.object({
      name: z.string(),
      user: z.object({
        token: optional,
        tokenFile: optional,
        'client-certificate': optional,
        'client-certificate-data': optional,
        'client-key': optional,
        'client-key-data': optional,
      }),
    }),
  ),
});

/**
 * Reads the API server of the current context from `$KUBECONFIG`, or else `~/.kube/config`. Tokens
 * and certificates are supported. Credential plugins are not run.
 */
export async function readKubeconfig(
  env: Readonly<Record<string, string | undefined>>,
): Promise<ApiServer> {
  const [configuredPath] = (env['KUBECONFIG'] ?? '').split(':').filter((one) => one !== '');
  const path = configuredPath ?? join(env['HOME'] ?? '/root', '.kube/config');
  const file = await readText(path, maxKubeconfigBytes)
    .then(parseKubeconfig)
    .catch((cause) => {
      throw kubeconfigError(`the kubeconfig ${path} cannot be read (${textOf(cause)})`);
    });
  const { context } = findEntry(file.contexts, file['current-context'], path);
  const { cluster } = findEntry(file.clusters, context.cluster, path);
  const { user } = findEntry(file.users, context.user, path);
  const contentOf = async (data: string | undefined, name: string | undefined) => {
    if (data !== undefined) return decodePem(Buffer.from(data, 'base64')).toString();
    return name === undefined ? undefined : readPemText(resolve(dirname(path), name));
  };
  const readToken = async (name: string | undefined) =>
    name === undefined ? undefined : readText(resolve(dirname(path), name));
  const [ca, cert, key, token] = await Promise.all([
    contentOf(cluster['certificate-authority-data'], cluster['certificate-authority']),
    contentOf(user['client-certificate-data'], user['client-certificate']),
    contentOf(user['client-key-data'], user['client-key']),
    // As in kubectl, the file wins over `token` whenever it can be read.
    readToken(user.tokenFile).catch((error: unknown) => {
      if (user.token === undefined) throw error;
      return undefined;
    }),
  ]);
  return {
    url: cluster.server.replace(/\/$/, ''),
    namespace: context.namespace ?? 'default',
    ca,
    cert,
    key,
    token: token?.trim() || user.token,
  };
}

/**
 * The YAML parser's errors quote the line, which may hold a token, so only its number is given
 * (S20).
 */
function parseKubeconfig(text: string): z.infer<typeof fileSchema> {
  const document = parseDocument(text, { schema: 'failsafe', prettyErrors: false });
  const [error] = document.errors;
  if (error !== undefined) {
    const line = text.slice(0, error.pos[0]).split('\n').length;
    throw new Error(`line ${line} is not valid YAML: ${error.code}`);
  }
  const file = fileSchema.safeParse(document.toJS({ maxAliasCount: 0 }));
  if (file.success) return file.data;
  const [issue] = file.error.issues;
  throw new Error(`${issue?.path.join('.')} is missing or invalid`);
}

function findEntry<T extends { readonly name: string }>(
  entries: readonly T[],
  name: string,
  path: string,
): T {
  const entry = entries.find((one) => one.name === name);
  if (entry !== undefined) return entry;
  throw kubeconfigError(`the kubeconfig ${path} refers to "${name}" but does not define it`);
}

function kubeconfigError(problem: string): E2dError {
  return new E2dError(`Cannot find the Kubernetes API: ${problem}.`, {
    code: 'E2D_DISCOVERY',
    remedy: 'Run e2d in a pod with a service account, or set KUBECONFIG.',
  });
}
