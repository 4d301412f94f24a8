import { sayOn } from '../advice/render.ts';
import { runOn } from '../advice/wording.ts';
import type { ErrorInfo, OperatorRestoreRequest } from '../facts.ts';
import { quotedCommand } from '../suggested-command.ts';
import {
  type AgreedSpec,
  backupOf,
  type ClusterSpec,
  type ControlCommand,
  type ControlFiles,
  type ControlReading,
} from './control-files.ts';

/** One step towards agreement between the control files and the cluster. */
export type ControlStep =
  /** No other cluster follows the files, so this one claims them. */
  | { readonly kind: 'claim' }
  /** This lineage reads the files for the first time, so the existing commands predate it. */
  | {
      readonly kind: 'begin';
      readonly commands: readonly ControlCommand[];
      /** The snapshot that this lineage was restored from, possibly by one of these commands. */
      readonly restoredFrom: string | null;
    }
  /** The marker that tells other managers that the cluster exists is missing. */
  | { readonly kind: 'mark' }
  /** The cluster has changed or the file is missing, so the file is written. */
  | { readonly kind: 'write'; readonly spec: ClusterSpec }
  /** The file and the cluster agree, which is recorded. */
  | { readonly kind: 'agree'; readonly spec: ClusterSpec }
  /** The file has changed, so `wanted` is requested from the cluster. */
  | {
      readonly kind: 'order';
      readonly spec: ClusterSpec;
      readonly wanted: Partial<ClusterSpec>;
    }
  /** A command is refused, and the reason is reported to its sender. */
  | { readonly kind: 'refuse'; readonly command: ControlCommand; readonly why: string }
  | {
      readonly kind: 'restore';
      readonly command: ControlCommand;
      /** The operator's request. */
      readonly order: OperatorRestoreRequest;
    };

/** The next step for the control files, or what blocks them. */
export interface ControlVerdict {
  readonly step: ControlStep | null;
  /** Null if nothing is wrong. */
  readonly problem: string | null;
}

export interface ControlledCluster {
  readonly lineage: string;
  /** The lineages that this one replaced. */
  readonly ancestors: readonly string[];
  /** The version that its members run. Empty while it is unknown. */
  readonly version: string;
  /** Returns why a restore cannot be carried out now, or null if it can. */
  readonly refuse: (request: OperatorRestoreRequest) => string | null;
}

export const nothingToDo: ControlVerdict = { step: null, problem: null };

/** Decides on the next step. An unreadable file never counts as a request (S1). */
export function nextControlStep(
  reading: ControlReading,
  cluster: ControlledCluster,
): ControlVerdict {
  if (isReadError(reading)) return blocked(`they cannot be read (${reading.message})`);
  const { files, agreed, ordered, restoredFrom = null } = reading;
  const { owner = cluster.lineage } = files;
  // A cluster that was restored by one of these commands is the one that the files are for.
  const wasRestoredByCommand =
    agreed === null && files.commands.some(({ backup }) => backup === restoredFrom);
  if (
    owner !== null &&
    !wasRestoredByCommand &&
    ![cluster.lineage, ...cluster.ancestors].includes(owner)
  ) {
    return blocked(foreignControlFilesMessage(owner));
  }
  if (owner !== cluster.lineage) return withStep({ kind: 'claim' });
  if (agreed === null) return withStep({ kind: 'begin', commands: files.commands, restoredFrom });
  if (!files.isMarkedCreated) return withStep({ kind: 'mark' });
  const [command] = files.commands;
  if (command !== undefined) return withStep(stepForCommand(command, cluster));
  const etcdVersion = ordered.etcdVersion || cluster.version;
  if (etcdVersion === '') return nothingToDo;
  return reconcileSpec(files, agreed, { ...ordered, etcdVersion });
}

function isReadError(reading: ControlReading): reading is ErrorInfo {
  return 'code' in reading;
}

function withStep(step: ControlStep): ControlVerdict {
  return { step, problem: null };
}

function blocked(problem: string): ControlVerdict {
  return { step: null, problem };
}

/** S25: a copy of a cluster has the same backup store, and a request is never meant for both. */
function foreignControlFilesMessage(owner: string): string {
  const problem =
    owner === 'unreadable'
      ? 'does not name a valid cluster'
      : `assigns them to another cluster (lineage ${owner})`;
  return (
    `e2d.owner.json ${problem}. Give this cluster its own backup store, or delete that file if ` +
    'the other cluster is permanently gone'
  );
}

/** S2: a rollback of a running cluster must name the lineage that it discards. */
function stepForCommand(
  command: ControlCommand,
  { lineage, refuse }: ControlledCluster,
): ControlStep {
  const { backup } = command;
  if (command.lineage === null) {
    const why = sayOn()`the cluster is running, and the restore would discard the writes of lineage ${lineage} since that backup (S2). To confirm, ${runOn('a node', 'restore', backup)}, or ${quotedCommand('ctl', '--lineage', lineage, 'restore-backup', backup)}`;
    return { kind: 'refuse', command, why };
  }
  const request = { kind: 'goBack', ...backupOf(command), lineage: command.lineage } as const;
  const why = refuse(request);
  return why === null
    ? { kind: 'restore', command, order: request }
    : { kind: 'refuse', command, why };
}

const fields = ['memberCount', 'etcdVersion'] as const;
type Field = (typeof fields)[number];

/** Which side has the more recent value of a field. */
type Side = 'same' | 'file' | 'cluster' | 'both';

function reconcileSpec(
  { spec, problems }: ControlFiles,
  { spec: agreed }: AgreedSpec,
  inCluster: ClusterSpec,
): ControlVerdict {
  if (spec === 'unreadable') return blocked(problems[0] ?? 'they are damaged');
  if (spec === null) return withStep({ kind: 'write', spec: inCluster });
  const fieldsChangedIn = (side: Side) =>
    fields.filter((field) => sideOf(spec[field], agreed?.[field], inCluster[field]) === side);
  if (fieldsChangedIn('both').length > 0) {
    return blocked(
      `the cluster spec was changed both in the file (${formatSpec(spec)}) and in the cluster ` +
        `(${formatSpec(inCluster)}). Make them match with "e2d ctl configure-cluster" or "e2d cluster set"`,
    );
  }
  const changed = fieldsChangedIn('file');
  const invalid = changed.map((field) => specFieldProblem(field, spec)).find((one) => one !== null);
  if (invalid !== undefined) return blocked(invalid);
  if (changed.length > 0) {
    const wanted = Object.fromEntries(changed.map((field) => [field, spec[field]]));
    return withStep({ kind: 'order', spec, wanted });
  }
  if (fieldsChangedIn('cluster').length > 0) return withStep({ kind: 'write', spec: inCluster });
  const isKnown = agreed !== null && fields.every((field) => agreed[field] === spec[field]);
  return isKnown ? nothingToDo : withStep({ kind: 'agree', spec });
}

/** A field that the file omits counts as unchanged. */
function sideOf<Value>(file: Value, agreed: Value | undefined, cluster: Value): Side {
  if (!file || file === cluster) return 'same';
  if (file === agreed) return 'cluster';
  return cluster === agreed ? 'file' : 'both';
}

function specFieldProblem(field: Field, { memberCount, etcdVersion }: ClusterSpec): string | null {
  if (field === 'memberCount') {
    return [1, 3, 5, 7].includes(memberCount)
      ? null
      : `the file requests ${memberCount} members, but the size must be 1, 3, 5 or 7`;
  }
  return /^3\.\d+\.\d+$/.test(etcdVersion)
    ? null
    : `the file requests etcd ${etcdVersion}, which is not a full version such as 3.6.14`;
}

function formatSpec({ memberCount, etcdVersion }: ClusterSpec): string {
  const members = memberCount === 1 ? '1 member' : `${memberCount} members`;
  return etcdVersion === '' ? members : `${members}, etcd ${etcdVersion}`;
}
