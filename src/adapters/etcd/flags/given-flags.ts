import { flagsOfEnvironment } from '../../../base/config/extra-arguments.ts';
import { flagsInFile } from './flags-in-file.ts';
import { isSwitchedOn } from './is-switched-on.ts';
import { type EtcdBuild, type GivenFlags, type KnownFlag, knownFlags } from './known-flags.ts';

/** Everything from which an etcd takes its configuration. */
export interface EtcdSources {
  /** The command line, without the binary. */
  readonly args: readonly string[];
  /** Entries of the form `NAME=value`. */
  readonly environment: readonly string[];
  /** The text of the config file that the arguments or variables name, or null. */
  readonly fileText: string | null;
}

/** Reads a configuration as that etcd does: a config file replaces all flags and variables. */
export function givenFlags(sources: EtcdSources, build: EtcdBuild): GivenFlags {
  const known = knownFlags(build.version);
  const fromArguments = flagsInArguments(sources.args, known);
  const variables = etcdVariables(sources.environment);
  if (sources.fileText !== null) {
    const { flags, ignored } = flagsInFile(sources.fileText, build);
    const unused = [
      ...[...fromArguments.keys()].map((flag) => `--${flag}`),
      ...variables.map(({ name }) => name),
    ].filter((name) => name !== '--config-file');
    return { flags: normalized(flags, known), ignored: [...unused, ...ignored] };
  }
  const used = variables.filter(({ flag }) => known.has(flag) && build.contains(flag));
  const fromVariables = used.map(({ flag, value }) => [flag, value] as const);
  return {
    flags: normalized(new Map([...fromVariables, ...fromArguments]), known),
    ignored: variables.filter((one) => !used.includes(one)).map(({ name }) => name),
  };
}

function flagsInArguments(
  args: readonly string[],
  known: ReadonlyMap<string, KnownFlag>,
): ReadonlyMap<string, string> {
  const flags = new Map<string, string>();
  for (const rest = [...args]; rest.length > 0;) {
    const [, flag, inline] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(rest.shift() ?? '') ?? [];
    if (flag === undefined) break;
    // etcd takes no positional arguments, so an unknown flag that a word follows is no switch.
    const guess = (rest[0] ?? '-').startsWith('-') ? 'switch' : 'other';
    const isSwitch = (known.get(flag)?.type ?? guess) === 'switch';
    const value = inline ?? (isSwitch ? 'true' : (rest.shift() ?? ''));
    const earlier = flag === 'feature-gates' ? flags.get(flag) : undefined;
    flags.set(flag, earlier === undefined ? value : `${earlier},${value}`);
  }
  return flags;
}

/** Lists the `ETCD_*` variables. etcd skips empty ones, and reads the first of two equal names. */
function etcdVariables(environment: readonly string[]) {
  const values = new Map<string, string>();
  for (const entry of environment) {
    const [, name, value = ''] = /^(ETCD_[A-Z0-9_]+)=(.*)$/s.exec(entry) ?? [];
    if (name !== undefined && !values.has(name)) values.set(name, value);
  }
  return [...values]
    .filter(([name, value]) => value !== '' && !/^ETCD_(CONFIG_FILE|UNSUPPORTED_ARCH)$/.test(name))
    .map(([name, value]) => ({ name, value, flag: flagsOfEnvironment([name]).join() }));
}

/** For every other flag, an empty value is the same as none. */
const meaningfulIfEmpty = ['auth-token', 'cors', 'host-whitelist'];

function normalized(
  given: ReadonlyMap<string, string>,
  known: ReadonlyMap<string, KnownFlag>,
): ReadonlyMap<string, string> {
  const flags = new Map<string, string>();
  for (const [flag, value] of given) {
    if (known.get(flag)?.type === 'switch') flags.set(flag, String(isSwitchedOn(value)));
    else if (value !== '' || meaningfulIfEmpty.includes(flag)) flags.set(flag, value);
  }
  // Without a mode, etcd reads any number as 0, and compacts nothing.
  if (given.get('auto-compaction-mode') === '') flags.delete('auto-compaction-retention');
  return flags;
}
