import type { InspectReport } from '../../../machines/inspect-report.ts';
import { didYouMean } from '../../base/config/suggest.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { ownCharts } from '../../node/chart-model/own-charts.ts';
import { renderDot } from '../../tools/visualize/dot.ts';
import { highlightSvg } from '../../tools/visualize/highlight.ts';
import { renderMermaid } from '../../tools/visualize/mermaid.ts';
import { readPicture } from '../../tools/visualize/pictures.ts';
import { type Subject, subjectsOf } from '../../tools/visualize/views.ts';

export const pictureFormats = ['mermaid', 'dot', 'svg'] as const;
export type PictureFormat = (typeof pictureFormats)[number];

/** Finds the picture that `--chart` names. Throws `E2D_BAD_CONFIG`. */
export function subjectNamed(name: string): Subject {
  const subjects = ownCharts().flatMap(subjectsOf);
  const found = subjects.find((subject) => subject.name === name);
  if (found !== undefined) return found;
  const names = subjects.map((subject) => subject.name);
  throw new E2dError(`--chart ${JSON.stringify(name)} is not a chart.${didYouMean(name, names)}`, {
    code: 'E2D_BAD_CONFIG',
    remedy: `Choose one of: ${names.join(', ')}.`,
  });
}

/** Draws one chart with the active states highlighted. Throws `E2D_NO_PICTURE`. */
export async function renderPicture(
  format: PictureFormat,
  { name, chart, view }: Subject,
  { active, caption }: { readonly active: ReadonlySet<string>; readonly caption: string },
): Promise<string> {
  if (format === 'mermaid') return renderMermaid(chart, { ...view, active });
  if (format === 'dot') return renderDot(chart, { ...view, active });
  return highlightSvg(await readPicture(name), active, { caption });
}

export function captionOf({ node, askedAt, decision }: InspectReport): string {
  const why = decision === null ? '' : `: ${decision.reason} (rule ${decision.rule})`;
  return `Node ${node.name} at ${askedAt}${why}`;
}
