import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { z } from 'zod';
import { parseExtraArguments } from '../../../base/config/extra-arguments.ts';
import { readText } from '../../../base/files/text.ts';
import { readCommandLine, readProcessLink } from './proc.ts';

/** The flags that an etcd was started with, by name. A flag without a value has `true`. */
export type StartedFlags = ReadonlyMap<string, string>;

/**
 * Reads the flags of any running etcd, with etcd's own precedence: a config file replaces
 * everything, and otherwise arguments override variables. The result always has a name and a data
 * dir. Null if the process is gone or not accessible.
 */
export async function readStartedFlags(pid: number): Promise<StartedFlags | null> {
  const args = await readCommandLine(pid);
  const environment = await readFile(`/proc/${pid}/environ`, 'utf8').catch(() => null);
  if (args === null || environment === null) return null;
  const given = startedFlags(args, environment.split('\0'));
  const file = given.get('config-file');
  const flags = file === undefined ? given : await readFlagsFile(pid, file);
  const name = flags.get('name') ?? 'default';
  return new Map([['name', name], ['data-dir', `${name}.etcd`], ...flags]);
}

async function readFlagsFile(pid: number, file: string): Promise<StartedFlags> {
  const { parse } = await import('yaml');
  // Resolve the path in the process's own root, because it may run in a container.
  const path = resolve((await readProcessLink(pid, 'cwd')) ?? '/', file);
  return flagsInFile(parse(await readText(`/proc/${pid}/root${path}`)));
}

/** Returns the flags from a command line, with `ETCD_*` variables as the fallback. */
export function startedFlags(
  [, ...args]: readonly string[],
  environment: readonly string[],
): StartedFlags {
  const variables = environment.flatMap((line) => {
    // etcd-manager passes on its own variables, which are not etcd flags.
    const [, name, value = ''] = /^ETCD_(?!MANAGER_)([A-Z0-9_]+)=(.*)$/s.exec(line) ?? [];
    const isFlag = name !== undefined && name !== 'UNSUPPORTED_ARCH' && value !== '';
    return isFlag ? [[name.toLowerCase().replaceAll('_', '-'), value] as const] : [];
  });
  const given = parseExtraArguments(args).flags;
  return new Map([
    ...variables,
    ...given.map(({ flag, value }) => [flag, value ?? 'true'] as const),
  ]);
}

const scalar = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const scalarOrList = z.union([scalar, z.array(scalar).transform((values) => values.join())]);
const fileSchema = z.record(
  z.string(),
  z.union([scalarOrList, z.record(z.string(), scalarOrList), z.null()]),
);
const sections = { 'client-transport-security': '', 'peer-transport-security': 'peer-' } as const;

/** Converts an etcd config file to flags. Throws if it is invalid. */
export function flagsInFile(content: unknown): StartedFlags {
  const flags = new Map<string, string>();
  for (const [key, value] of Object.entries(fileSchema.parse(content))) {
    if (typeof value === 'string') flags.set(key, value);
    else if (
      value !== null &&
      (key === 'client-transport-security' || key === 'peer-transport-security')
    ) {
      for (const [name, file] of Object.entries(value)) flags.set(`${sections[key]}${name}`, file);
    }
  }
  return flags;
}
