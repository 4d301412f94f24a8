import type { Kind } from './kinds.ts';

/**
 * A configuration option. Its key in the table gives its flag (`--data-dir`), its key in the config
 * file (`data-dir`) and its environment variable (`E2D_DATA_DIR`).
 */
export interface Option<T = unknown> {
  readonly kind: Kind<T>;
  /** The heading in help. A command's own flags have none, and are listed under "Options". */
  readonly group?: Group;
  /** What the option does, as a phrase for help and docs. */
  readonly help: string;
  /** The default value, as a user would write it. */
  readonly default?: string;
  /** Help text for a default that is not a fixed value. */
  readonly defaultNote?: string;
  readonly short?: string;
  /** Names from earlier versions. They are still accepted, with a warning. */
  readonly formerly?: readonly string[];
  /** Set if the value must never appear in logs or errors. */
  readonly secret?: true;
  /** Set when the option makes no sense inside a configuration file. */
  readonly notInFile?: true;
  /** Set on a command's copy of a node option, which is validated with the configuration. */
  readonly isReused?: true;
  /** The field of the configuration that gets the value. It is null while the option is unset. */
  readonly field?: `${ConfigSection}.${string}`;
  /** Makes `field` null instead of 0 for `off`. */
  readonly nullIfOff?: true;
  /** Also gives `field` to the charts. Event logs then record its key, so never rename it. */
  readonly charts?: ChartSection;
}

/** `NodeConfig`, its `snapshots`, and their `retention`. */
export type ConfigSection = 'node' | 'snapshots' | 'retention';

/**
 * `NodeSettings`, its `policy`, and its `snapshots`. A `continuous` field is in `snapshots` too,
 * but only while continuous backup is on, and only if it is not null.
 */
export type ChartSection = 'node' | 'policy' | 'snapshots' | 'continuous';

export type Group =
  | 'Node'
  | 'Cluster'
  | 'TLS'
  | 'etcd'
  | 'Discovery'
  | 'Backup'
  | 'Retention'
  | 'Restore'
  | 'Backup store'
  | 'Config file'
  | 'Logging'
  | 'Node selection'
  | 'Remote node'
  | 'With --unmanaged'
  | 'Connection to etcd'
  | 'Backup keys'
  | 'etcd binaries'
  | 'Global options';

/** Defines an option, and preserves the type of its value. */
export function option<T, const O extends Omit<Option<T>, 'kind'>>(
  kind: Kind<T>,
  rest: O,
): O & { readonly kind: Kind<T> } {
  return { ...rest, kind };
}
