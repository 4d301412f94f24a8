import { joinWithAnd } from '../../../machines/in-series.ts';
import { memberName } from '../../../machines/quorum.ts';
import { options as known, type OptionName, optionOf } from '../../config/options.ts';
import type { ClusterObservation } from '../../etcd/membership/hand-over.ts';
import { countOf } from '../output/amounts.ts';
import { startCommand } from './own-service.ts';
import type { AdoptionPlan } from './plan.ts';
import { disabledManifestPath } from './take-over.ts';

/** Describes the etcd that was found and the adoption steps. `seen` is null if etcd is stopped. */
export function renderPlan(plan: AdoptionPlan, seen: ClusterObservation | null): string {
  const { config, found, options, file } = plan;
  const runs = found.pid === null ? 'does not run' : `runs as process ${found.pid}`;
  const set = Object.entries(options).map(
    ([name, value]) => `     ${name}: ${shown(name, [value].flat())}`,
  );
  const [first, ...others] = stepsOf(plan);
  return [
    `etcd ${config.name} ${runs}, with its data in ${found.dataDir}${describeSupervisor(plan)}.`,
    seen === null ? unknownFlags(plan) : clusterInWords(seen),
    '',
    'To have e2d look after it:',
    `  1. ${file} gets these options:`,
    ...set,
    ...[first, ...others].map((step, at) => `  ${at + 2}. ${step}`),
    '',
  ].join('\n');
}

/** A member's data records only its name and addresses, not its other flags. */
function unknownFlags({ file, options }: AdoptionPlan): string {
  const isPortKnown = options['client-addr'] !== undefined;
  const port = isPortKnown ? '' : ' Nor does it tell its port for clients: give --client-addr.';
  return `Its data does not tell its other flags, such as --quota-backend-bytes: those that matter belong in etcd-extra-args of ${file}.${port}`;
}

/** Redacts an option's value if it may be secret. The names of etcd flags stay visible. */
function shown(name: string, values: readonly string[]): string {
  const isSecret = name in known && optionOf(name as OptionName).secret === true;
  const told = isSecret ? values.map((one) => one.replace(/(^[^=]*=|^).*$/s, '$1...')) : values;
  return told.join(' ');
}

function describeSupervisor({ supervisor }: AdoptionPlan): string {
  switch (supervisor.kind) {
    case 'unit':
      return `; ${supervisor.name} starts it`;
    case 'manifest':
      return `; the kubelet starts it, by ${supervisor.path}`;
    default:
      return '';
  }
}

function clusterInWords({ members, statuses }: ClusterObservation): string {
  const away = members.filter(({ id }) => !statuses[id]).map(memberName);
  const told = away.length === 0 ? 'all of them answer' : `${joinWithAnd(away)} is silent`;
  return `Its cluster has ${countOf(members.length, 'member')}, and ${told}.`;
}

function stepsOf(plan: AdoptionPlan): readonly string[] {
  const { waiting } = plan;
  const first = waiting === null ? [] : [`${waiting}, which waits to start it, is disabled`];
  return [...first, ...mainStepsOf(plan)];
}

function mainStepsOf(plan: AdoptionPlan): readonly string[] {
  const { supervisor, isKept, found, unit, file } = plan;
  const start = startCommand(file, unit);
  const isStarted = unit === null ? `you start e2d: ${start}` : `${unit} is enabled and started`;
  if (isKept) return [`${isStarted}; etcd goes on as it runs`];
  const away = found.pid === null ? '' : ', and is away until e2d has started it again';
  switch (supervisor.kind) {
    case 'unit':
      return [`${supervisor.name} is disabled and stopped: etcd ends with it${away}`, isStarted];
    case 'manifest':
      return [
        `${supervisor.path} becomes ${disabledManifestPath(supervisor.path)}: the kubelet ends etcd${away}`,
        isStarted,
      ];
    default:
      return found.pid === null ? [isStarted] : [`etcd is ended${away}`, isStarted];
  }
}

/** Describes the result and the next step. */
export function renderDone(plan: AdoptionPlan, seen: ClusterObservation | null): string {
  const { config, unit, file } = plan;
  if (unit === null) {
    const flags = `If its etcd had other flags that matter, set them as etcd-extra-args in ${file} first. `;
    const first = plan.found.pid === null ? flags : '';
    return `All is ready. ${first}Start e2d now: ${startCommand(file, unit)}\n`;
  }
  const others = (seen?.members ?? []).map(memberName).filter((name) => name !== config.name);
  const next =
    others.length === 0
      ? ''
      : ` Go on with the others, one after the other, until "e2d status" misses none: ${others.join(', ')}.`;
  return `e2d looks after ${config.name} now.${next}\n`;
}
