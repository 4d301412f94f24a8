import type { NodeSettings } from '../../../machines/node/settings.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import type { Subject } from '../../tools/visualize/views.ts';
import type { Invocation } from '../command.ts';
import { subjectNamed } from '../inspect/picture.ts';
import { helpOf, isOn } from '../own-flags.ts';
import { replayFlags } from './flags.ts';
import type { PositionSpec } from './timeline-position.ts';
import { readChanges } from './what-if.ts';

/** The validated arguments of `e2d replay`. */
export interface ReplayRequest {
  readonly files: readonly string[];
  readonly from: PositionSpec | undefined;
  readonly until: PositionSpec | undefined;
  readonly view: View;
  readonly asJson: boolean;
}

export type View =
  | { readonly kind: 'check' }
  | { readonly kind: 'states' }
  | { readonly kind: 'disagreements' }
  | { readonly kind: 'why'; readonly moment: PositionSpec }
  | {
      readonly kind: 'picture';
      readonly format: 'mermaid' | 'svg';
      readonly file: string | null;
      readonly chart: Subject | null;
    }
  | {
      readonly kind: 'what-if';
      readonly texts: readonly string[];
      readonly change: (settings: NodeSettings) => NodeSettings;
    };

/** @throws E2dError `E2D_BAD_CONFIG`, listing every problem with the flags. */
export function readRequest(invocation: Invocation): ReplayRequest {
  const { flags, command, args } = invocation;
  const problems = [...flags.problems];
  const views = problems.length > 0 ? [] : requestedViews(invocation, problems);
  const [view = { kind: 'check' } as const, ...others] = views;
  if (others.length > 0) {
    const names = views.map(({ kind }) => viewFlags[kind]).join(', ');
    problems.push(`These cannot be used together: ${names}.`);
  }
  const [from, until] = [positionFlag('from', invocation), positionFlag('until', invocation)];
  if (view.kind === 'why' && (from ?? until) !== undefined) {
    problems.push('--why cannot be used with --from or --until.');
  }
  if (view.kind === 'what-if' && from !== undefined) {
    problems.push('--what-if always replays from the start, and cannot be used with --from.');
  }
  if (problems.length > 0) throw badConfig({ ...flags, problems }, helpOf(command));
  const asJson = lastText('format', invocation) === 'json';
  return { files: args, from, until, view, asJson };
}

const viewFlags = {
  check: 'the check',
  states: '--states',
  disagreements: '--disagreements',
  why: '--why',
  picture: 'a diagram (--svg or --format)',
  'what-if': '--what-if',
} as const satisfies Record<View['kind'], string>;

function requestedViews(invocation: Invocation, problems: string[]): readonly View[] {
  const why = positionFlag('why', invocation);
  const texts = invocation.flags.given
    .filter(({ option }) => option === 'what-if')
    .map(({ text }) => text);
  const svg = lastText('svg', invocation);
  const format = lastText('format', invocation);
  const isSvg = (svg !== undefined && svg !== 'false') || format === 'svg';
  if (isSvg && (format === 'mermaid' || format === 'json')) {
    problems.push(`--svg cannot be used with --format ${format}.`);
  }
  const file = svg === undefined || svg === 'true' || svg === 'false' ? null : svg;
  const picture = isSvg ? 'svg' : format === 'mermaid' ? 'mermaid' : null;
  const name = lastText('chart', invocation);
  if (name !== undefined && picture === null)
    problems.push('--chart needs --svg or --format mermaid.');
  const chart = name === undefined ? null : subjectNamed(name);
  return [
    ...(isOn('states', invocation) ? [{ kind: 'states' } as const] : []),
    ...(isOn('disagreements', invocation) ? [{ kind: 'disagreements' } as const] : []),
    ...(why === undefined ? [] : [{ kind: 'why', moment: why } as const]),
    ...(picture === null ? [] : [{ kind: 'picture', format: picture, file, chart } as const]),
    ...(texts.length === 0
      ? []
      : [{ kind: 'what-if', texts, change: readChanges(texts, problems) } as const]),
  ];
}

function positionFlag(
  name: 'from' | 'until' | 'why',
  invocation: Invocation,
): PositionSpec | undefined {
  const text = lastText(name, invocation);
  return text === undefined ? undefined : replayFlags[name].kind.parse(text);
}

function lastText(name: string, { flags }: Invocation): string | undefined {
  return flags.given.findLast(({ option }) => option === name)?.text;
}
