interface Target {
  /** Names of nodes, or a description such as `all nodes`. Absent for the node that reports. */
  readonly on?: readonly string[] | string | undefined;
}

interface Call extends Target {
  readonly args: readonly string[];
  /** True if the text has just named the nodes. */
  readonly there?: boolean;
}

interface Disk {
  /** The name of the disk's node. Absent for the node that reports. */
  readonly of?: string | undefined;
}

/** Names and descriptions, which are not capitalized at the start of a sentence. */
interface Terms {
  option: { readonly name: string; readonly value?: string; readonly spelling?: string };
  options: { readonly names: readonly string[] };
  'command-option': { readonly name: string };
  'version-option': object;
  /** What moves a running cluster to this version of etcd. */
  'version-request': { readonly version: string };
  'etcd-flag': { readonly name: string };
  variable: object;
  machine: object;
  /** The parts that may have failed when a node does not respond. */
  'node-parts': object;
  /** What a dead member waits for. */
  replacement: object;
  'gossip-obstacles': object;
  'gossip-key-options': object;
  'encryption-options': object;
  'login-options': object;
  'tls-options': object;
  'without-tls': object;
  'password-file': object;
  /** Which server certificate makes the JSON gateway safe, and the alternative. */
  'gateway-certificate': object;
  /** The commands have no quotes around them. */
  'resize-command': { readonly size: number | string };
  'etcd-flag-command': { readonly name: string; readonly value: string | number };
  'etcdctl-command': { readonly args: readonly string[] };
  'service-command': { readonly verb: 'start' | 'stop' | 'restart' };
  /** A command of e2d in quotes, followed by its nodes. */
  command: Call;
  'how-to-start': Target;
  /** A pod's volume was last used with other values. `text` is the advice without the chart. */
  'earlier-values': { readonly name: string; readonly text: Wording };
  'outside-helm': { readonly text: Wording };
}

interface Actions {
  run: Call;
  stop: Target & { readonly withEtcd?: boolean };
  /** Follows `stop`, for the same nodes. */
  'start-again': Target;
  restart: Target;
  /** Stop e2d, run a command and start e2d again, on each of the nodes. */
  'run-offline': Target & { readonly args: readonly string[] };
  'switch-off': object;
  resize: Target & { readonly size: number };
  'set-options': {
    readonly options: Wording;
    /** As the sentence names them, such as `this node`. The default is `e2d`. */
    readonly nodes?: string;
    readonly verb?: 'start' | 'restart';
    readonly without?: boolean;
    readonly oneAtATime?: boolean;
  };
  /** Makes an option take effect that was just changed. */
  'apply-options': object;
  /** The same for all nodes, while none of them serves. */
  'apply-to-waiting': object;
  'add-etcd-flag': { readonly name: string; readonly value: string | number };

  'start-missing': { readonly nodes: string };
  'revive-member': { readonly name: string };
  'revive-e2d': Target;
  'revive-supervisor': object;
  'replace-lost': object;
  'await-replacement': { readonly after: string };
  'expect-replacement': { readonly timeout: string };
  'fill-seat': object;
  'add-nodes': { readonly count?: number };
  'check-discovery': object;
  'bypass-discovery': object;
  'match-gossip-keys': object;
  'forget-address': object;
  /** For nodes that find no trace of a cluster that should exist. */
  'find-cluster': object;
  'correct-cluster': object;
  'rename-node': object;
  /** `name` is the host at which the cluster lists this member. */
  'return-to-address': { readonly name: string; readonly isIp?: boolean };
  /** For the members of a backed-up cluster, which may be another deployment that still runs. */
  'start-original': object;
  'make-copy': object;

  'enlarge-disk': Disk;
  /** For any disk, not only that of the data directory. */
  'free-space': object;
  'make-writable': object;
  remount: object;
  'speed-up-disk': object;
  'replace-disk': Disk;
  'separate-data': object;
  'discard-copy': object;
  /** For a node whose cluster was taken over by new nodes. */
  'give-way': object;
  'discard-clones': object;
  'return-data': object;
  'attach-disk': Target;

  /** Start a node with this version of etcd. */
  'use-etcd': { readonly version?: string; readonly verb?: 'start' | 'restart' };
  /** Move a running cluster to this version. */
  /** `flag` is an etcd flag, as `name=value`, to set in the same change. */
  'change-etcd': { readonly version: string; readonly flag?: string };
  'install-etcd': { readonly version: string; readonly restart?: boolean };
  'reinstall-etcd': { readonly version: string };
  'repair-etcd-cache': object;

  'renew-certificate': { readonly args?: readonly string[] };
  /** `text` has the commands, which cannot change the read-only files of a pod. */
  'renew-ca': { readonly text: Wording; readonly hasExpired?: boolean };
  'reissue-certificate': { readonly hosts: readonly string[] };
  'provide-credentials': object;
  'grant-store-access': object;
}

export type StepParameters = Terms & Actions;
export type StepName = keyof StepParameters;

/** Something to do or to name, as JSON. Each platform has its own words for it. */
export type Step<Name extends StepName = StepName> = {
  [Each in Name]: { readonly action: Each } & StepParameters[Each];
}[Name];

/** A text with steps in it. Its strings are never changed, so they can hold users' text. */
export type Wording = string | readonly (string | Step)[];
export type Part = Wording | Step | number;

/** The words of one platform. Those of an action start in lower case, and have no final period. */
export type Table<Names extends StepName = StepName> = {
  readonly [Name in Names]: (step: StepParameters[Name]) => Wording;
};
export type TermTable = Table<keyof Terms>;
export type ActionTable = Table<keyof Actions>;

/** A tag for templates that contain steps or other wordings. */
export function words(texts: TemplateStringsArray, ...parts: readonly Part[]): Wording {
  const all: Part[] = [];
  for (const [index, text] of texts.entries()) all.push(text, parts[index] ?? '');
  return joinWords(all);
}

/** Returns a string if no part has a step. */
export function joinWords(parts: readonly Part[], separator = ''): Wording {
  const joined: (string | Step)[] = [];
  let text = '';
  const add = (part: string | number | Step) => {
    if (typeof part === 'object') {
      joined.push(text, part);
      text = '';
    } else text += part;
  };
  // Most decisions come through here, and `flat` is several times slower than this loop.
  for (const [index, part] of parts.entries()) {
    if (index > 0) text += separator;
    if (isList(part)) part.forEach(add);
    else add(part);
  }
  return joined.length === 0 ? text : [...joined, text].filter((part) => part !== '');
}

function isList(part: Part): part is Exclude<Wording, string> {
  return Array.isArray(part);
}

/** An option of the daemon: its flag, or the chart's value. */
export function option(name: string, value?: string | number): Step<'option'> {
  return { action: 'option', name, ...(value !== undefined && { value: String(value) }) };
}

/** An option in a message that comes from the daemon, and also from commands with that flag. */
export function commandOption(name: string): Step {
  return { action: 'command-option', name };
}

export function clusterSize(size: number): Step<'option'> {
  return { ...option('required-cluster-size', size), spelling: '-n' };
}

/** The only way to suggest a command for other nodes: one in prose is taken to be for this node. */
export function runOn(on: NonNullable<Target['on']>, ...args: readonly string[]): Step<'run'> {
  return { action: 'run', args, on };
}

/** Like `runOn`, for nodes that the text has just named. */
export function runThere(on: NonNullable<Target['on']>, ...args: readonly string[]): Step {
  return { ...runOn(on, ...args), there: true };
}

export const machine: Step = { action: 'machine' };

export function setOptions(
  options: Wording | Step,
  how: Omit<Actions['set-options'], 'options'> = {},
): Step {
  return { action: 'set-options', options: joinWords([options]), ...how };
}

/** Advice that is left out where the chart manages names, addresses, paths and members. */
export function outsideHelm(text: Wording): Step {
  return { action: 'outside-helm', text };
}
