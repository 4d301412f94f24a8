import { relative } from 'node:path';
import {
  ForksPoolWorker,
  type PoolOptions,
  type PoolRunnerInitializer,
  type WorkerRequest,
} from 'vitest/node';
import { ProcessCpu } from './process-cpu.ts';
import { Slots } from './slots.ts';
import type { FileTime } from './times.ts';

const name = 'queued';
const sampleEveryMs = 1_000;

/** Vitest's process pool, except that each file waits for a slot and adds itself to `times`. */
export function queuedPool(times: FileTime[]): PoolRunnerInitializer {
  const slots = new Slots();

  class QueuedWorker extends ForksPoolWorker {
    override readonly name = name;
    readonly #project: PoolOptions['project'];
    #freeSlot = () => {};
    /** Set while a file runs. */
    #recordTime: (() => void) | null = null;

    constructor(options: PoolOptions) {
      super(options);
      this.#project = options.project;
    }

    override async start(): Promise<void> {
      await super.start();
      this.on('message', (message) => message?.type === 'testfileFinished' && this.#finish());
      this.on('exit', () => this.#finish());
    }

    override send(message: WorkerRequest): void {
      if (message.type === 'run') {
        const stopListening = this.#project.vitest.onCancel(() => this.#skipFile());
        this.#freeSlot = slots.request(() => {
          stopListening();
          this.#measure(message.context.files.map(({ filepath }) => filepath));
          super.send(message);
        });
      } else super.send(message);
    }

    /** Answers for the process, which has not got its file yet and so cannot cancel it. */
    #skipFile(): void {
      this['fork'].emit('message', { __vitest_worker_response__: true, type: 'testfileFinished' });
    }

    #measure(paths: readonly string[]): void {
      const { name: project, config } = this.#project;
      const file = paths.map((path) => relative(config.root, path)).join();
      // Vitest has no public way to get the process.
      const cpu = new ProcessCpu(this['fork'].pid);
      const [startMs, startSeconds] = [performance.now(), cpu.sampleSeconds()];
      const sampler = setInterval(() => cpu.sampleSeconds(), sampleEveryMs).unref();
      this.#recordTime = () => {
        clearInterval(sampler);
        const wallSeconds = (performance.now() - startMs) / 1_000;
        times.push({ project, file, wallSeconds, cpuSeconds: cpu.sampleSeconds() - startSeconds });
      };
    }

    #finish(): void {
      this.#recordTime?.();
      this.#recordTime = null;
      this.#freeSlot();
    }
  }

  return { name, createPoolWorker: (options) => new QueuedWorker(options) };
}
