import { mkdtempSync, readdirSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { removeNamespaces } from './network.ts';
import { killAllIn, startTimeOf } from './processes.ts';

const prefix = 'e2d-playground-';
const ownerPattern = /^e2d-playground-((\d+)-(\d+)-(\d+))-\w+$/;

/** The longest socket path below the directory, in bytes: `/n5/data/e2d/e2d.sock`. */
const socketTailBytes = 22;
const maxSocketPathBytes = 107;

/**
 * A playground's temporary directory. Its name identifies the owning process (pid namespace, pid,
 * start time), so that leftovers of a killed playground can be recognised.
 */
export class Sandbox {
  readonly directory: string;
  /** The prefix of the names of its network namespaces. */
  readonly networkId: string;
  readonly #onExit = (): void => this.remove();

  /** Throws `E2D_PLAYGROUND_FOLDER`. */
  constructor() {
    const owner = `${pidNamespace()}-${process.pid}-${startTimeOf(process.pid) ?? '0'}`;
    const start = join(tmpdir(), `${prefix}${owner}-`);
    assertShortPath(`${start}123456`);
    this.directory = mkdtempSync(start);
    this.networkId = networkIdOf(owner);
    process.on('exit', this.#onExit);
  }

  /**
   * Kills all processes that use the directory, and removes it and its namespaces. This also
   * happens when this process exits.
   */
  remove(): void {
    process.off('exit', this.#onExit);
    removeSandbox(this.directory, this.networkId);
  }
}

/** Throws `E2D_PLAYGROUND_FOLDER` if the path is too long for Unix sockets below it. */
export function assertShortPath(directory: string): void {
  if (Buffer.byteLength(directory) + socketTailBytes <= maxSocketPathBytes) return;
  throw new E2dError(`The path ${directory} is too long for a playground.`, {
    code: 'E2D_PLAYGROUND_FOLDER',
    remedy:
      'Set a shorter one with --keep or TMPDIR. Control socket paths are limited to 107 bytes.',
  });
}

/** Removes the leftovers of killed playgrounds, and returns their directories. */
export function removeStaleSandboxes(): string[] {
  const ownNamespace = pidNamespace();
  return readdirSync(tmpdir()).flatMap((name) => {
    const [, owner = '', namespace, pid, startTime] = ownerPattern.exec(name) ?? [];
    const directory = join(tmpdir(), name);
    // It is impossible to tell whether an owner in another pid namespace, or of another user,
    // exited.
    if (namespace !== ownNamespace || !isOwnedByUser(directory)) return [];
    if (startTimeOf(Number(pid)) === startTime) return [];
    removeSandbox(directory, networkIdOf(owner));
    return [directory];
  });
}

function removeSandbox(directory: string, networkId: string): void {
  killAllIn(directory);
  removeNamespaces(networkId);
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}

function networkIdOf(owner: string): string {
  return `${prefix}${owner}`;
}

/** The number of this process's pid namespace: `pid:[4026531836]`. */
function pidNamespace(): string {
  return readlinkSync('/proc/self/ns/pid').replace(/\D/g, '');
}

function isOwnedByUser(directory: string): boolean {
  try {
    return statSync(directory).uid === process.getuid?.();
  } catch {
    return false;
  }
}
