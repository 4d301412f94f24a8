import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { shellWords } from '../../../machines/shell-quote.ts';
import { readCommandLine } from '../../adapters/etcd/process/proc.ts';
import { readText } from '../../base/files/text.ts';
import { refused } from './errors.ts';
import { hasSystemd, propertyOf } from './systemd.ts';

/** Whatever restarts an etcd when it exits. */
export type Supervisor =
  | { readonly kind: 'unit'; readonly name: string }
  /** The kubelet, through this static pod manifest. */
  | { readonly kind: 'manifest'; readonly path: string }
  | { readonly kind: 'nobody' }
  /** A supervisor that e2d cannot disable. `who` is a clause that describes it. */
  | { readonly kind: 'other'; readonly who: string };

export const manifestDirectory = '/etc/kubernetes/manifests';

/** PID 1 of a machine or container does not restart the processes that it inherits. */
const initPid = 1;

/** Finds what would restart the etcd with this pid and data directory. */
export async function findSupervisor(
  { pid, dataDir }: { readonly pid: number | null; readonly dataDir: string },
  signal: AbortSignal,
): Promise<Supervisor> {
  const manifest = await findManifest(dataDir);
  if (manifest !== null) return { kind: 'manifest', path: manifest };
  if (pid === null) return { kind: 'nobody' };
  const cgroups = await readFile(`/proc/${pid}/cgroup`, 'latin1').catch(() => '');
  const parent = await parentOf(pid);
  const [, unit] = /\/system\.slice\/(?:.*\/)?([^/]+\.service)(?:\/|$)/m.exec(cgroups) ?? [];
  if (unit !== undefined && hasSystemd()) {
    // The unit may not be etcd's own: ssh leaves processes behind, and some units run several.
    const mainPid = Number(await propertyOf(unit, 'MainPID', signal));
    const isDedicatedUnit =
      mainPid === pid || (mainPid === parent && (await childrenOf(parent)).length === 1);
    if (isDedicatedUnit) return { kind: 'unit', name: unit };
  }
  const [, container] = /(kubepods|docker|libpod|containerd|crio)/.exec(cgroups) ?? [];
  if (container !== undefined)
    return { kind: 'other', who: `it runs in a container (${container})` };
  if (parent === initPid) return { kind: 'nobody' };
  const [binary = '?'] = (await readCommandLine(parent)) ?? [];
  return {
    kind: 'other',
    who: `it was started by process ${parent} (${binary}), which may restart it`,
  };
}

/** Finds the static pod manifest that mentions this data directory. */
async function findManifest(dataDir: string): Promise<string | null> {
  const names = await readdir(manifestDirectory).catch(() => []);
  for (const name of names.filter((one) => !one.startsWith('.'))) {
    const path = join(manifestDirectory, name);
    const text = await readText(path).catch(() => '');
    const isEtcd = /\betcd\b/.test(text) && !/\bkube-apiserver\b/.test(text);
    if (isEtcd && text.split(/[\s"'=,]+/).includes(dataDir)) return path;
  }
  return null;
}

const unitDirectories = ['/etc/systemd/system', '/usr/lib/systemd/system', '/lib/systemd/system'];

/**
 * Finds an enabled unit that would start etcd on this data directory at boot, or when the running
 * etcd exits. Returns null if there is none.
 */
export async function findDormantUnit(
  dataDir: string,
  signal: AbortSignal,
): Promise<string | null> {
  if (!hasSystemd()) return null;
  for (const name of await unitsMentioningEtcd()) {
    const state = await propertyOf(name, 'UnitFileState', signal);
    if (state === 'enabled' && (await settingsOf(name, signal)).includes(dataDir)) return name;
  }
  return null;
}

/** Lists the services whose files mention etcd, except templates and e2d's own. */
export async function unitsMentioningEtcd(): Promise<readonly string[]> {
  const units = new Set<string>();
  for (const directory of unitDirectories) {
    for (const name of await readdir(directory).catch(() => [])) {
      if (!name.endsWith('.service') || /^e2d(@|\.)|@\./.test(name)) continue;
      const text = await readFile(join(directory, name), 'utf8').catch(() => '');
      if (/etcd/i.test(text)) units.add(name);
    }
  }
  return [...units];
}

/** Returns the words in a unit's settings, its environment files and its etcd config file. */
async function settingsOf(unit: string, signal: AbortSignal): Promise<readonly string[]> {
  const properties = await propertyOf(unit, 'ExecStart,Environment,EnvironmentFiles', signal);
  const filePattern =
    /^(\/.+) \(ignore_errors=|(?:--?config-file[= ]|ETCD_CONFIG_FILE=)([^\s;]+)/gm;
  const paths = [...properties.matchAll(filePattern)].map(
    ([, variables, file = '']) => variables ?? file,
  );
  const files = paths.map((path) => readText(path).catch(() => ''));
  const texts = [properties, ...(await Promise.all(files))];
  return texts.flatMap((text) => text.split(/[\s"'=,;]+/)).map((word) => word.replace(/\/$/, ''));
}

const dependentProperties = 'RequiredBy,RequisiteOf,BoundBy,ConsistsOf,UpheldBy,WantedBy';

/**
 * Throws `E2D_ADOPT_REFUSED` if other services would stop with this unit, or would start it again.
 * Targets do not count, because they drop the unit once it is disabled.
 */
export async function refuseDependents(unit: string, signal: AbortSignal): Promise<void> {
  const units = (await propertyOf(unit, dependentProperties, signal)).split(/\s+/);
  const others = [...new Set(units)].filter((name) => name !== '' && !name.endsWith('.target'));
  if (others.length === 0) return;
  throw refused(
    `${joinWithAnd(others)} would stop together with ${unit}, or restart it`,
    'First remove it from their dependencies (Requires=, Wants= and similar): systemctl edit ' +
      `--full ${shellWords(others.slice(0, 1))}`,
  );
}

async function parentOf(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'latin1').catch(() => '');
  return Number(/^PPid:\s*(\d+)/m.exec(status)?.[1] ?? initPid);
}

async function childrenOf(pid: number): Promise<readonly string[]> {
  const children = await readFile(`/proc/${pid}/task/${pid}/children`, 'latin1').catch(() => '');
  return children.split(' ').filter(Boolean);
}

/** Returns the path to which a manifest is moved so that the kubelet no longer reads it. */
export function disabledManifestPath(path: string): string {
  return join(dirname(dirname(path)), `${basename(path)}.before-e2d`);
}
