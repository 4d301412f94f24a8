import { readFileSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';

/** The mount points in use now, and those that `/etc/fstab` lists. */
export interface Mounts {
  readonly mounted: readonly string[];
  readonly listed: readonly string[];
}

/** The last parsed mount table. A start reads the same table more than ten times. */
let parsed = parseTable('');

function parseTable(mountinfo: string) {
  return { mountinfo, mounted: parseMountinfo(mountinfo), disks: parseDisks(mountinfo) };
}

/** `disks` are the mount points that show something other than the directory beneath them. */
export async function readMounts(): Promise<Mounts & { readonly disks: readonly string[] }> {
  const [mountinfo, fstab] = [readMountinfo(), readFstab()];
  if (mountinfo !== parsed.mountinfo) parsed = parseTable(mountinfo);
  return { mounted: parsed.mounted, listed: parseFstab(fstab), disks: parsed.disks };
}

/** Neither table is on a data disk that could hang, and a synchronous read costs far less. */
function readMountinfo(): string {
  return readFileSync('/proc/self/mountinfo', 'utf8');
}

function readFstab(): string {
  try {
    return readFileSync('/etc/fstab', 'utf8');
  } catch {
    return '';
  }
}

/** Tells whether a path is in a mount of a directory, and not of a whole file system. */
export async function isInBindMount(path: string): Promise<boolean> {
  const real = await realPathOf(path);
  return fieldsOf(readMountinfo()).some(
    ([, , , root, point = '']) => root !== '/' && isAtOrAbove(decodeMountPoint(point), real),
  );
}

/** Returns where those of `paths` that are mount points now come from, in their file systems. */
export function mountSourcesOf(paths: readonly string[]): readonly string[] {
  return fieldsOf(readMountinfo()).flatMap(([, , , root = '', point = '']) =>
    paths.includes(decodeMountPoint(point)) ? [root] : [],
  );
}

/** The mount points of `/proc/self/mountinfo`. */
export function parseMountinfo(mountinfo: string): readonly string[] {
  return fieldsOf(mountinfo).flatMap((fields) =>
    fields[4] === undefined ? [] : [decodeMountPoint(fields[4])],
  );
}

/**
 * Like `parseMountinfo`, but without directories that are mounted onto themselves. systemd does
 * that for a service's writable paths. Such a mount is no disk, and no other process sees it.
 */
export function parseDisks(mountinfo: string): readonly string[] {
  const mounts = fieldsOf(mountinfo).flatMap(([id, parentId, device, root, point]) =>
    root === undefined || point === undefined
      ? []
      : [{ id, parentId, device, root: decodeMountPoint(root), point: decodeMountPoint(point) }],
  );
  const byId = new Map(mounts.map((mount) => [mount.id, mount]));
  return mounts
    .filter(({ id, parentId, device, root, point }) => {
      const parent = parentId === id ? undefined : byId.get(parentId);
      if (parent === undefined || parent.device !== device) return true;
      return root !== join(parent.root, relative(parent.point, point));
    })
    .map(({ point }) => point);
}

/** Returns the mount points that an fstab mounts at boot. */
export function parseFstab(fstab: string): readonly string[] {
  return fieldsOf(fstab)
    .filter(([source = '#', , , options = '']) => {
      return !source.startsWith('#') && !options.split(',').includes('noauto');
    })
    .flatMap(([, point]) => (point?.startsWith('/') ? [decodeMountPoint(point)] : []));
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
  const absolute = resolve(path);
  try {
    return await realpath(absolute);
  } catch {
    const above = dirname(absolute);
    return above === absolute
      ? absolute
      : resolve(await realPathOf(above), absolute.slice(above.length + (above === '/' ? 0 : 1)));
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
function decodeMountPoint(name: string): string {
  const text = name.replaceAll(/\\([0-7]{3})/g, (_, octal) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
  return text.length > 1 ? text.replace(/\/+$/, '') : text;
}

/** Lists the mount points at or below a directory, as paths that start with `directory`. */
export async function mountsIn(directory: string): Promise<readonly string[]> {
  // A rename moves a symlink and not its target, so the last component is not resolved.
  const real = join(await realPathOf(dirname(directory)), basename(directory));
  const { mounted } = await readMounts();
  return mounted
    .filter((point) => isAtOrAbove(real, point))
    .map((point) => join(directory, relative(real, point)));
}
