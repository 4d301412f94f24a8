import { join, resolve } from 'node:path';
import { InvalidDatabase } from '../../adapters/etcd/data-dir/bolt-tree.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { keyNamed } from '../../cluster/backup/key-history/key-names.ts';
import { analyzeDatabase } from '../../cluster/usage/analyze.ts';
import { addNodeFlags } from '../advice/node-flags.ts';
import type { Invocation } from '../command.ts';
import { byteProgress } from '../output/byte-progress.ts';
import { commandFlag, isOn, namesExternalEtcd, refuseBadFlags, usageError } from '../own-flags.ts';
import { localSourceAt, unusablePathError } from '../restore/local-source.ts';
import { inSession, type Session } from '../session.ts';
import { commandsOf, type Reach } from './advice-commands.ts';
import { readPath } from './read-path.ts';
import { renderUsage } from './render.ts';
import type { UsageReport } from './sections.ts';
import type { ReadDatabase, Source, SourceContext } from './source.ts';

/** A mistyped file name must not be looked up in the backup store. */
const looksLikePath = /\/|^\.|\.(db|gz|backup|snap)$/;

export async function run(given: Invocation): Promise<number> {
  refuseBadFlags(given);
  const invocation =
    given.argument === undefined
      ? await (await import('../backup/local-backup.ts')).withLocalBackup(given)
      : given;
  // Reading a file must not wait for the backup store's code to load.
  const since = commandFlag('since', invocation) === undefined ? null : await import('./since.ts');
  const period = since?.readPeriod(invocation) ?? null;
  const print = await preparePrinting(invocation);
  if (since === null || period === null) {
    return inSession(invocation, async (session) => print(await readReport(invocation, session)));
  }
  const { withBackupHistory } = await import('../snapshot/backup-history.ts');
  return withBackupHistory(invocation, async (history) => {
    const report = await readReport(invocation, history);
    since.checkSameCluster(report.source, history, invocation);
    const overTime = await since.readSince(period, report, { history, invocation });
    return print({ ...report, overTime });
  });
}

function readReport(invocation: Invocation, session: Session): Promise<UsageReport> {
  const progress = byteProgress(invocation.terminal);
  const context = { invocation, session, progress };
  return readSource(context, analyzer(context)).finally(progress.end);
}

/** Returns the function that prints a report, and writes the page of `--html`. */
async function preparePrinting(invocation: Invocation) {
  const { terminal } = invocation;
  const html = commandFlag('html', invocation) as string | undefined;
  const writePage = html && (await (await import('./write-page.ts')).preparePage(html));
  return async (report: UsageReport): Promise<number> => {
    const reach = reachOf(report.source, invocation);
    terminal.out(isOn('json', invocation) ? asJson(report, reach) : renderUsage(report, reach));
    if (!writePage) return 0;
    await writePage(report);
    terminal.err(`Wrote ${sanitize(html)}\n`);
    return 0;
  };
}

function reachOf(
  { kind, name, isLocalNode, memberUrls = [null], memberNames = [], credentials = {} }: Source,
  invocation: Invocation,
): Reach {
  return {
    url: kind === 'cluster' ? name : null,
    memberUrls,
    memberNames,
    credentials,
    onNode: isLocalNode ? (text) => addNodeFlags(text, invocation) : null,
  };
}

function asJson(report: UsageReport, reach: Reach): string {
  const advice = report.advice.map((one) => ({
    ...one,
    commands: one.steps.flatMap((step) => commandsOf(step, reach)),
  }));
  return `${JSON.stringify({ ...report, advice }, null, 2)}\n`;
}

/** Runs `read` with the database that the argument names, or else with that of the cluster. */
async function readSource<T>(context: SourceContext, read: ReadDatabase<T>): Promise<T> {
  const { invocation, session } = context;
  const { argument } = invocation;
  if (argument === undefined) return (await import('./read-cluster.ts')).readCluster(context, read);
  if (/^\w+:\/\//.test(argument)) {
    const flags = '--etcd-endpoints for a cluster, or --snapshot-backup-url for a backup store';
    throw usageError(`SOURCE cannot be a URL. Use ${flags}.`, invocation);
  }
  const name = resolve(session.environment.cwd, argument);
  const local = await localSourceAt(name);
  if (local === null && looksLikePath.test(argument)) throw await unusablePathError(name);
  if (local === null) {
    return (await import('./read-backup.ts')).readBackupPoint(argument, context, read);
  }
  if (namesExternalEtcd(invocation)) {
    throw usageError('Pass a path or --etcd-endpoints, not both.', invocation);
  }
  if (commandFlag('since', invocation) !== undefined) {
    const message = '--since reads the backup store. Pass "latest" or a time instead of a path.';
    throw usageError(message, invocation);
  }
  const path = local.isMember ? join(local.path, 'snap', 'db') : name;
  const source: Source = { kind: local.isMember ? 'data-dir' : 'file', name, isRebuilt: false };
  const [, dataDir] = /^(.+)\/member\/snap\/db$/.exec(path) ?? [];
  return readPath(path, { ...source, ...(dataDir && { dataDir }) }, { context, read });
}

function analyzer({ invocation, session, progress }: SourceContext): ReadDatabase<UsageReport> {
  const prefix = keyNamed((commandFlag('prefix', invocation) as string | undefined) ?? '');
  return async (source, file) => {
    const usage = await analyzeDatabase({
      ...{ ...file, prefix, signal: session.signal, isRebuilt: source.isRebuilt },
      onProgress: (doneBytes, totalBytes) =>
        progress.show({ what: 'Analyzing', doneBytes, totalBytes }),
    }).catch((error: unknown) => {
      throw error instanceof InvalidDatabase ? damagedError(source, error) : error;
    });
    return { source, ...usage };
  };
}

function damagedError({ name }: Source, cause: InvalidDatabase): E2dError {
  return new E2dError(`The database of ${name} is truncated or damaged: ${cause.message}.`, {
    code: 'E2D_SNAPSHOT_CORRUPT',
    remedy: 'Copy it again, or use another snapshot or member.',
    cause,
  });
}
