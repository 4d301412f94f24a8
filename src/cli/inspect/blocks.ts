import type {
  InspectedStep,
  InspectReport,
  RecordingReport,
} from '../../../machines/inspect-report.ts';
import { plainName, plainSummary } from '../../../machines/plain-names.ts';
import { adviceText } from '../../../machines/remedy.ts';
import { rules } from '../../../machines/rules.ts';
import { changedStates, chartPath, shortStateId } from '../../node/event-log/replay/state-paths.ts';
import { describeBackup, describeSnapshots } from '../snapshot/status-lines.ts';
import { ageText } from './screen.ts';

/** A wrapped paragraph, or one truncated line that consists of `head` and a dimmed `tail`. */
export type Text = string | { readonly head: string; readonly tail: string };

/** A heading and the paragraphs under it. */
export interface Block {
  readonly title: string;
  readonly texts: readonly Text[];
}

const stepsShown = 4;

/** Returns the blocks shown below the tree, in order. Empty blocks are omitted. */
export function blocksOf(report: InspectReport): readonly Block[] {
  const backup = report.snapshots && describeBackup(report);
  const blocks: readonly Block[] = [
    { title: 'Decision', texts: decisionTexts(report) },
    { title: 'Waiting', texts: waitTexts(report) },
    { title: 'Next', texts: report.waitingFor === null ? [report.next] : [] },
    { title: 'Backup', texts: backup === null ? [] : [backup] },
    { title: 'Snapshots', texts: describeSnapshots(report) },
    { title: 'Recent', texts: recentTexts(report) },
  ];
  return blocks.filter(({ texts }) => texts.length > 0);
}

function decisionTexts({ decision, waitingFor }: InspectReport): readonly Text[] {
  if (decision === null) return ['none yet'];
  const { kind, rule, reason, facts } = decision;
  const cited = Object.entries(facts).map(([name, value]) => `${name} = ${value}`);
  const isShownBelow = waitingFor?.sentence === reason;
  return [
    isShownBelow ? `${kind} (see "Waiting" below)` : `${kind}: ${reason}`,
    `rule ${rule}: ${rules[rule]}`,
    ...(cited.length === 0 ? [] : [`facts: ${cited.join(', ')}`]),
  ];
}

function waitTexts({ waitingFor }: InspectReport): readonly Text[] {
  if (waitingFor === null) return [];
  const { rule, sentence } = waitingFor;
  const advice = adviceText(waitingFor);
  return [
    rule === null ? sentence : `${sentence} (rule ${rule})`,
    ...(advice === null ? [] : [`What to do: ${advice}`]),
  ];
}

/** Describes the latest steps that changed the state, made a decision or started an effect. */
function recentTexts({ recent, atMs }: InspectReport): readonly Text[] {
  const shown = recent.filter(isSignificant).slice(-stepsShown);
  const ages = shown.map((step) => ageText(Math.max(0, atMs - step.lastAtMs)));
  const width = Math.max(0, ...ages.map((age) => age.length));
  return shown.map((step, index) => ({
    head: `${(ages[index] ?? '').padStart(width)}  ${stepText(step)}`,
    tail: `  ${plainSummary(step)}`,
  }));
}

function isSignificant({ from, to, effects, decision }: InspectedStep): boolean {
  return from !== to || decision !== null || effects.length > 0;
}

/**
 * Describes a step briefly. Observers start whenever their state does, so they are named only if
 * nothing else happened.
 */
function stepText({ from, to, effects, decision }: InspectedStep): string {
  const entered = changedStates(from, to).entered.map(shortStateId);
  const startedEffects = effects.flatMap(({ id, reason }) =>
    reason === null ? [] : [`${plainName(id)} (${reason.rule})`],
  );
  const parts = [
    ...(decision === null ? [] : [`decision: ${decision.kind} (${decision.rule})`]),
    ...(entered.length === 0 ? [] : [`→ ${entered.join(', ')}`]),
    ...(startedEffects.length === 0 ? [] : [`started ${startedEffects.join(', ')}`]),
  ];
  if (parts.length > 0) return parts.join('; ');
  return effects.length === 0
    ? `→ ${chartPath(to)}`
    : `started ${effects.map(({ id }) => plainName(id)).join(', ')}`;
}

export function recordingText({ state, file, problem }: RecordingReport): string {
  if (state === 'recording') return file === null ? 'recording' : `recording to ${file}`;
  return `not recording${problem === null ? '' : `: ${problem}`}`;
}
