import { parentPort } from 'node:worker_threads';
import { type Job, runJob } from './job.ts';

// Faults cause many errors, and a campaign prints no stack. `--seed` shows that of a crash.
Error.stackTraceLimit = 0;

parentPort?.on('message', async (job: Job) => {
  parentPort?.postMessage(await runJob(job));
});
