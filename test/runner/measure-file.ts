/** Measures each test file for `times.ts`. As the first setup file, its hook runs last. */
import { afterAll } from 'vitest';
import { ProcessCpu } from './process-cpu.ts';

const cpu = new ProcessCpu(process.pid);
const [startMs, startSeconds] = [performance.now(), cpu.sampleSeconds()];
const sampler = setInterval(() => cpu.sampleSeconds(), 1_000).unref();

// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a pattern as the first parameter.
afterAll(({}, { meta }) => {
  clearInterval(sampler);
  const wallSeconds = (performance.now() - startMs) / 1_000;
  meta.time = { wallSeconds, cpuSeconds: cpu.sampleSeconds() - startSeconds };
});
