import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { ProcessCpu } from '../../runner/process-cpu.ts';

/** Uses 0.3 s of CPU, prints exactly how much, and exits at the end of its input. */
const burn = `
  const seconds = () => (process.cpuUsage().user + process.cpuUsage().system) / 1e6;
  while (seconds() < 0.3);
  console.log(seconds());
  process.stdin.resume();`;

test('the CPU time of a child counts once, both before and after it exits', async () => {
  const shell = spawn('sh', ['-c', '"$0" -e "$1"; echo; exec sleep 600', process.execPath, burn]);
  onTestFinished(() => void shell.kill());
  const cpu = new ProcessCpu(shell.pid);
  const used = Number(String(await once(shell.stdout, 'data')));
  expect(Math.round(cpu.sampleSeconds() / used)).toBe(1);
  shell.stdin.end();
  await once(shell.stdout, 'data');
  expect(Math.round(cpu.sampleSeconds() / used)).toBe(1);
});
