import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { codes } from '../../src/base/errors/codes.ts';
import { E2dError } from '../../src/base/errors/e2d-error.ts';
import { SeededRandom } from '../../src/tools/simulation/seeded-random.ts';
import { cpuTimer } from '../support/cpu-time.ts';
import { underLoad } from '../support/deadline-under-load.ts';
import { mutated } from './mutate.ts';
import { mutatedJson } from './mutate-json.ts';

/** A parser of untrusted input. */
export interface Target {
  readonly name: string;
  /** Valid inputs. */
  readonly corpus: readonly (string | Uint8Array)[];
  readonly words?: readonly (string | Uint8Array)[];
  /** With `json`, many inputs stay valid JSON, so that they reach the code after the parser. */
  readonly syntax?: 'json';
  /** Parses the input, and throws if a check fails. Any error must match `expected`. */
  feed(input: Uint8Array, random: SeededRandom): unknown;
  /** The errors that this parser may throw. Default: an `E2dError` with a documented code. */
  readonly expected?: (error: unknown) => boolean;
  /** Strings that must not appear in any error. */
  readonly secrets?: readonly string[];
  /** The time limit for one input. Default: 250 ms. */
  readonly maxMs?: number;
  close?(): unknown;
}

export interface Budget {
  readonly seed: number;
  /** Fuzzing stops at whichever limit comes first. The time limit applies only after 20 inputs. */
  readonly inputs: number;
  readonly durationMs: number;
  /** Runs only the input with this index. */
  readonly only?: number;
}

export interface FuzzStats {
  readonly name: string;
  readonly inputs: number;
  /** The number of inputs that the parser accepted. */
  readonly taken: number;
  readonly slowestMs: number;
}

/** A parser failure, with the input that caused it. */
export class FuzzFailure extends Error {
  constructor(
    target: Target,
    at: { seed: number; index: number; input: Uint8Array },
    cause: unknown,
  ) {
    const text = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
    const bytes = Buffer.from(at.input);
    const excerpt = bytes.subarray(0, 300).toString('base64');
    super(
      `${target.name}, seed ${at.seed}, input ${at.index} (${bytes.length} bytes): ` +
        `${text.slice(0, 1500)}\n${excerpt}`,
      { cause: cause },
    );
  }
}

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc') as () => void;

/** V8 frees dead buffers in the background, and counts them until the next collection. */
function collectGarbage(): void {
  gc();
  gc();
}

const minInputs = 20;
const hangTimeoutMs = 10_000;
const maxRetainedBytes = 64 * 2 ** 20;
const maxMessageLength = 32 * 1024;

/**
 * Fuzzes a target with inputs that depend only on the seed.
 * @throws Broken
 */
export async function fuzz(target: Target, budget: Budget): Promise<FuzzStats> {
  const material = { corpus: bytesOf(target.corpus), words: bytesOf(target.words ?? []) };
  const texts = target.syntax === 'json' ? material.corpus.map((one) => Buffer.from(one)) : [];
  const unhandled: unknown[] = [];
  const recordUnhandled = (reason: unknown) => unhandled.push(reason);
  process.on('unhandledRejection', recordUnhandled).on('uncaughtException', recordUnhandled);
  collectGarbage();
  const before = usedBytes();
  const startedMs = performance.now();
  let [inputs, taken, slowestMs] = [0, 0, 0];
  try {
    for (let index = budget.only ?? 0; index < budget.inputs; index += 1) {
      const random = new SeededRandom(seedForInput(budget.seed, index));
      const input =
        texts.length > 0 && random.chance(0.6)
          ? Buffer.from(mutatedJson(random.pick(texts).toString('utf8'), random))
          : mutated(material, random);
      const failure = (cause: unknown) =>
        new FuzzFailure(target, { seed: budget.seed, index, input }, cause);
      const result = await feed(target, input, random);
      if (result.error !== undefined) throw failure(result.error);
      if (unhandled.length > 0) throw failure(unhandled[0]);
      const polluted = findPrototypePollution();
      if (polluted !== null) throw failure(polluted);
      if (result.elapsedMs > (target.maxMs ?? 250)) {
        const retryMs = await fastestRunMs(target, input, seedForInput(budget.seed, index));
        if (retryMs > (target.maxMs ?? 250)) throw failure(`it took ${retryMs.toFixed(0)} ms`);
      }
      inputs += 1;
      if (result.taken) taken += 1;
      slowestMs = Math.max(slowestMs, result.elapsedMs);
      if (budget.only !== undefined) break;
      const isTimeUp = performance.now() - startedMs > budget.durationMs;
      if (isTimeUp && inputs >= minInputs) break;
    }
    // An unhandled rejection is reported in a later turn of the event loop.
    await new Promise((resolve) => setTimeout(resolve, 5));
    if (unhandled.length > 0) throw unhandled[0];
    // A collection is slow, and can only lower the result.
    if (usedBytes() - before > maxRetainedBytes) collectGarbage();
    const retained = usedBytes() - before;
    if (retained > maxRetainedBytes) throw new Error(`${target.name} keeps ${retained} bytes`);
  } finally {
    process.off('unhandledRejection', recordUnhandled).off('uncaughtException', recordUnhandled);
    await target.close?.();
  }
  return { name: target.name, inputs, taken, slowestMs };
}

interface FeedResult {
  readonly taken: boolean;
  readonly error?: unknown;
  readonly elapsedMs: number;
}

async function feed(target: Target, input: Uint8Array, random: SeededRandom): Promise<FeedResult> {
  const startedMs = performance.now();
  const cpuMs = cpuTimer();
  // Do not count time that other processes used. Hangs are detected separately.
  const elapsed = () => Math.min(performance.now() - startedMs, cpuMs());
  try {
    const work = target.feed(input, random);
    if (work instanceof Promise) await failOnHang(work);
    return { taken: true, elapsedMs: elapsed() };
  } catch (error) {
    const problem = problemOf(target, error);
    return { taken: false, elapsedMs: elapsed(), ...(problem === null ? {} : { error: problem }) };
  }
}

function problemOf(target: Target, error: unknown): unknown {
  if (!(target.expected ?? isDocumented)(error)) return error;
  const text = error instanceof Error ? error.message : '';
  if (text.length > maxMessageLength) return `its error is a text of ${text.length} characters`;
  const secret = target.secrets?.find((one) => text.includes(one));
  return secret === undefined ? null : `its error tells a secret: ${text}`;
}

export function isDocumented(error: unknown): boolean {
  return error instanceof E2dError && Object.hasOwn(codes, error.code);
}

async function fastestRunMs(target: Target, input: Uint8Array, seed: number): Promise<number> {
  let best = Number.POSITIVE_INFINITY;
  for (let attempt = 0; attempt < 4; attempt += 1) {
    best = Math.min(best, (await feed(target, input, new SeededRandom(seed))).elapsedMs);
  }
  return best;
}

async function failOnHang(work: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const hung = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('it hangs')), underLoad(hangTimeoutMs));
  });
  await Promise.race([work, hung]).finally(() => clearTimeout(timer));
}

function usedBytes(): number {
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** Detects prototype pollution. */
function findPrototypePollution(): string | null {
  for (const shared of [Object.prototype, Array.prototype, Function.prototype, String.prototype]) {
    const [key] = Object.keys(shared);
    if (key !== undefined) return `it put ${key} into a prototype`;
  }
  return null;
}

function bytesOf(inputs: readonly (string | Uint8Array)[]): readonly Uint8Array[] {
  return inputs.map((input) => (typeof input === 'string' ? Buffer.from(input) : input));
}

function seedForInput(seed: number, index: number): number {
  return (Math.imul(seed, 0x9e3779b1) ^ Math.imul(index + 1, 0x85ebca6b)) >>> 0;
}
