/** Preloaded into a command. At exit, it prints the CPU time and peak memory that it used. */
const { readFileSync, writeSync } = require('node:fs');

process.on('exit', () => {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const [user, system, childUser, childSystem] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11)
    .map((ticks) => Number(ticks) / 100);
  const peakKb = /VmHWM:\s+(\d+) kB/.exec(readFileSync('/proc/self/status', 'utf8'))[1];
  const use = { cpuS: user + system, etcdCpuS: childUser + childSystem, peakMb: peakKb / 1024 };
  writeSync(2, `\n${JSON.stringify(use)}\n`);
});
