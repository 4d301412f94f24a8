import type { NodeContext } from '../../../machines/context.ts';
import { statesActiveIn } from '../../../machines/state-names.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { ownCharts } from '../../node/chart-model/own-charts.ts';
import type { Timeline, TimelineEntry } from '../../node/event-log/replay/timeline.ts';
import { type Subject, subjectsOf } from '../../tools/visualize/views.ts';
import { renderPicture, subjectNamed } from '../inspect/picture.ts';

/** Throws `E2D_BAD_CONFIG` if the logs come from several nodes, because a picture shows one. */
export function refuseSeveralNodes({ runs }: Timeline): void {
  const nodes = [...new Set(runs.map(({ node }) => node))];
  if (nodes.length < 2) return;
  throw new E2dError(`A diagram shows one node, but these logs are from ${nodes.join(', ')}.`, {
    code: 'E2D_BAD_CONFIG',
    remedy: 'Pass the logs of only one node.',
  });
}

/** Returns the first child chart that entered a state, or else the supervisor. */
export function lastChangedChart(before: string, after: string): Subject {
  const old = statesActiveIn(before);
  const entered = [...statesActiveIn(after)].filter((id) => !old.has(id));
  const [, ...inner] = ownCharts().flatMap(subjectsOf);
  const changed = inner.find(({ state }) => entered.some((id) => id.startsWith(`${state.id}.`)));
  return changed ?? subjectNamed('node');
}

/** Draws a chart and marks the states that the log records as active at that entry. */
export async function pictureAt(
  format: 'mermaid' | 'svg',
  subject: Subject,
  {
    instant,
    decision,
  }: { readonly instant: TimelineEntry; readonly decision: NodeContext['decision'] },
): Promise<string> {
  const { run, entry, wallMs } = instant;
  const why = decision === null ? '' : `: ${decision.reason} (rule ${decision.rule})`;
  const caption = `Node ${run.label} at ${new Date(wallMs).toISOString()}, entry ${entry.seq}${why}`;
  return renderPicture(format, subject, { active: statesActiveIn(entry.state), caption });
}

/** @throws E2dError when the file cannot be written. */
export async function writePicture(file: string, drawn: string): Promise<void> {
  try {
    await writeFileAtomically(file, drawn);
  } catch (error) {
    throw new E2dError(`Cannot write the diagram to ${file}: ${textOf(error)}.`, {
      code: 'E2D_OUTPUT_FILE',
      remedy: 'Choose a directory that this user can write to.',
      cause: error,
    });
  }
}
