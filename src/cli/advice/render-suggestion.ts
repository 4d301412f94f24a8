import { shellQuote, shellWords } from '../../../machines/shell-quote.ts';
import { defaultConfigFile, nodeSelectorOptions } from '../../base/config/choose-config-file.ts';
import { isInContainer, podOf } from '../../base/config/container.ts';
import type { Environment } from '../../base/config/variables.ts';
import { remoteFlags } from '../client/remote-node.ts';
import type { Invocation } from '../command.ts';
import type { E2dSuggestion, Suggestion } from './suggestions.ts';

export type Caller = Pick<Invocation, 'commands' | 'flags'>;

/** How the reader of a message has reached the node. The node does not know that. */
export interface Reader extends Pick<Invocation, 'commands'> {
  /** The flags that a suggested command must repeat, with their values. */
  readonly flags: ReadonlyMap<string, string>;
  /** True in e2d's image, where `e2d-container` replaces `systemctl`. */
  readonly isContainer: boolean;
  /** What runs a command in the node's pod. Empty if there is none. */
  readonly exec: string;
}

const storeOption = 'snapshot-backup-url';
/** S20: it has no user name and no other parameter. */
const pastStoreUrl = /^[^?@]*\?as-of=[\dTZ:.+%AB-]+$/i;

export function readerOf({ commands, flags: { given } }: Caller, env: Environment): Reader {
  const isRemote = given.some(({ option }) => option === 'endpoint');
  const selectors = [...nodeSelectorOptions, ...(isRemote ? Object.keys(remoteFlags) : [])];
  const flags = new Map(
    given
      .filter(({ option, isImplied }) => selectors.includes(option) && !isImplied)
      .map((one) => [one.option, one.text]),
  );
  // Every command reads the default config file automatically.
  if (flags.size === 1 && flags.get('config') === defaultConfigFile) flags.clear();
  // Without its time, the next command would read the objects that the operator distrusts.
  const url = given.findLast(({ option }) => option === storeOption)?.text;
  if (url !== undefined && pastStoreUrl.test(url)) flags.set(storeOption, url);
  const isContainer = isInContainer(env) && !isRemote;
  return { commands, flags, isContainer, exec: isContainer ? execPrefix(env) : '' };
}

function execPrefix(env: Environment): string {
  const pod = podOf(env);
  if (pod === null) return '';
  return `${shellWords(['kubectl', '-n', pod.namespace, 'exec', '-it', pod.name, '--'])} `;
}

/** Words a command so that it works for this reader, as in `e2d recover --data-dir /srv/n2`. */
export function renderSuggestion(suggestion: Suggestion, reader: Reader): string {
  return suggestion.kind === 'e2d'
    ? e2dCommand(suggestion, reader)
    : serviceCommand(suggestion.verb, reader);
}

/** A named cluster has its own systemd unit. */
function serviceCommand(verb: string, { flags, isContainer, exec }: Reader): string {
  if (isContainer) return `${exec}e2d-container ${verb}`;
  const cluster = flags.get('cluster-name');
  return `systemctl ${verb} e2d${cluster === undefined ? '' : `@${shellQuote(cluster)}`}`;
}

function e2dCommand({ name, node, isInPod, flags }: E2dSuggestion, reader: Reader): string {
  const accepted = reader.commands.find(({ words }) => words.join(' ') === name)?.flags ?? {};
  const applies = (option: string) => {
    if (!(option in accepted) || flags.includes(option)) return false;
    // With --unmanaged, this flag names etcd's directory, and not that of a node.
    if (option === 'data-dir' && flags.includes('unmanaged')) return false;
    // Directories and files may differ on another machine.
    if (node === 'other') return option === 'cluster-name';
    if (option === storeOption) return name !== 'run';
    // A command without `--endpoint` runs locally and uses the node's own certificates.
    return nodeSelectorOptions.includes(option) || 'endpoint' in accepted;
  };
  const added = [...reader.flags]
    .filter(([option]) => applies(option))
    .map(([option, value]) => `--${option} ${shellQuote(value)}`);
  const needsPod = node === 'queried' && !isInPod && 'data-dir' in accepted && name !== 'run';
  return [`${needsPod ? reader.exec : ''}e2d ${name}`, ...added].join(' ');
}
