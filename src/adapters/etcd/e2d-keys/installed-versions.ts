import { z } from 'zod';
import type { MemberId } from '../../../../machines/facts.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import type { CallOptions, EtcdEndpoint } from '../client/endpoint.ts';
import { installedKey } from './keys.ts';

const version = z.string().regex(/^\d+\.\d+\.\d+[\w.+-]{0,40}$/);

/** A loose schema, so that a rewrite keeps fields that a newer e2d wrote. */
const installedSchema = z.looseObject({
  /** The etcd version that is installed on each member's node. */
  members: z.record(z.string(), version),
  /** What each member ran when it reported. An earlier release changes only `members`. */
  reportedWith: z
    .record(z.string(), z.object({ installed: version, running: z.string() }))
    .optional(),
  /** The installed version that the cluster last followed. */
  followed: version.optional(),
  /** Why the cluster cannot change to an installed version. */
  refusal: z.object({ version, message: z.string().max(2_000) }).optional(),
});

export type InstalledVersions = Readonly<z.infer<typeof installedSchema>>;

export async function readInstalledVersions(
  endpoint: EtcdEndpoint,
  bounds: CallOptions,
): Promise<InstalledVersions> {
  return parseInstalled((await endpoint.get(installedKey, bounds))?.value);
}

/** The members report again, so an invalid value counts as empty. */
function parseInstalled(value = ''): InstalledVersions {
  return installedSchema.safeParse(jsonOrNull(value)).data ?? { members: {} };
}

/**
 * Applies `change` to the installed versions. It writes only if something changed, and not after a
 * concurrent write.
 */
export async function updateInstalledVersions(
  endpoint: EtcdEndpoint,
  change: (current: InstalledVersions) => InstalledVersions,
  bounds: CallOptions,
): Promise<void> {
  const stored = await endpoint.get(installedKey, bounds);
  const current = parseInstalled(stored?.value);
  const value = JSON.stringify(change(current));
  if (value === JSON.stringify(current)) return;
  await endpoint.transact(
    {
      conditions: [{ key: installedKey, modRevision: stored?.modRevision ?? '0' }],
      success: [{ kind: 'put', key: installedKey, value }],
    },
    bounds,
  );
}

/**
 * Returns a member's installed version, or null if its report is missing or outdated. A member that
 * has changed to a version that its report does not name may have a new image.
 */
export function installedOn(
  { members, reportedWith }: InstalledVersions,
  { id, running }: { readonly id: MemberId; readonly running: string | null },
): string | null {
  const installed = members[id] ?? null;
  const report = reportedWith?.[id];
  // If the two differ, an earlier release wrote `members`, and the running version is unknown.
  if (report?.installed !== installed) return installed;
  return running === report.running || running === installed ? installed : null;
}

/**
 * Records a member's version, and drops the entries of members that have left. A different version
 * begins a new rollout, so the outcome of the last one is dropped too.
 */
export function withInstalled(
  current: InstalledVersions,
  { id, installed, running }: Readonly<Record<'id' | 'installed' | 'running', string>>,
  memberIds: readonly MemberId[],
): InstalledVersions {
  const kept = <T>(byMember: Readonly<Record<MemberId, T>> = {}) =>
    Object.fromEntries(Object.entries(byMember).filter(([one]) => memberIds.includes(one)));
  const { followed, refusal, ...rest } = current;
  const isSameRollout = [current.members[id], followed ?? refusal?.version].includes(installed);
  return {
    ...(isSameRollout ? current : rest),
    members: { ...kept(current.members), [id]: installed },
    reportedWith: { ...kept(current.reportedWith), [id]: { installed, running } },
  };
}
