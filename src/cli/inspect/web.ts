import { once } from 'node:events';
import { charts } from '../../../machines/index.ts';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import { rules } from '../../../machines/rules.ts';
import type { AskReport, PageReport } from '../../inspect-page/live-reports.ts';
import { type PageFile, readPageFiles } from '../../inspect-page/page-files.ts';
import { startPageServer } from '../../inspect-page/page-server.ts';
import { verdictOf } from '../../node/reports/health.ts';
import type { Chart, ChartState } from '../../visualize/chart.ts';
import { definitionHash } from '../../visualize/definition-hash.ts';
import { readPicture } from '../../visualize/pictures.ts';
import { readChart } from '../../visualize/read-chart.ts';
import { partsOf, pictureName } from '../../visualize/views.ts';
import type { Terminal } from '../output/terminal.ts';
import { backupSentence, snapshotSentences } from '../snapshot/outlook.ts';
import { headline } from '../status/cluster-words.ts';

export interface Inspection {
  readonly ask: (...options: Parameters<AskReport>) => Promise<InspectReport>;
  /** An incident bundle to show instead of a running node. */
  readonly bundle?: { readonly name: string; readonly content: Uint8Array };
  /** 0 lets the system choose one. */
  readonly port: number;
  readonly terminal: Terminal;
  /** Ends the server. */
  readonly signal: AbortSignal;
}

/**
 * Serves the page of `e2d inspect --web` until the signal aborts, and gives the exit code. Throws
 * `E2D_PORT_TAKEN` and `E2D_PAGE_SERVER`.
 */
export async function serveInspection(inspection: Inspection): Promise<number> {
  const { ask, bundle, port, terminal, signal } = inspection;
  if (signal.aborted) return 0;
  const chart = readChart('node', charts.node);
  const files = new Map([...(await readPageFiles()), ...(await chartFiles(chart, bundle?.name))]);
  if (bundle !== undefined) {
    files.set('/bundle', { type: 'application/octet-stream', body: bundle.content });
  }
  const server = await startPageServer({
    files,
    port,
    ask: async (options) => atAGlance(await ask(options)),
  });
  terminal.out(`${server.entrance}\n`);
  terminal.err('Open it in a browser on this machine: it works once. Ctrl-C ends it.\n');
  if (!signal.aborted) await once(signal, 'abort');
  await server.close();
  return 0;
}

function atAGlance(report: InspectReport): PageReport {
  const verdict = backupSentence(report);
  const backups = [...(verdict === null ? [] : [verdict]), ...snapshotSentences(report)];
  return { ...report, glance: { health: verdictOf(report), headline: headline(report), backups } };
}

/** Returns the files of the chart: its data, the picture of the overview, and one of each part. */
async function chartFiles(
  chart: Chart,
  bundleName?: string,
): Promise<readonly [string, PageFile][]> {
  const parts: readonly (ChartState | 'overview')[] = ['overview', ...partsOf(chart)];
  const pictures = parts.map((part) => ({
    file: `${pictureName(chart, part)}.svg`,
    state: part === 'overview' ? chart.root.id : part.id,
    isOverview: part === 'overview',
  }));
  const described = { chart, definitionHash: definitionHash(chart), pictures, rules, bundleName };
  const json = { type: 'application/json; charset=utf-8', body: JSON.stringify(described) };
  const drawn = parts.map(async (part): Promise<[string, PageFile]> => {
    const name = pictureName(chart, part);
    const type = 'image/svg+xml; charset=utf-8';
    return [`/${name}.svg`, { type, body: await readPicture(name) }];
  });
  return [['/chart.json', json], ...(await Promise.all(drawn))];
}
