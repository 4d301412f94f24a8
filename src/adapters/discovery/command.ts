import { type ChildProcess, spawn } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { deadline } from '../../base/clock/deadline.ts';
import { hostPort, parseAddress } from '../../base/config/address.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { decodeText } from '../../base/files/text.ts';
import type { FindPeers } from './find-peers.ts';

const timeoutMs = 30_000;
const maxBytes = 64 * 1024;

/**
 * Any user can read the arguments of a process, but only its owner can read its environment (S20).
 */
const variable = 'E2D_DISCOVERY_COMMAND';
const script = `set -- "$${variable}"; unset ${variable}; eval "$1"`;

/**
 * Runs a shell command and treats each word of its output as an address. Host names are resolved
 * here, because any word, even a secret, could pass as one, and addresses are logged and shown.
 * Throws `E2D_DISCOVERY` without quoting the command or its output, which may contain secrets
 * (S20).
 */
export function byCommand(command: string): FindPeers {
  return async (signal) => {
    const lines = linesOf(await outputOf(command, signal));
    const found: string[] = [];
    for (const [index, line] of lines.entries()) {
      const words = line.split(/[\s,]+/).filter((word) => word !== '');
      for (const word of words) found.push(...(await addressesOf(word, index + 1)));
      signal.throwIfAborted();
    }
    if (found.length > 0 || lines.every((line) => line.trim() === '')) return found;
    throw commandError('printed only host names that do not exist');
  };
}

/** Returns the lines without their comments, which start with `#`. */
function linesOf(output: Buffer): readonly string[] {
  try {
    return decodeText(output)
      .split('\n')
      .map((line) => line.replace(/#.*/s, ''));
  } catch (cause) {
    throw commandError(`printed unreadable output: ${textOf(cause)}`);
  }
}

/** A name that no longer exists is skipped. A failed lookup throws, as it may hide a peer (S1). */
async function addressesOf(word: string, line: number): Promise<readonly string[]> {
  const { host, port } = parseAddress(word) ?? {};
  if (!host) throw commandError(`printed an invalid address on line ${line}`);
  if (isIP(host) !== 0) return [word];
  try {
    const found = await lookup(host, { all: true });
    return found.map(({ address }) => (port == null ? address : hostPort(address, port)));
  } catch (reason) {
    if (reason instanceof Error && 'code' in reason && reason.code === 'ENOTFOUND') return [];
    throw commandError(`printed a host name on line ${line} whose DNS lookup failed`);
  }
}

/** If the command is aborted, all of its child processes are killed too. */
function outputOf(command: string, stopSignal: AbortSignal): Promise<Buffer> {
  const signal = deadline(timeoutMs, stopSignal);
  const child = spawn('sh', ['-c', script], {
    env: { ...process.env, [variable]: command },
    stdio: ['ignore', 'pipe', 'ignore'],
    detached: true,
  });
  return new Promise<Buffer>((resolve, reject) => {
    const abort = (reason: string) => {
      killProcessGroup(child);
      reject(commandError(reason));
    };
    const chunks: Buffer[] = [];
    let bytes = 0;
    child.stdout.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > maxBytes) abort(`printed more than ${maxBytes} bytes`);
      else chunks.push(chunk);
    });
    const onTimeout = () => abort(`did not finish within ${timeoutMs / 1000} s`);
    if (signal.aborted) onTimeout();
    signal.addEventListener('abort', onTimeout, { once: true });
    child.on('error', () => reject(commandError('cannot run because no shell could be started')));
    child.on('close', (code, exitSignal) => {
      signal.removeEventListener('abort', onTimeout);
      if (code === 0) resolve(Buffer.concat(chunks));
      else reject(commandError(`exited with ${exitSignal ?? code}`));
    });
  });
}

/** The shell leads its own process group, so the group id is its pid. */
function killProcessGroup({ pid, stdout }: ChildProcess): void {
  stdout?.destroy();
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // All processes have already exited.
  }
}

function commandError(reason: string): E2dError {
  return new E2dError(`The command ${reason}.`, {
    code: 'E2D_DISCOVERY',
    remedy: 'Run it manually as the e2d user to see its error output.',
  });
}
