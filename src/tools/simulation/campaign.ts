import { availableParallelism } from 'node:os';
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { Job, JobResult } from './job.ts';

export interface CampaignOptions {
  readonly jobs: readonly Job[];
  readonly onResult: (result: JobResult) => void;
  /** Once it aborts, the running jobs finish and no others start. */
  readonly signal?: AbortSignal;
}

/** Runs jobs in worker threads. Results arrive in any order. Rejects if a worker fails. */
export async function runCampaign({ jobs, onResult, signal }: CampaignOptions) {
  const remaining = [...jobs];
  const count = Math.min(availableParallelism(), jobs.length);
  const runWorkers = async () => {
    while (remaining.length > 0 && !signal?.aborted) {
      let left = jobsPerWorker;
      const next = () => (signal?.aborted || left-- === 0 ? undefined : remaining.shift());
      await runWorker({ next, onResult }).catch((error: unknown) => {
        remaining.length = 0;
        throw error;
      });
    }
  };
  await Promise.all(Array.from({ length: count }, runWorkers));
}

/**
 * Node.js keeps a combined abort signal alive while it has listeners, and with it the world of a
 * finished run. That is about 5 MB for each, which only the end of the worker frees.
 */
const jobsPerWorker = 100;

/** Most objects of a run die young, so a larger young generation saves garbage collections. */
const resourceLimits = { maxYoungGenerationSizeMb: 192 };

interface WorkerOptions {
  readonly next: () => Job | undefined;
  readonly onResult: (result: JobResult) => void;
}

function runWorker({ next, onResult }: WorkerOptions): Promise<void> {
  // The worker has the same extension as this file, both in the source and in the bundle.
  const extension = extname(import.meta.url);
  const worker = new Worker(new URL(`./campaign-worker${extension}`, import.meta.url), {
    resourceLimits,
  });
  return new Promise<void>((resolve, reject) => {
    let job: Job | undefined;
    const sendNextJob = () => {
      job = next();
      if (job === undefined) resolve();
      else worker.postMessage(job);
    };
    worker.on('message', (result: JobResult) => {
      onResult(result);
      sendNextJob();
    });
    worker.on('error', (cause: Error) => {
      const reason = cause.cause instanceof Error ? ` ${cause.cause.message}` : '';
      const name = job && 'pair' in job ? `Pair ${job.pair}` : `Seed ${job?.seed}`;
      reject(new Error(`${name} crashed: ${cause.message}${reason}`, { cause }));
    });
    worker.on('exit', () => resolve());
    sendNextJob();
  }).finally(() => worker.terminate());
}
