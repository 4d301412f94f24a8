import type { RuleId } from '../../machines/rules.ts';

/** The test or simulation seed that fails when a guard is removed. */
export type Catcher =
  /** `test` occurs in the file, and in the full name of the test that fails. */
  { readonly file: string; readonly test: string } | { readonly seed: number };

/** A piece of code to remove. */
export interface Cut {
  readonly file: string;
  /** Source text that occurs exactly once in the file. */
  readonly find: string;
  /** The text that replaces `find`. */
  readonly without: string;
}

/** Code that enforces a safety rule, how to remove it, and the test that then fails. */
export interface Guard extends Cut {
  /** A unique ID that starts with the rule: `S11-time-out`. */
  readonly id: string;
  readonly rule: RuleId;
  /** What the guard checks or does, in a few words. */
  readonly guard: string;
  /** What would happen without it, as one sentence. */
  readonly prevents: string;
  /** A second guard that would be enough on its own, so it is removed too. */
  readonly backedUpBy?: Cut;
  readonly caughtBy: Catcher;
  /** A simulation seed that also fails without the guard. */
  readonly seed?: number;
}

/** Returns one copy of the guard for each of its catchers. */
export function eachCatcher({ seed, ...guard }: Guard): readonly Guard[] {
  return seed === undefined
    ? [guard]
    : [guard, { ...guard, id: `${guard.id}@${seed}`, caughtBy: { seed } }];
}

export function cutsOf(guard: Guard): readonly Cut[] {
  return guard.backedUpBy === undefined ? [guard] : [guard, guard.backedUpBy];
}

/** Returns the source without this code. Throws unless the code occurs exactly once. */
export function takeOut({ file, find, without }: Cut, source: string): string {
  const parts = source.split(find);
  if (parts.length === 2) return parts.join(without);
  throw new Error(`${file} contains this text ${parts.length - 1} times instead of once: ${find}`);
}

export function catcherOf({ caughtBy }: Guard): { readonly file: string; readonly test: string } {
  return 'seed' in caughtBy ? { file: seedTestFile, test: seedTestOf(caughtBy.seed) } : caughtBy;
}

export const seedTestFile = 'test/guards/seed.test.ts';

/** The name of the test that runs a seed. */
export function seedTestOf(seed: number | string): string {
  return `the simulation of seed ${seed} violates no rule`;
}
