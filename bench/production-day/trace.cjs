/** Preloaded into e2d. It records the steps of a restore, and the peak memory of a command. */
const { subscribe } = require('node:diagnostics_channel');
const { appendFileSync, readFileSync } = require('node:fs');
const { isMainThread } = require('node:worker_threads');

function record(name, value) {
  const line = JSON.stringify({ pid: process.pid, atMs: Date.now(), name, value });
  appendFileSync(process.env.BENCH_TRACE, `${line}\n`);
}

subscribe('e2d.restore', async ({ step, work }) => {
  const startedAtMs = performance.now();
  await Promise.allSettled([work]);
  record(step, (performance.now() - startedAtMs) / 1000);
});

process.on('exit', () => {
  const peakKb = /VmHWM:\s+(\d+) kB/.exec(readFileSync('/proc/self/status', 'utf8'))[1];
  if (isMainThread) record('memory', peakKb / 1024);
});
