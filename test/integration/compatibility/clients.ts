import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { vi } from 'vitest';
import { type CommandResult, callE2d } from '../../support/call-e2d.ts';
import { childEnvironment, type Output } from '../../support/test-node.ts';

/** The deadline of every wait in these tests. It is long because the machine may be very busy. */
export const deadlineMs = 120_000;

/** Runs a command in a directory, which also holds what e2d remembers about the machine. */
export function runProgram([program = '', ...args]: readonly string[], cwd: string) {
  const env = { ...childEnvironment(), STATE_DIRECTORY: `${cwd}/machine` };
  return new Promise<Output>((resolve) => {
    const options = { cwd, env, timeout: deadlineMs, maxBuffer: 2 ** 26 };
    const child = execFile(program, args, options, (_, stdout, stderr) =>
      resolve({ code: child.exitCode, stdout, stderr }),
    );
  });
}

/** Like `runProgram` for the current e2d, but without the cost of a new process. */
export async function callE2dIn(directory: string, ...args: string[]): Promise<CommandResult> {
  const cwd = process.cwd();
  process.chdir(directory);
  vi.stubEnv('STATE_DIRECTORY', join(directory, 'machine'));
  try {
    return await callE2d(...args);
  } finally {
    vi.unstubAllEnvs();
    process.chdir(cwd);
  }
}

/** Sends a request to the admin API by its documented protocol, not through e2d's own client. */
export function exchange(socket: Socket, request: object): Promise<string> {
  socket.write(`${JSON.stringify(request)}\n`);
  return text(socket);
}

export function requestLocalNode(dataDir: string, request: object): Promise<string> {
  const token = readFileSync(join(dataDir, 'e2d/control.token'), 'utf8').trim();
  return exchange(connect(join(dataDir, 'e2d/e2d.sock')), { ...request, token });
}
