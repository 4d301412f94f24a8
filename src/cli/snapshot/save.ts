import { access, constants, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { allReadVersion2 } from '../../../machines/backup/format-readers.ts';
import { openDispute } from '../../../machines/backup/graph/open-dispute.ts';
import type { SnapshotRecord } from '../../../machines/backup/snapshot-record.ts';
import { storedLineageState } from '../../../machines/backup/stored-lineage.ts';
import type { Member } from '../../../machines/facts.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { readClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { makeFileRoot } from '../../adapters/object-stores/directory/paths.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { refuseAsOf } from '../../base/config/as-of.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import { parseStoreUrl } from '../../base/config/store-url.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { Arbiter } from '../../cluster/backup/disputes/arbiter.ts';
import { damageWarnings } from '../../cluster/backup/disputes/dispute-status.ts';
import { pooledMembers } from '../../cluster/backup/disputes/other-members.ts';
import { requireSpaceForFile } from '../../cluster/backup/snapshots/disk-space.ts';
import { snapshotSourceOf } from '../../cluster/backup/snapshots/member-snapshot-source.ts';
import { saveToFile } from '../../cluster/backup/snapshots/save-to-file.ts';
import type { SaveProgress } from '../../cluster/backup/snapshots/snapshot-source.ts';
import { takeAndUploadSnapshot } from '../../cluster/backup/snapshots/take-and-upload-snapshot.ts';
import type { EtcdCluster } from '../../cluster/membership/transfer-leadership.ts';
import { isBackupStateDir } from '../../node/backup-only/state-dir.ts';
import { askSave, type SavedSnapshot } from '../backup/ask-save.ts';
import { backupNotRunningError } from '../backup/not-running.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { withOwnCluster } from '../etcd/own-cluster.ts';
import { formatSize } from '../output/amounts.ts';
import { byteProgress } from '../output/byte-progress.ts';
import { commandFlag, helpOf, isOn } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { isStoreOfNode } from './choose-store.ts';
import { intactMember, withSecondMember } from './intact-member.ts';
import { printWarnings, withStore } from './session.ts';

const notEncrypted =
  'The file will NOT be encrypted, because --output ignores the encryption options. For an ' +
  'encrypted snapshot, replace --output with --to file:///DIRECTORY.';

export async function run(invocation: Invocation): Promise<number> {
  const wanted = saveOptionsOf(invocation);
  refuseAsOf(wanted.to);
  return inSession(invocation, async (session) => {
    const context = { invocation, session, wanted };
    const stateDir = await stateDirOfBackup(context);
    if (stateDir !== null) return saveThroughBackup(stateDir, context);
    const { values } = session;
    const wantsEncryption = values['snapshot-encryption'] || values['snapshot-encryption-key-file'];
    if (wanted.output !== undefined && wantsEncryption) printWarnings([notEncrypted], invocation);
    return withOwnCluster(invocation, session, async (cluster, node) => {
      const { report } = await node();
      if ((wanted.output ?? wanted.to) === undefined)
        return saveIntoStore(cluster, report, context);
      const warn = (message: string) => printWarnings([message], invocation);
      const own = await intactMember(cluster, report, { signal: session.signal, warn });
      const members = { own, endpoints: cluster.endpoints };
      if (wanted.output !== undefined) return saveIntoFile(members, wanted.output, context);
      return saveIntoStore(members, report, context);
    });
  });
}

/** Returns the state dir if an `e2d backup` runs there, and the command names no other etcd. */
async function stateDirOfBackup(context: SaveContext): Promise<string | null> {
  const { invocation, session, wanted } = context;
  const addresses = ['host', 'client-addr', 'endpoint'];
  if (invocation.flags.given.some(({ option }) => addresses.includes(option))) return null;
  const { stateDir } = resolvePaths(session.values, session.environment);
  const report = await askLocalStatus(stateDir);
  if (
    report === null &&
    (wanted.to ?? wanted.output) === undefined &&
    (await isBackupStateDir(stateDir))
  )
    throw await backupNotRunningError(stateDir, undefined);
  return report?.backupOnly ? stateDir : null;
}

/** The running process has the credentials, and is the only writer of its lineage (S26). */
async function saveThroughBackup(stateDir: string, context: SaveContext): Promise<number> {
  const { invocation, session, wanted } = context;
  const ignored = invocation.flags.given.find(
    ({ option }) => option.startsWith('snapshot-') && option !== 'snapshot-backup-url',
  );
  const isOwnStore = await isStoreOfNode(session, invocation);
  if (wanted.to !== undefined || wanted.output !== undefined || ignored || !isOwnStore) {
    throw new E2dError(
      `${stateDir} belongs to e2d backup, which saves only to its own backup store, with its own ` +
        'options.',
      {
        code: 'E2D_BAD_CONFIG',
        remedy:
          'Run this command with only --state-dir. For a file, then run "e2d snapshot get ID ' +
          '--output FILE".',
      },
    );
  }
  const startedMs = systemClock.nowMs();
  const tookMs = () => systemClock.nowMs() - startedMs;
  const onWaiting = () =>
    invocation.terminal.err(`e2d backup is saving the snapshot (${seconds(tookMs())})\n`);
  const saved = await askSave(stateDir, { signal: session.signal, onWaiting });
  printWarnings(saved.warnings, invocation);
  return printSaved(saved, tookMs(), invocation);
}

function printSaved(
  { place, record, isNew }: Pick<SavedSnapshot, 'place' | 'isNew'> & { record: SavedRecord },
  tookMs: number,
  invocation: Invocation,
): number {
  const { terminal } = invocation;
  if (isOn('json', invocation)) {
    terminal.out(`${JSON.stringify({ place, tookMs, record }, null, 2)}\n`);
    return 0;
  }
  const { id, content, stored, revision, lineage } = record;
  const sizes = `${formatSize(content.sizeBytes)} (${formatSize(stored.sizeBytes)} stored)`;
  const headline = isNew
    ? `Saved snapshot ${id} to ${place}`
    : `Nothing has changed since snapshot ${id} in ${place}`;
  terminal.out(
    `${headline}\n  revision ${revision} of lineage ${lineage}, ${sizes}, in ${seconds(tookMs)}\n`,
  );
  return 0;
}

type SavedRecord = SnapshotRecord | SavedSnapshot['record'];

interface SaveOptions {
  readonly to: string | undefined;
  readonly output: string | undefined;
  readonly maxBackups: number | undefined;
}

interface SaveContext {
  readonly invocation: Invocation;
  readonly session: Session;
  /** The values of `--to`, `--output` and `--max-backups`. */
  readonly wanted: SaveOptions;
}

function saveOptionsOf(invocation: Invocation): SaveOptions {
  const to = commandFlag('to', invocation) as string | undefined;
  const output = commandFlag('output', invocation) as string | undefined;
  const maxBackups = commandFlag('max-backups', invocation) as number | undefined;
  const problems = [
    to !== undefined && output !== undefined ? ['Pass --to or --output, not both.'] : [],
    maxBackups !== undefined && output === undefined
      ? ['--max-backups requires --output DIRECTORY.']
      : [],
  ].flat();
  if (problems.length === 0) return { to, output, maxBackups };
  throw badConfig({ problems, warnings: [] }, helpOf(invocation.command));
}

/** S38: a node that has compared its running etcd with the backup would have noticed a revert. */
function hasComparedEtcd(report: StatusReport | null): boolean {
  const { health, last } = report?.snapshots ?? {};
  return Boolean(last && health && !health.isUncompared && !health.unknown);
}

/** Without a running node to ask, the newest snapshot shows what the nodes can read. */
function readersCheckOf(report: StatusReport | null, newest: SnapshotRecord | undefined) {
  if (report === null) return () => newest?.version === 2;
  const { peerUrl = '', version: e2dVersion } = report.node;
  const own = { liveness: 'alive', peerUrl, clientUrl: '', e2dVersion } as const;
  return (members: readonly Member[]) => allReadVersion2([own, ...report.peers], members);
}

async function saveIntoStore(
  { own: etcd, endpoints }: Pick<EtcdCluster, 'own' | 'endpoints'>,
  report: StatusReport | null,
  { invocation, session, wanted: { to } }: SaveContext,
): Promise<number> {
  const { signal, values } = session;
  const url = to ?? values['snapshot-backup-url'];
  const storeSession = { ...session, values: { ...values, 'snapshot-backup-url': url } };
  return withStore(storeSession, invocation, async ({ snapshots }) => {
    const cluster = await readClusterRecord(etcd, { signal });
    if (cluster === null) throw noLineageError(etcd);
    if (to !== undefined) await makeStoreDirectory(to);
    const { terminal } = invocation;
    const progress = byteProgress(terminal);
    const startedMs = systemClock.nowMs();
    const seen = await snapshots.catalogue.list({ signal });
    const { newest } = storedLineageState(seen, cluster.lineage);
    // If the backup store comes from the local e2d, keep the nodes' retention policy.
    const usesNodeStore = url === undefined && newest !== null;
    const retention = usesNodeStore ? newest.record.retention : snapshots.config.retention;
    const target = {
      ...snapshots,
      config: { ...snapshots.config, retention },
      allReadVersion2: readersCheckOf(report, newest?.record),
    };
    const onProblem = (message: string) => terminal.err(`Warning: ${message}\n`);
    const asking = { otherMembers: pooledMembers(endpoints), open: async () => snapshots };
    const arbiter = new Arbiter({ ...asking, clock: systemClock, onProblem });
    const isOwnStore = seen.entries.some(({ id }) => id === report?.snapshots?.last?.id);
    const take = async (endpoint: EtcdEndpoint) =>
      takeAndUploadSnapshot(target, {
        arbiter,
        isRevertRuledOut: isOwnStore && hasComparedEtcd(report),
        seen,
        lineage: cluster.lineage,
        requiredSize: cluster.requiredSize,
        endpoint,
        trigger: 'request',
        environment: { spoolDir: await spoolDirOf(session) },
        clock: systemClock,
        signal,
        onProblem,
        onProgress: (update) => progress.show(toTaskProgress(update)),
      });
    const record = await arbiter.withIntactMember(etcd, signal, take).finally(() => progress.end());
    if (to !== undefined && record.contradiction?.isDisputed)
      onProblem('Add --snapshot-backup-url to that command, with the URL that you passed to --to.');
    if (openDispute(seen.entries, cluster.lineage) === undefined) {
      const damage = arbiter.verdicts.report(record.clusterId ?? null, record.members);
      for (const warning of damageWarnings(damage)) onProblem(warning);
    }
    const tookMs = systemClock.nowMs() - startedMs;
    const { place } = snapshots.catalogue.store.objects;
    return printSaved({ place, record, isNew: true }, tookMs, invocation);
  });
}

/** Prefers the node's state directory, because the temporary one is often in memory. */
function spoolDirOf({ values, environment }: Session): Promise<string> {
  const { stateDir } = resolvePaths(values, environment);
  return access(stateDir, constants.W_OK).then(() => stateDir, tmpdir);
}

/**
 * Creates the directory of a file store. Do this only on explicit request, because a missing
 * directory may be an unmounted disk.
 */
async function makeStoreDirectory(url: string): Promise<void> {
  const location = parseStoreUrl(url);
  if (location.kind === 'file') await makeFileRoot(location.path);
}

/** Saves a snapshot to a file, or under a generated name in a directory, and reports the result. */
export async function saveIntoFile(
  members: Pick<EtcdCluster, 'own' | 'endpoints'>,
  output: string,
  {
    invocation,
    session: { signal, environment },
    wanted: { maxBackups },
  }: Omit<SaveContext, 'wanted'> & { readonly wanted: Pick<SaveOptions, 'maxBackups'> },
): Promise<number> {
  const { terminal } = invocation;
  const given = resolve(environment.cwd, output);
  const isDirectory = await stat(given).then(
    (found) => found.isDirectory(),
    () => false,
  );
  const expectsDirectory = maxBackups !== undefined || output.endsWith('/');
  if (expectsDirectory && !isDirectory) throw noDirectoryError(given);
  const name = backupName(systemClock.wallTime());
  const path = isDirectory ? join(given, name) : given;
  const compression = path.endsWith('.gz') ? 'gzip' : 'none';
  // The size of a compressed file cannot be known in advance.
  if (compression === 'none') {
    await requireSpaceForFile(path, (await members.own.status({ signal })).dbSizeBytes);
  }
  const progress = byteProgress(terminal);
  const startedMs = systemClock.nowMs();
  const warn = (message: string) => {
    progress.end();
    printWarnings([message], invocation);
  };
  const saved = await withSecondMember(members, { signal, warn }, (member, inspection) =>
    saveToFile({
      source: snapshotSourceOf(member),
      path,
      compression,
      signal,
      inspection,
      onProgress: (update) => progress.show(toTaskProgress(update)),
    }),
  ).finally(() => progress.end());
  const tookMs = systemClock.nowMs() - startedMs;
  const removed =
    isDirectory && maxBackups !== undefined
      ? await rotateBackups(given, { latest: name, most: maxBackups })
      : [];
  if (isOn('json', invocation)) {
    terminal.out(`${JSON.stringify({ ...saved, tookMs, removed }, null, 2)}\n`);
  } else if (isDirectory) {
    terminal.out(
      [`created backup ${name}`, ...removed.map((old) => `removed ${old}`), ''].join('\n'),
    );
  } else {
    const { revision, sizeBytes } = saved;
    terminal.out(
      `Saved the snapshot to ${path}\n  revision ${revision}, ${formatSize(sizeBytes)}, in ` +
        `${seconds(tookMs)}\n`,
    );
  }
  return 0;
}

const phases: Readonly<Record<SaveProgress['phase'], string>> = {
  streaming: 'Saving',
  checking: 'Verifying',
};

function toTaskProgress({ phase, doneBytes, totalBytes }: SaveProgress) {
  return { what: phases[phase], doneBytes, totalBytes };
}

function seconds(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(1)} s`;
}

function noLineageError({ url }: EtcdEndpoint): E2dError {
  return new E2dError(
    `Cannot store a snapshot: the cluster at ${url} has no e2d cluster record, and so no ` +
      'lineage (S6).',
    {
      code: 'E2D_NO_LINEAGE',
      remedy:
        'Save it to a file with --output. The record is created when "e2d run" first manages ' +
        'this cluster.',
    },
  );
}

function noDirectoryError(path: string): E2dError {
  return new E2dError(`Cannot save the snapshot: ${path} is not an existing directory.`, {
    code: 'E2D_OUTPUT_FILE',
    remedy:
      'Create the directory, or pass a file name without a trailing slash and without ' +
      '--max-backups.',
  });
}

const backupNamePattern = /^etcd-\d{8}-\d{6}\.backup$/;

/** Returns a name like `etcd-20261121-100000.backup`, in UTC, so that names sort by time. */
export function backupName(takenAt: Date): string {
  const digits = takenAt.toISOString().slice(0, 19).replaceAll(/[-:]/g, '');
  return `etcd-${digits.replace('T', '-')}.backup`;
}

/**
 * Removes the oldest backup files until `most` remain, and returns their names. `latest` was just
 * written, so files with a later date come from a wrong clock and are removed first.
 */
export async function rotateBackups(
  directory: string,
  { latest, most }: { readonly latest: string; readonly most: number },
): Promise<readonly string[]> {
  const dated = (await readdir(directory)).filter((name) => backupNamePattern.test(name)).sort();
  const isLater = (name: string) => name > latest;
  const names = [...dated.filter(isLater), ...dated.filter((name) => !isLater(name))];
  const surplus = names.slice(0, Math.max(0, names.length - most));
  for (const name of surplus) await rm(join(directory, name));
  return surplus;
}
