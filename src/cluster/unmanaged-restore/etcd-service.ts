import { mkdir, readdir, rm, rmdir } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { readBinaryVersion } from '../../adapters/etcd/binaries/probe-binaries.ts';
import { givenFlags } from '../../adapters/etcd/flags/given-flags.ts';
import { startedFlags } from '../../adapters/etcd/process/started-flags.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { syncDirectory } from '../../base/files/sync-directory.ts';
import { readText } from '../../base/files/text.ts';
import { neverAborts } from '../adoption/restart.ts';
import { unitsMentioningEtcd } from '../adoption/supervisor.ts';
import { hasSystemd, propertyOf, systemctl, unitText } from '../adoption/systemd.ts';
import { memberFromFlags, memberSchema, type UnmanagedMember } from './member.ts';
import { resolveOwner } from './owner.ts';

const unitDirectory = '/etc/systemd/system';
const holdPathOf = (unit: string) => join(unitDirectory, `${unit}.d`, 'e2d-restore.conf');

/** Lists the services that may run an etcd, whether they run now or not. */
export async function possibleEtcdUnits(signal: AbortSignal): Promise<readonly string[]> {
  if (!hasSystemd()) return [];
  // The instances of a template have no files of their own.
  const args = ['list-units', '--all', '--plain', '--no-legend', '--type=service', '*etcd*'];
  const loaded = (await systemctl(args, signal)).match(/^\S+/gm) ?? [];
  const held = (await heldMembers()).flatMap(({ supervisor }) =>
    supervisor.kind === 'unit' ? supervisor.name : [],
  );
  const names = [...(await unitsMentioningEtcd()), ...loaded, ...held];
  // An alias, such as Debian's etcd2.service, has the ID of its unit.
  if (names.length === 0) return [];
  const ids = await systemctl(['show', '--value', '--property', 'Id', '--', ...names], signal);
  return [...new Set(ids.match(/\S+/g))];
}

/** Describes the member that a unit would start. Null if its settings do not show one. */
export async function memberOfUnit(
  unit: string,
  signal: AbortSignal,
): Promise<UnmanagedMember | null> {
  const names = 'ExecStart,Environment,EnvironmentFiles,WorkingDirectory,User,Group';
  const lines = (await systemctl(['show', '--property', names, unit], signal)).split('\n');
  const property = (name: string) =>
    lines
      .flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []))
      .join('\n');
  const commandLine = /argv\[\]=(.*?) ; ignore_errors=/.exec(property('ExecStart'))?.[1] ?? '';
  const variables = await variablesOf(property);
  const command = etcdCommandIn(commandLine, variables);
  if (command === null) return heldMember(unit);
  const [binary = '', ...args] = command;
  const directory = property('WorkingDirectory').replace(/^[!-]+/, '');
  const hostPath = (path: string) => resolve('/', directory, path);
  const environment = [...variables].map(([name, value]) => `${name}=${value}`);
  const version = await readBinaryVersion(binary, signal).catch(() => null);
  const file = startedFlags(command, environment).get('config-file');
  const fileText = file ? await readText(hostPath(file)).catch(() => null) : null;
  if (file && fileText === null) return heldMember(unit);
  const { flags } = givenFlags({ args, environment, fileText }, { version, contains: () => true });
  const [user, group] = [property('User'), property('Group')];
  return memberFromFlags(flags, hostPath, {
    owner: await resolveOwner(`${user || '0'}:${group}`, signal),
    version,
    binDir: binary.startsWith('/') ? dirname(binary) : null,
    supervisor: { kind: 'unit', name: unit },
  });
}

async function variablesOf(property: (name: string) => string) {
  const entries = property('Environment').match(/"(?:\\.|[^"\\])*"|\S+/g) ?? [];
  const assignments = entries.map(unquoted);
  const files = property('EnvironmentFiles').matchAll(/^(\/.+) \(ignore_errors=/gm);
  for (const [, path = ''] of files) {
    const text = await readText(path).catch(() => '');
    assignments.push(text.replaceAll('\\\n', ''));
  }
  const pairs = assignments.join('\n').matchAll(/^[ \t]*(\w+)[ \t]*=(.*)$/gm);
  return new Map([...pairs].map(([, name = '', value = '']) => [name, unquoted(value.trim())]));
}

function unquoted(text: string): string {
  if (/^'.*'$/.test(text)) return text.slice(1, -1);
  return /^".*"$/.test(text) ? text.slice(1, -1).replace(/\\(["\\$`])/g, '$1') : text;
}

/**
 * Returns etcd and its arguments from a unit's command, which may be a shell's. systemd shows it
 * without quotes, so the result is null if a word may be part of the one before it.
 */
export function etcdCommandIn(
  commandLine: string,
  variables: ReadonlyMap<string, string>,
): readonly string[] | null {
  const words = commandLine
    .replace(/\$\{(\w+)\}|\$(\w+)/g, (_, braced, bare) => variables.get(braced ?? bare) ?? '')
    .split(/\s+/)
    .map((word) => word.replace(/["']/g, ''))
    .filter(Boolean);
  const start = words.findIndex((word) => basename(word) === 'etcd' && !word.includes('='));
  // After "docker run" and the like, the paths are not those of the host.
  const isWrapped = start > 0 && !/^((ba|da)?sh|env|nice|ionice)$/.test(basename(words[0] ?? ''));
  if (start < 0 || isWrapped) return null;
  const [binary = '', ...args] = words.slice(start);
  const isPlain = (word: string, at: number) =>
    !/[$`]/.test(word) && (word.startsWith('-') || /^-[^=]+$/.test(args[at - 1] ?? ''));
  return args.every(isPlain) ? [binary, ...args] : null;
}

/** Keeps a unit from starting, also after a reboot, and stops it. */
export async function holdUnit(unit: string, member: UnmanagedMember): Promise<void> {
  const path = holdPathOf(unit);
  await mkdir(dirname(path), { recursive: true });
  // The flags of an etcd that a script starts cannot be found again once it has stopped.
  const text = `# "e2d restore --unmanaged" has stopped this etcd. "e2d status" shows how to continue.
# member ${JSON.stringify(member)}
[Unit]
AssertPathExists=!${unitText(path)}
`;
  await writeFileAtomically(path, async (file) => {
    await file.writeFile(text);
    await file.chmod(0o644);
  });
  await syncDirectory(unitDirectory);
  await systemctl(['daemon-reload'], neverAborts);
  await systemctl(['stop', '--no-block', unit], neverAborts);
}

/** Lists the members whose units a restore keeps from starting. */
export async function heldMembers(): Promise<readonly UnmanagedMember[]> {
  const names = await readdir(unitDirectory).catch(() => []);
  const units = names.flatMap((name) => /^(.+)\.d$/.exec(name)?.[1] ?? []);
  return (await Promise.all(units.map(heldMember))).flatMap((one) => one ?? []);
}

async function heldMember(unit: string): Promise<UnmanagedMember | null> {
  return readText(holdPathOf(unit))
    .then((text) => memberSchema.parse(JSON.parse(/^# member (.*)$/m.exec(text)?.[1] ?? '')))
    .catch(() => null);
}

/** Starts a held unit, and the units that stopped with it. */
export async function releaseUnit(unit: string, dependents: readonly string[]): Promise<void> {
  await rm(holdPathOf(unit), { force: true });
  // The directory may have other files.
  await rmdir(dirname(holdPathOf(unit))).catch(() => undefined);
  await systemctl(['daemon-reload'], neverAborts);
  // A unit that has crashed often may have reached its start limit. An idle one is not loaded.
  await systemctl(['reset-failed', unit], neverAborts).catch(() => undefined);
  await systemctl(['start', '--no-block', '--', unit, ...dependents], neverAborts);
}

export async function isUnitStopped(unit: string): Promise<boolean> {
  return ['inactive', 'failed'].includes(await propertyOf(unit, 'ActiveState', neverAborts));
}

/** Lists the running services that systemd stops together with this unit. */
export async function dependentsOf(unit: string, signal: AbortSignal): Promise<readonly string[]> {
  const found = new Set([unit]);
  for (const one of found) {
    const names = await propertyOf(one, 'RequiredBy,RequisiteOf,BoundBy,ConsistsOf', signal);
    for (const name of names.split(/\s+/)) {
      if (name.endsWith('.service') && !(await isUnitStopped(name))) found.add(name);
    }
  }
  return [...found].slice(1);
}
