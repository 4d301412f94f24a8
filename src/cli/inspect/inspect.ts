import type { InspectReport } from '../../../machines/inspect-report.ts';
import { anySignal } from '../../base/clock/deadline.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Subject } from '../../tools/visualize/views.ts';
import { reportWithNodeFlags } from '../advice/node-flags.ts';
import { askInspection, askStatus } from '../client/ask-reports.ts';
import { resolveTargetNode } from '../client/target-node.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf, isOn, usageError } from '../own-flags.ts';
import { listenForHangUp, listenForStop } from '../stop-signals.ts';
import { withCurrentIds } from './older-report.ts';
import { captionOf, pictureFormats, renderPicture, subjectNamed } from './picture.ts';
import { renderInspect } from './render.ts';
import { screenOf } from './screen.ts';
import { watchNode } from './watch.ts';

export async function run(invocation: Invocation): Promise<number> {
  const { terminal, flags } = invocation;
  if (flags.given.some(({ option }) => /^(bundle|since|peers|force)$/.test(option))) {
    return (await import('../bundle/create-bundle.ts')).createBundle(invocation);
  }
  const format = formatOf(invocation);
  const isWatch = isOn('watch', invocation);
  const ask = await createInspectionClient(invocation);
  if (isWatch) refuseWatching(invocation, String(format));
  const chart = chosenChart(invocation);
  const report = await ask();
  if (isOn('web', invocation)) return serve(invocation, ask);
  if (isWatch) return watch(report, ask, chart);
  terminal.out(await renderReport(String(format), report, chart), 'styled');
  return 0;
}

function formatOf(invocation: Invocation): unknown {
  return isOn('json', invocation) ? 'json' : commandFlag('format', invocation);
}

function chosenChart(invocation: Invocation): Subject | undefined {
  const name = commandFlag('chart', invocation);
  if (name === undefined) return undefined;
  if (isOn('web', invocation) || formatOf(invocation) === 'json') {
    const problem = '--chart cannot be used with --web or --format json, which show all charts.';
    throw usageError(problem, invocation);
  }
  return subjectNamed(String(name));
}

async function serve(invocation: Invocation, ask: AskInspection): Promise<number> {
  const { serveInspection } = await import('./web.ts');
  const { node, timeoutMs } = await resolveTargetNode(invocation);
  const port = Number(commandFlag('port', invocation) ?? 0);
  const { stop, release } = listenForStop();
  const { terminal } = invocation;
  return serveInspection({
    ask,
    askCertificates: async (signal) => (await askStatus(node, { timeoutMs, signal })).certificates,
    readRanges: async (signal) =>
      (await import('./backup-ranges.ts')).readRanges(invocation, signal),
    port,
    terminal,
    signal: stop.graceful,
  }).finally(release);
}

/**
 * Gets the live statechart report: all of it, or only what happened after step `since`. The signal
 * cancels the request.
 */
export type AskInspection = (options?: {
  readonly since?: number;
  readonly signal?: AbortSignal;
}) => Promise<InspectReport>;

async function createInspectionClient(invocation: Invocation): Promise<AskInspection> {
  const { node, timeoutMs } = await resolveTargetNode(invocation);
  const isHumanReadable = formatOf(invocation) !== 'json';
  return async (options = {}) => {
    const report = await askInspection(node, { timeoutMs, ...options });
    return isHumanReadable ? reportWithNodeFlags(report, invocation) : report;
  };
}

async function renderReport(
  format: string,
  report: InspectReport,
  chart?: Subject,
): Promise<string> {
  if (format === 'json') return `${JSON.stringify(report, null, 2)}\n`;
  const picture = pictureFormats.find((name) => name === format);
  if (picture !== undefined) {
    const active = new Set(withCurrentIds(report).active.map(({ id }) => id));
    return renderPicture(picture, chart ?? subjectNamed('node'), {
      active,
      caption: captionOf(report),
    });
  }
  const screen = screenOf({ stream: process.stdout, env: process.env });
  return `${renderInspect(report, { ...screen, scrolls: true }, chart).join('\n')}\n`;
}

function refuseWatching({ command, flags }: Invocation, format: string): void {
  if (format !== 'tree') {
    const problem = `--watch cannot be used with --format ${format}.`;
    throw badConfig({ ...flags, problems: [problem] }, helpOf(command));
  }
  if (process.stdout.isTTY === true && process.env['TERM'] !== 'dumb') return;
  throw new E2dError('--watch needs a terminal.', {
    code: 'E2D_NO_TERMINAL',
    remedy: 'Run it in a terminal, or omit --watch.',
  });
}

async function watch(first: InspectReport, ask: AskInspection, chart?: Subject): Promise<number> {
  const { stop, release } = listenForStop();
  const ended = new AbortController();
  const hangUpListener = listenForHangUp();
  const { hangUp } = hangUpListener;
  const keys = captureKeys({ quit: () => ended.abort('key'), hangUp });
  try {
    await watchNode({
      first,
      ask: (signal) => ask({ signal }),
      render: (report, screen) => renderInspect(report, screen, chart),
      output: process.stdout,
      colour: screenOf({ stream: process.stdout, env: process.env }).colour,
      nowMs: () => performance.now(),
      signal: anySignal([stop.graceful, hangUp.signal, ended.signal]),
    });
    return 0;
  } finally {
    keys.release();
    release();
    hangUpListener.release();
  }
}

const ctrlC = 3;

interface KeyHandlers {
  readonly quit: () => void;
  /** Also aborted when standard input closes. */
  readonly hangUp: AbortController;
}

/** Reads key presses so that they are not echoed. q and Ctrl-C end the command. */
function captureKeys({ quit, hangUp }: KeyHandlers): { readonly release: () => void } {
  const { stdin } = process;
  if (stdin.isTTY !== true) return { release: () => undefined };
  const onKeys = (keys: Buffer) => {
    if (keys.includes('q') || keys.includes(ctrlC)) quit();
  };
  const onEnd = () => hangUp.abort('SIGHUP');
  stdin.setRawMode(true);
  stdin.on('data', onKeys).on('end', onEnd).on('error', onEnd);
  return {
    release: () => {
      stdin.off('data', onKeys).off('end', onEnd).off('error', onEnd).pause();
      if (!hangUp.signal.aborted) stdin.setRawMode(false);
    },
  };
}
