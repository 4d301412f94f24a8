import { option, outsideHelm } from '../../../machines/advice/wording.ts';
import { say } from '../errors/say.ts';

/** Flags that e2d must set itself for safety, with what to use instead. */
const managedFlags: Readonly<Record<string, string>> = {
  name: say`${outsideHelm('use --name')}`,
  'data-dir': say`${outsideHelm('use --data-dir')}`,
  'wal-dir': say`use e2d's ${option('wal-dir')}`,
  'config-file': 'etcd would ignore every other flag',
  'force-new-cluster': 'it would create a second cluster from the same data',
  'listen-peer-urls': say`use ${option('peer-addr')} or ${option('listen-peer-addr')}`,
  'listen-client-urls': say`use ${option('client-addr')} or ${option('listen-client-addr')}`,
  'advertise-client-urls': say`use ${option('client-addr')}`,
  'initial-advertise-peer-urls': say`use ${option('peer-addr')}`,
  'initial-cluster': 'e2d chooses the initial members',
  'initial-cluster-state': 'e2d decides whether to create or join a cluster',
  'initial-cluster-token': 'e2d generates a unique token for each cluster',
  discovery: 'e2d chooses the initial members',
  'discovery-srv': 'e2d chooses the initial members',
  'discovery-endpoints': 'e2d chooses the initial members',
  'discovery-token': 'e2d chooses the initial members',
  'cert-file': say`use ${option('server-cert')}`,
  'key-file': say`use ${option('server-key')}`,
  'trusted-ca-file': say`use ${option('ca-cert')}`,
  'client-cert-auth': say`use e2d's ${option('client-cert-auth')}`,
  'auto-tls': 'e2d could not verify a self-signed certificate',
  'peer-cert-file': say`use ${option('peer-cert')}`,
  'peer-key-file': say`use ${option('peer-key')}`,
  'peer-trusted-ca-file': say`use ${option('peer-ca-cert')} or ${option('ca-cert')}`,
  'peer-client-cert-auth': 'members always present a certificate when TLS is enabled',
  'peer-client-cert-file': say`use ${option('peer-cert')}`,
  'peer-client-key-file': say`use ${option('peer-key')}`,
  'peer-auto-tls': 'members could not authenticate each other',
  'log-outputs': "e2d reads etcd's standard error to find out why it exited",
  logger: "e2d reads etcd's log to find out why it exited",
};

export interface ExtraFlag {
  readonly flag: string;
  /** Null for a flag without a value. */
  readonly value: string | null;
}

/** Reads etcd arguments in any form that etcd takes: `--a=b`, `--a b`, `-a b`, `--a`. */
export function parseExtraArguments(args: readonly string[]): {
  readonly flags: readonly ExtraFlag[];
  readonly problems: readonly string[];
} {
  const flags: ExtraFlag[] = [];
  const problems: string[] = [];
  for (let index = 0; index < args.length; index += 1) {
    const argument = args[index] ?? '';
    const match = /^--?([a-z][a-z0-9-]*)(?:=(.*))?$/s.exec(argument);
    const flag = match?.[1];
    if (flag === undefined) {
      // It may be a secret value whose flag is missing, so the message does not quote it.
      problems.push(`extra etcd argument ${index + 1} is not a flag; use the form --flag=value`);
      continue;
    }
    const next = args[index + 1];
    const takesNext = match?.[2] === undefined && next !== undefined && !next.startsWith('-');
    if (takesNext) index += 1;
    flags.push({ flag, value: match?.[2] ?? (takesNext ? next : null) });
    const managedProblem = managedFlagProblem(flag);
    if (managedProblem !== null) problems.push(managedProblem);
  }
  return { flags, problems };
}

/** The flags that variables like `ETCD_SNAPSHOT_COUNT` set. */
export function flagsOfEnvironment(names: readonly string[]): readonly string[] {
  return names
    .filter((name) => name.startsWith('ETCD_'))
    .map((name) => name.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-'));
}

/** Lists the problems with the arguments and variables that an operator wants to pass to etcd. */
export function extraArgumentProblems(
  args: readonly string[],
  passEnv: readonly string[] = [],
): readonly string[] {
  const envProblems = flagsOfEnvironment(passEnv)
    .map(managedFlagProblem)
    .filter((problem) => problem !== null);
  return [...parseExtraArguments(args).problems, ...envProblems];
}

function managedFlagProblem(flag: string): string | null {
  const hint = Object.hasOwn(managedFlags, flag) ? managedFlags[flag] : undefined;
  return hint === undefined ? null : `etcd's --${flag} is managed by e2d: ${hint || 'remove it'}`;
}
