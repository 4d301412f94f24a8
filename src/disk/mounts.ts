import { readFile, realpath } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';

/** The mount points in use now, and those that `/etc/fstab` lists. */
export interface Mounts {
  readonly mounted: readonly string[];
  readonly listed: readonly string[];
}

export async function readMounts(): Promise<Mounts> {
  const [mountinfo, fstab] = await Promise.all([
    readFile('/proc/self/mountinfo', 'utf8'),
    readFile('/etc/fstab', 'utf8').catch(() => ''),
  ]);
  return { mounted: mountedIn(mountinfo), listed: listedIn(fstab) };
}

/** The mount points of `/proc/self/mountinfo`. */
export function mountedIn(mountinfo: string): readonly string[] {
  return fieldsOf(mountinfo).flatMap((fields) =>
    fields[4] === undefined ? [] : [plain(fields[4])],
  );
}

/** Returns the mount points that an fstab mounts at boot. */
export function listedIn(fstab: string): readonly string[] {
  return fieldsOf(fstab)
    .filter(([source = '#', , , options = '']) => {
      return !source.startsWith('#') && !options.split(',').includes('noauto');
    })
    .flatMap(([, point]) => (point?.startsWith('/') ? [plain(point)] : []));
}

/** Returns the mount point that contains a path. */
export function mountPointOf(path: string, points: readonly string[]): string {
  const above = points.filter((point) => isAtOrAbove(point, path));
  return above.reduce((nearest, point) => (point.length >= nearest.length ? point : nearest), '/');
}

/** The mount point at or above a path that fstab lists and that is not mounted; null if none. */
export function missingMount(path: string, { mounted, listed }: Mounts): string | null {
  const missing = listed.filter((point) => isAtOrAbove(point, path) && !mounted.includes(point));
  return missing[0] ?? null;
}

/** Resolves the links in a path, as far as the path exists. */
export async function realPathOf(path: string): Promise<string> {
  const whole = resolve(path);
  try {
    return await realpath(whole);
  } catch {
    const above = dirname(whole);
    return above === whole
      ? whole
      : resolve(await realPathOf(above), whole.slice(above.length + (above === '/' ? 0 : 1)));
  }
}

export function isAtOrAbove(point: string, path: string): boolean {
  return point === '/' || path === point || path.startsWith(`${point}/`);
}

function fieldsOf(table: string): readonly (readonly string[])[] {
  return table
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([first]) => first !== '');
}

/** Decodes a mount point, in which whitespace is escaped as octal. */
function plain(name: string): string {
  const text = name.replaceAll(/\\([0-7]{3})/g, (_, octal) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
  return text.length > 1 ? text.replace(/\/+$/, '') : text;
}
