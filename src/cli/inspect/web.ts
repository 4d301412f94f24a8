import { once } from 'node:events';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import { rules } from '../../../machines/rules.ts';
import { publicNameOf, retiredNames, statesImpliedBy } from '../../../machines/state-names.ts';
import type { CertificateReport } from '../../../machines/status-report.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { backupVerdict } from '../../cluster/backup/reports/backup-verdict.ts';
import { ownChartHash } from '../../node/chart-hash.ts';
import { withDescendants } from '../../node/chart-model/chart.ts';
import { ownCharts } from '../../node/chart-model/own-charts.ts';
import { verdictOf } from '../../node/reports/health.ts';
import type { FetchReport } from '../../tools/inspect-page/live-reports.ts';
import { type PageFile, readPageFiles } from '../../tools/inspect-page/page-files.ts';
import { startPageServer } from '../../tools/inspect-page/page-server.ts';
import type { BackupSummary, ChartDescription } from '../../tools/inspect-page/protocol.ts';
import { RangeCache, type ReadRanges } from '../../tools/inspect-page/range-cache.ts';
import { readPicture } from '../../tools/visualize/pictures.ts';
import { subjectsOf } from '../../tools/visualize/views.ts';
import type { Terminal } from '../output/terminal.ts';
import { describeBackup, describeSnapshots } from '../snapshot/status-lines.ts';
import { headline } from '../status/describe-cluster.ts';
import { isRestoring } from './is-restoring.ts';
import { withCurrentIds } from './older-report.ts';

/** An incident bundle or an event log segment. */
export interface RecordedFile {
  readonly name: string;
  readonly content: Uint8Array;
}

export interface Inspection {
  readonly ask: (...options: Parameters<FetchReport>) => Promise<InspectReport>;
  /** The report of `ask` does not include the certificates. */
  readonly askCertificates?: (signal: AbortSignal) => Promise<readonly CertificateReport[]>;
  readonly readRanges?: ReadRanges;
  /** Files to show instead of a running node. */
  readonly recorded?: readonly RecordedFile[];
  /** 0 lets the system choose a free port. */
  readonly port: number;
  readonly terminal: Terminal;
  /** Stops the server. */
  readonly signal: AbortSignal;
}

/**
 * Serves the page of `e2d inspect --web` until the signal aborts, and returns the exit code. Throws
 * `E2D_PORT_TAKEN` and `E2D_PAGE_SERVER`.
 */
export async function serveInspection(inspection: Inspection): Promise<number> {
  const { recorded = [], port, terminal, signal } = inspection;
  if (signal.aborted) return 0;
  const files = new Map([...(await readPageFiles()), ...(await chartFiles(recorded))]);
  for (const [index, { content }] of recorded.entries()) {
    files.set(`/recorded-${index}`, { type: 'application/octet-stream', body: content });
  }
  const server = await startPageServer({
    files,
    port,
    ask: pageReports(inspection),
  });
  terminal.out(`${server.loginUrl}\n`);
  terminal.err('Open this single-use URL in a browser on this machine. Press Ctrl-C to stop.\n');
  if (!signal.aborted) await once(signal, 'abort');
  await server.close();
  return 0;
}

const certificatesEveryMs = 10_000;

/** Returns a function that gets the node's report and adds the summary for the top of the page. */
function pageReports({ ask, askCertificates, readRanges, signal }: Inspection): FetchReport {
  const cache = readRanges === undefined ? null : new RangeCache(readRanges, signal);
  let certificates: readonly CertificateReport[] | null = null;
  let dueMs = 0;
  return async (options) => {
    const report = withCurrentIds(await ask(options));
    if (askCertificates !== undefined && systemClock.nowMs() >= dueMs) {
      certificates = await askCertificates(options.signal);
      dueMs = systemClock.nowMs() + certificatesEveryMs;
    }
    const backup = backupSummary(report, cache);
    const verdict = isRestoring(report)
      ? ({ health: 'restoring', headline: 'A restore is in progress' } as const)
      : { health: verdictOf(report), headline: headline(report) };
    return { ...report, glance: { ...verdict, backup, certificates } };
  };
}

function backupSummary(report: InspectReport, cache: RangeCache | null): BackupSummary {
  const level = backupLevel(report);
  const verdict =
    describeBackup(report) ?? 'unknown, because this version of e2d does not report it';
  return {
    isConfigured: report.snapshots !== null,
    verdict: level === 'neutral' ? 'not confirmed during the restore' : verdict,
    level,
    details: describeSnapshots(report).map((text, at) => (at === 0 ? `Snapshots: ${text}` : text)),
    ranges: cache?.get(report, systemClock.wallTime().getTime()) ?? null,
  };
}

function backupLevel(report: InspectReport): BackupSummary['level'] {
  const { snapshots } = report;
  if (!snapshots?.health) return 'wait';
  const { state } = backupVerdict(snapshots.health, snapshots);
  if (state === 'unhealthy' || snapshots.health.isUnknownTooLong) return 'bad';
  if (snapshots.failures > 0) return 'wait';
  if (state !== 'empty' && state !== 'unknown') return 'good';
  return isRestoring(report) ? 'neutral' : 'wait';
}

/** Returns the description of the charts, and their pictures. */
async function chartFiles(
  recorded: readonly RecordedFile[],
): Promise<readonly [string, PageFile][]> {
  const subjects = ownCharts().flatMap(subjectsOf);
  const roots = ownCharts().map(({ root }) => root);
  const publicNames = roots.flatMap(withDescendants).flatMap(({ id }) => publicNameOf(id) ?? []);
  const described: ChartDescription = {
    charts: roots,
    definitionHash: ownChartHash(),
    statesByPublicId: Object.fromEntries(
      [...publicNames, ...retiredNames.keys()].map((name) => [
        `node.${name}`,
        statesImpliedBy(name),
      ]),
    ),
    pictures: subjects.map(({ name, state, description, isDetail = false }) => ({
      name,
      state: state.id,
      description,
      isDetail,
    })),
    rules,
    ...(recorded.length === 0 ? {} : { recordedFiles: recorded.map(({ name }) => name) }),
  };
  const json = { type: 'application/json; charset=utf-8', body: JSON.stringify(described) };
  const drawn = subjects.map(async ({ name }): Promise<[string, PageFile]> => {
    const type = 'image/svg+xml; charset=utf-8';
    return [`/${name}.svg`, { type, body: await readPicture(name) }];
  });
  return [['/chart.json', json], ...(await Promise.all(drawn))];
}
