import type { NodeSettings } from '../../../machines/node/settings.ts';
import type { Kind } from '../../base/config/kinds.ts';
import { findOption, type OptionName, options } from '../../base/config/options.ts';
import { didYouMean } from '../../base/config/suggest.ts';
import { describeEvent } from '../../node/event-log/replay/describe-event.ts';
import { describeEffect } from '../../node/event-log/replay/divergence.ts';
import type { Outcome } from '../../node/event-log/replay/outcome.ts';
import { chartPath } from '../../node/event-log/replay/state-paths.ts';
import type { TimelineEntry } from '../../node/event-log/replay/timeline.ts';
import type { OutcomeDifference } from '../../node/event-log/replay/what-if.ts';

type Change = (settings: NodeSettings) => NodeSettings;

/** The values that an option allows, and the change that each makes to the chart's settings. */
interface Setting {
  readonly allowed: string;
  readonly read: (text: string) => Change | undefined;
}

function setting<T>(
  kind: Kind<T>,
  apply: (settings: NodeSettings, value: T) => NodeSettings,
): Setting {
  return {
    allowed: kind.allowed,
    read: (text) => {
      const value = kind.parse(text);
      return value === undefined ? undefined : (settings) => apply(settings, value);
    },
  };
}

function policySetting(kind: Kind<number>, name: keyof NodeSettings['policy']): Setting {
  return setting(kind, (settings, value) => ({
    ...settings,
    policy: { ...settings.policy, [name]: value },
  }));
}

/** The options that the statechart reads. No other option affects its decisions. */
const settings: Partial<Readonly<Record<OptionName, Setting>>> = {
  'required-cluster-size': setting(options['required-cluster-size'].kind, (all, requiredSize) => ({
    ...all,
    requiredSize,
  })),
  'health-check-timeout': policySetting(
    options['health-check-timeout'].kind,
    'healthCheckTimeoutMs',
  ),
  'learner-timeout': policySetting(options['learner-timeout'].kind, 'learnerTimeoutMs'),
  'max-removals-per-hour': policySetting(
    options['max-removals-per-hour'].kind,
    'maxRemovalsPerHour',
  ),
  'defrag-max-stall': setting(options['defrag-max-stall'].kind, (all, defragMaxStallMs) => ({
    ...all,
    defragMaxStallMs,
  })),
  'bootstrap-timeout': setting(options['bootstrap-timeout'].kind, (all, bootstrapTimeoutMs) => ({
    ...all,
    bootstrapTimeoutMs,
  })),
  'on-exit': setting(options['on-exit'].kind, (all, onExit) => ({
    ...all,
    keepEtcdOnExit: onExit === 'keep-etcd',
  })),
};

/** Parses `KEY=VALUE` strings into one settings change. Adds any errors to `problems`. */
export function readChanges(texts: readonly string[], problems: string[]): Change {
  const changes = texts.flatMap((text) => {
    const equals = text.indexOf('=');
    const [key, value] = [text.slice(0, equals).replace(/^-+/, ''), text.slice(equals + 1)];
    const name = key === 'n' ? 'required-cluster-size' : findOption(key);
    const known = name === undefined ? undefined : settings[name];
    if (known === undefined) {
      const names = Object.keys(settings);
      problems.push(
        `--what-if cannot change "${key}", because it is not an option that affects ` +
          `decisions.${didYouMean(key, names)} Choose one of: ${names.join(', ')}.`,
      );
      return [];
    }
    const change = known.read(value);
    if (change === undefined)
      problems.push(`--what-if ${key} "${value}" must be ${known.allowed}.`);
    return change === undefined ? [] : [change];
  });
  return (all) => changes.reduce((changed, change) => change(changed), all);
}

/** Shows the first difference, with the recorded and the hypothetical outcome. */
export function renderDifference(
  { run, entry, wallMs }: TimelineEntry,
  difference: OutcomeDifference,
): readonly string[] {
  const { recorded, instead, because, seq } = difference;
  const atMs = wallMs + difference.atMs - entry.atMs;
  return [
    `${run.label} would have acted differently at entry ${seq}, ${new Date(atMs).toISOString()}.`,
    because === null ? describeEvent(difference.event) : `At that point, ${because}.`,
    '',
    ...comparisonLines('State', [chartPath(recorded.state)], [chartPath(instead.state)]),
    ...comparisonLines('Decision', decisionLines(recorded), decisionLines(instead)),
    ...comparisonLines('Effects', effectLines(recorded), effectLines(instead)),
  ];
}

function comparisonLines(
  title: string,
  recorded: readonly string[],
  hypothetical: readonly string[],
): readonly string[] {
  if (recorded.join('\n') === hypothetical.join('\n')) {
    return [`${title}, unchanged`, ...recorded.map((line) => `  ${line}`)];
  }
  return [
    `${title}, as recorded`,
    ...recorded.map((line) => `  ${line}`),
    `${title}, with --what-if`,
    ...hypothetical.map((line) => `  ${line}`),
  ];
}

function decisionLines({ decision }: Outcome): readonly string[] {
  if (decision === null) return ['none yet'];
  const path = decision.kind === 'act' ? ` via ${decision.path}` : '';
  return [`${decision.kind}${path} (${decision.rule}): ${decision.reason}`];
}

function effectLines({ effects }: Outcome): readonly string[] {
  return effects.length === 0 ? ['none'] : effects.map(describeEffect);
}

/** The JSON form of `renderDifference`. */
export function differenceRecord(
  { run, entry, wallMs }: TimelineEntry,
  difference: OutcomeDifference,
): object {
  const atMs = wallMs + difference.atMs - entry.atMs;
  return { run: run.label, node: run.node, time: new Date(atMs).toISOString(), ...difference };
}
