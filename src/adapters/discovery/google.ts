import { z } from 'zod';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { FindPeers } from './find-peers.ts';
import { parseLabels } from './labels.ts';
import { requestJson } from './request-json.ts';

/** The base URLs of the instance metadata server and Compute Engine. */
export interface GoogleCloudUrls {
  readonly metadata: string;
  readonly compute: string;
}

/** The status of a token request if the instance has no service account. */
const noServiceAccountStatus = 404;

const errorSchema = z.object({
  error: z.object({
    errors: z.array(z.object({ reason: z.string().optional() })).default([]),
    details: z.array(z.object({ reason: z.string().optional() })).default([]),
  }),
});

const tokenSchema = z.object({ access_token: z.string() });

const pageSchema = z.object({
  items: z
    .record(
      z.string(),
      z.object({
        instances: z
          .array(z.object({ networkInterfaces: z.array(z.object({ networkIP: z.string() })) }))
          .optional(),
        warning: z.object({ code: z.string() }).optional(),
      }),
    )
    .optional(),
  nextPageToken: z.string().optional(),
});

/**
 * Finds the instances of this project that have all of these labels. It authenticates with the
 * instance's service account.
 */
export function byInstanceLabels(
  argument: string,
  { metadata, compute }: GoogleCloudUrls,
): FindPeers {
  const filter = parseLabels(argument)
    .map(({ key, value }) => `labels.${key}${value === undefined ? ':*' : `="${value}"`}`)
    .join(' AND ');
  return async (signal) => {
    const getMetadata = <T>(path: string, schema: z.ZodType<T>, deniedStatus?: number) =>
      requestJson(`${metadata}/computeMetadata/v1/${path}`, {
        service: 'The Google Cloud metadata server',
        schema,
        headers: { 'metadata-flavor': 'Google' },
        whenDenied: 'Attach a service account to this instance.',
        deniedStatus,
        signal,
      });
    const { access_token: token } = await getMetadata(
      'instance/service-accounts/default/token',
      tokenSchema,
      noServiceAccountStatus,
    );
    const { projectId } = await getMetadata(
      'project/?recursive=true',
      z.object({ projectId: z.string() }),
    );
    const found: string[] = [];
    for (let pageToken: string | undefined = ''; pageToken !== undefined;) {
      const query = new URLSearchParams({ filter, ...(pageToken && { pageToken }) });
      const page: z.infer<typeof pageSchema> = await requestJson(
        `${compute}/compute/v1/projects/${projectId}/aggregated/instances?${query}`,
        {
          service: 'Compute Engine',
          schema: pageSchema,
          headers: { authorization: `Bearer ${token}` },
          whenDenied:
            "Grant the Compute Viewer role to this instance's service account, and give the " +
            'instance the compute.readonly scope.',
          isRateLimitError,
          signal,
        },
      );
      for (const [zone, { instances = [], warning }] of Object.entries(page.items ?? {})) {
        if (warning?.code === 'UNREACHABLE') throw unreachableZoneError(zone);
        found.push(
          ...instances.flatMap(({ networkInterfaces: [first] }) => first?.networkIP ?? []),
        );
      }
      pageToken = page.nextPageToken;
    }
    return found;
  };
}

/** Compute Engine answers 403 both for a missing permission and for an exceeded rate limit. */
function isRateLimitError(body: unknown): boolean {
  const { errors = [], details = [] } = errorSchema.safeParse(body).data?.error ?? {};
  return [...errors, ...details].some(({ reason = '' }) => /rate_?limit_?exceeded/i.test(reason));
}

/** The instances in an unreachable zone would be missing from the list (S1). */
function unreachableZoneError(zone: string): E2dError {
  return new E2dError(`Compute Engine cannot list the instances in ${zone} right now.`, {
    code: 'E2D_DISCOVERY',
    remedy: 'e2d retries automatically.',
  });
}
