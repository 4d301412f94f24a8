import type { MutableFindings, RawOption } from './raw-values.ts';

/** The default config file, for a machine that runs one cluster. */
export const defaultConfigFile = '/etc/e2d.yaml';

/** Holds one config file per cluster, such as `events.yaml`, on a machine that runs several. */
const clusterConfigDirectory = '/etc/e2d';

/** The options that select a node on this machine, by its config file or by its directories. */
export const nodeSelectorOptions: readonly string[] = [
  'config',
  'cluster-name',
  'data-dir',
  'state-dir',
];

export interface ChosenFile {
  readonly path: string;
  /** The prefix of error messages about this file. */
  readonly origin: string;
  /** True for the default config file, which may be absent. */
  readonly isOwn: boolean;
}

/**
 * Chooses the config file: the one from `--config` or `--cluster-name`, or else the default. The
 * default file describes one specific node, so the result is null if other directories are given.
 */
export function chooseConfigFile(
  {
    flags,
    variables,
  }: { readonly flags: readonly RawOption[]; readonly variables: readonly RawOption[] },
  { problems }: MutableFindings,
): ChosenFile | null {
  if (new Set(flags.filter(selectsConfigFile).map(({ option }) => option)).size > 1) {
    problems.push('--config and --cluster-name both select a config file. Use only one of them.');
  }
  const byPrecedence = [...[...flags].reverse(), ...variables];
  const file = byPrecedence.find(selectsConfigFile);
  if (file === undefined) {
    const selectsOtherNode = byPrecedence.some(({ option }) =>
      nodeSelectorOptions.includes(option),
    );
    return selectsOtherNode
      ? null
      : {
          path: defaultConfigFile,
          origin: `The default config file ${defaultConfigFile}`,
          isOwn: true,
        };
  }
  const path = file.option === 'config' ? file.text : `${clusterConfigDirectory}/${file.text}.yaml`;
  return { path, origin: `${file.origin} "${path}"`, isOwn: false };
}

function selectsConfigFile({ option }: RawOption): boolean {
  return option === 'config' || option === 'cluster-name';
}
