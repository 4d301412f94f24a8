import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { readProcessStat } from '../../../../src/adapters/etcd/process/proc.ts';
import { isRunning, signal } from '../../../../src/tools/playground/processes.ts';

/** The kernel needs a moment to free this much memory, and closes the socket only afterwards. */
const server = `
  globalThis.memory = Buffer.alloc(64 << 20, 1);
  require('node:net').createServer().listen('\\0' + process.argv[1], () => console.log('ready'));
`;

test.each([
  ['isRunning', isRunning],
  ['readProcessStat', async (pid: number) => (await readProcessStat(pid)) !== null],
])('%s sees a killed process until its last thread has closed its sockets', async (of, isSeen) => {
  for (let round = 0; round < 5; round += 1) {
    const name = `e2d-test-${process.pid}-${of}-${round}`;
    const child = spawn(process.execPath, ['--eval', server, name]);
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    const isListening = () => readFileSync('/proc/net/unix', 'latin1').includes(name);
    expect(isListening()).toBe(true);
    signal(child.pid!, 'SIGKILL');
    // A timer in this loop would hide the short moment in which only the main thread has exited.
    const deadlineMs = performance.now() + 30_000;
    while (await isSeen(child.pid!)) expect(performance.now()).toBeLessThan(deadlineMs);
    expect(isListening()).toBe(false);
  }
});
