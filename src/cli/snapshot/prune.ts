import { graphOf } from '../../../machines/backup/graph/graph.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { hasEncryptionKey } from '../../cluster/backup/open-snapshots.ts';
import { type PruneReport, pruneStore } from '../../cluster/backup/retention/prune.ts';
import { isAboutService } from '../backup/service-settings.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { hasFlag, withOwnEtcd } from '../etcd/own-cluster.ts';
import { commandLineWith } from '../output/command-line.ts';
import { table } from '../output/table.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { inStore, printWarnings } from './session.ts';

export async function run(invocation: Invocation): Promise<number> {
  return inStore(invocation, async ({ snapshots: { catalogue, config, keys }, ...session }) => {
    const lineage = await selectedLineage(invocation, session);
    const dryRun = isOn('dry-run', invocation);
    // If the backup store comes from the local e2d, prune with the nodes' retention policy.
    const usesNodeStore =
      session.values['snapshot-backup-url'] === undefined || isAboutService(invocation);
    const hasRetentionFlags = invocation.flags.given.some(({ option }) =>
      option.startsWith('snapshot-keep'),
    );
    const hasAncestorsFlag = invocation.flags.given.some(
      ({ option }) => option === 'snapshot-prune-ancestors',
    );
    const report = await pruneStore(catalogue, {
      lineage,
      policy: config.retention,
      keys,
      encrypts: hasEncryptionKey({ config }),
      ...(hasAncestorsFlag && { prunesAncestors: config.retention.prunesAncestors === true }),
      asLatest: usesNodeStore && !hasRetentionFlags,
      nowMs: systemClock.wallTime().getTime(),
      dryRun,
      force: isOn('force', invocation),
      signal: session.signal,
    });
    const { terminal } = invocation;
    const { place } = catalogue.store.objects;
    if (isOn('json', invocation)) {
      terminal.out(`${JSON.stringify({ place, lineage, dryRun, ...report }, null, 2)}\n`);
    } else {
      const forced = commandLineWith('--force', invocation);
      const isEmpty = report.plan.verdicts.length === 0;
      const entries = isEmpty ? (await catalogue.list({ signal: session.signal })).entries : [];
      const others = [...graphOf(entries).lineages.keys()];
      terminal.out(render(report, { place, lineage, dryRun, forced, others }));
      printWarnings(report.problems, invocation);
    }
    return report.failed.length > 0 || report.plan.refusal !== null ? 1 : 0;
  });
}

async function selectedLineage(invocation: Invocation, session: Session): Promise<string> {
  const named = commandFlag('lineage', invocation) as string | undefined;
  if (named !== undefined) return named;
  const { stateDir } = resolvePaths(session.values, session.environment);
  const isAddressGiven = hasFlag(invocation.flags, 'host', 'client-addr');
  const report = isAddressGiven ? null : await askLocalStatus(stateDir);
  if (report?.backupOnly) {
    if (report.cluster.lineage !== null) return report.cluster.lineage;
    throw noLineageError('e2d backup has not chosen a lineage yet.');
  }
  if (isAboutService(invocation)) throw noLineageError('The e2d-backup service is not running.');
  return withOwnEtcd(invocation, session, async (etcd) => {
    const record = await readClusterRecord(etcd, { signal: session.signal });
    if (record !== null) return record.lineage;
    throw noLineageError(
      `The lineage of the cluster at ${etcd.url} is unknown, because it has no e2d cluster record.`,
    );
  });
}

function noLineageError(message: string): E2dError {
  return new E2dError(message, {
    code: 'E2D_NO_LINEAGE',
    remedy: 'Pass --lineage. Run "e2d snapshot list" to see the lineages in the backup store.',
  });
}

interface PruneContext {
  /** The location of the backup store. */
  readonly place: string;
  readonly lineage: string;
  readonly dryRun: boolean;
  /** The full command that overrides a refusal to prune. */
  readonly forced: string;
  /** The lineages in the backup store, if the selected one has no snapshots. */
  readonly others: readonly string[];
}

function render(
  { plan, removed, failed, locked, ancestors }: PruneReport,
  { place, lineage, dryRun, forced, others }: PruneContext,
) {
  const removedLabel = dryRun ? 'would remove' : 'removed';
  const failures = new Set(failed.map(({ id }) => id));
  const lockedIds = new Set(locked.map(({ id }) => id));
  const planned = new Set(plan.verdicts.map(({ id }) => id));
  const uploads = removed.filter(({ id }) => !planned.has(id));
  const rows = [
    ...plan.verdicts.map(({ id, keep, reason }) => {
      if (failures.has(id)) return [id, 'FAILED', 'see below'];
      if (lockedIds.has(id))
        return [id, 'kept', 'Locked by the storage service until the lock expires.'];
      return [id, keep ? 'kept' : removedLabel, reason];
    }),
    ...uploads.map(({ id, reason }) => [id, removedLabel, reason]),
  ];
  const counted = `${removed.length} ${dryRun ? 'would be removed' : 'removed'}`;
  const hint = others.length === 0 ? '' : ` Pass one of these IDs in full: ${others.join(', ')}.`;
  const override = `${dryRun ? 'To preview it' : 'To prune anyway'}, run: ${forced}`;
  const scope = ancestors === undefined ? lineage : `${lineage} and its ancestors`;
  const lines = [
    ...(rows.length === 0
      ? [`${place} has no snapshots of lineage ${lineage}.${hint}`]
      : table(['ID', 'RESULT', 'REASON'], rows, ['REASON'])),
    ...failed.map(({ id, reason }) => `Cannot remove ${id}: ${reason}`),
    ...(plan.refusal === null ? [] : ['', `${plan.refusal} ${override}`]),
    ...(rows.length === 0 ? [] : ['', `Lineage ${scope} in ${place}: ${counted}.`]),
  ];
  return `${lines.join('\n')}\n`;
}
