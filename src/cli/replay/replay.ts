import { realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import { eventLogDirOf, resolvePaths } from '../../base/config/paths.ts';
import { ownChartHash } from '../../node/chart-hash.ts';
import { openLogs } from '../../node/event-log/open-logs.ts';
import { mergeRuns, type Timeline } from '../../node/event-log/replay/timeline.ts';
import { openBundles } from '../bundle/open-bundles.ts';
import { bundleWarnings, showTimeline } from '../bundle/show-timeline.ts';
import type { Invocation } from '../command.ts';
import { helpOf, isOn } from '../own-flags.ts';
import type { RunVerdict } from './pass.ts';
import { replayProgress } from './progress.ts';
import { type ReplayRequest, readRequest } from './request.ts';
import { resolvePosition } from './timeline-position.ts';
import { verdictLines } from './verdict.ts';
import { showView, type ViewContext } from './views.ts';

/** Exits with 1 if a decision differs or a log was tampered with, and otherwise with 0. */
export async function run(invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  if (isOn('web', invocation)) {
    return (await import('../bundle/serve-page.ts')).serveReplayPage(invocation);
  }
  const request = readRequest(invocation);
  const files = request.files.length > 0 ? request.files : [await localEventLogDir(invocation)];
  const { bundles, sources } = await openBundles(files);
  const isTimeline = bundles.length > 0 && request.view.kind === 'check' && !request.asJson;
  if (!isTimeline) for (const warning of bundleWarnings(bundles)) terminal.err(`e2d: ${warning}\n`);
  const runs = await openLogs(sources, {
    onNote: ({ sentence }) => terminal.err(`e2d: ${sentence}\n`),
  });
  const timeline = await mergeRuns(runs);
  const progress = replayProgress(terminal, request.view.kind !== 'states');
  const viewContext: ViewContext = {
    ...resolveRange(request, timeline),
    timeline,
    chartHash: ownChartHash(),
    asJson: request.asJson,
    out: terminal.out,
    progress,
  };
  const verdicts = await (isTimeline
    ? showTimeline(bundles, viewContext)
    : showView(request.view, viewContext));
  progress.end();
  if (request.view.kind !== 'check') report(verdicts, terminal.err);
  return verdicts.some(({ divergence }) => divergence !== null) ? 1 : 0;
}

/** Returns the local node's event log directory. Throws the errors of `loadValues`. */
async function localEventLogDir({ command, flags }: Invocation): Promise<string> {
  const environment = realHostEnvironment();
  const values = await loadValues({ help: helpOf(command), flags }, environment);
  return eventLogDirOf(resolvePaths(values, environment).stateDir);
}

function resolveRange(
  { from, until }: ReplayRequest,
  timeline: Timeline,
): Pick<ViewContext, 'from' | 'until'> {
  return {
    from: from && resolvePosition(from, timeline),
    until: until && resolvePosition(until, timeline),
  };
}

/** Reports runs that diverged or were not compared, for views that do not show it themselves. */
function report(verdicts: readonly RunVerdict[], err: (text: string) => void): void {
  for (const verdict of verdicts) {
    if (verdict.divergence === null && verdict.notCompared === null) continue;
    err(`${verdictLines(verdict).join('\n')}\n`);
  }
}
