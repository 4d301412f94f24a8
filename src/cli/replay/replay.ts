import { thisMachine } from '../../config/host-environment.ts';
import { loadValues } from '../../config/load-config.ts';
import { recordingsOf, resolvePaths } from '../../config/paths.ts';
import { openLogs } from '../../journal/open-logs.ts';
import { mergeRuns, type Timeline } from '../../journal/replay/timeline.ts';
import { ownChartHash } from '../../node/chart-hash.ts';
import { openBundles } from '../bundle/open-bundles.ts';
import { bundleWarnings, showTimeline } from '../bundle/show-timeline.ts';
import type { Invocation } from '../command.ts';
import { helpOf, isOn } from '../own-flags.ts';
import { placeOf } from './moment.ts';
import type { RunVerdict } from './pass.ts';
import { replayProgress } from './progress.ts';
import { type ReplayRequest, readRequest } from './request.ts';
import { verdictLines } from './verdict.ts';
import { type Answering, answer } from './views.ts';

/** Exits with 1 if a decision differs or a log was tampered with, and otherwise with 0. */
export async function run(invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  if (isOn('web', invocation)) {
    return (await import('../bundle/serve-page.ts')).serveReplayPage(invocation);
  }
  const request = readRequest(invocation);
  const files = request.files.length > 0 ? request.files : [await ownRecording(invocation)];
  const { bundles, sources } = await openBundles(files);
  const isTimeline = bundles.length > 0 && request.view.kind === 'check' && !request.asJson;
  if (!isTimeline) for (const warning of bundleWarnings(bundles)) terminal.err(`e2d: ${warning}\n`);
  const runs = await openLogs(sources, {
    onNote: ({ sentence }) => terminal.err(`e2d: ${sentence}\n`),
  });
  const timeline = await mergeRuns(runs);
  const progress = replayProgress(terminal, request.view.kind !== 'states');
  const answering: Answering = {
    ...placesOf(request, timeline),
    timeline,
    chartHash: ownChartHash(),
    asJson: request.asJson,
    out: terminal.out,
    progress,
  };
  const verdicts = await (isTimeline
    ? showTimeline(bundles, answering)
    : answer(request.view, answering));
  progress.end();
  if (request.view.kind !== 'check') report(verdicts, terminal.err);
  return verdicts.some(({ divergence }) => divergence !== null) ? 1 : 0;
}

/** Returns the local node's event log directory. Throws the errors of `loadValues`. */
async function ownRecording({ command, flags }: Invocation): Promise<string> {
  const environment = thisMachine();
  const values = await loadValues({ help: helpOf(command), flags }, environment);
  return recordingsOf(resolvePaths(values, environment).stateDir);
}

function placesOf(
  { from, until }: ReplayRequest,
  timeline: Timeline,
): Pick<Answering, 'from' | 'until'> {
  return {
    from: from && placeOf(from, timeline),
    until: until && placeOf(until, timeline),
  };
}

/** Reports runs that diverged or were not compared, for views that do not show it themselves. */
function report(verdicts: readonly RunVerdict[], err: (text: string) => void): void {
  for (const verdict of verdicts) {
    if (verdict.divergence === null && verdict.notCompared === null) continue;
    err(`${verdictLines(verdict).join('\n')}\n`);
  }
}
