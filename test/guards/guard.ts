import type { RuleId } from '../../machines/rules.ts';

/** The test that fails when a guard is removed. */
export interface Catcher {
  readonly file: string;
  /** Text that occurs in the file, and in the full name of the test. */
  readonly test: string;
}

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
  /** A simulation scenario that also fails without the guard, which tests the checkers. */
  readonly alsoCaughtBy?: Catcher;
}

/** Returns one copy of the guard for each of its catchers. */
export function eachCatcher({ alsoCaughtBy, ...guard }: Guard): readonly Guard[] {
  return alsoCaughtBy === undefined
    ? [guard]
    : [guard, { ...guard, id: `${guard.id}@simulation`, caughtBy: alsoCaughtBy }];
}

/** A scenario of `test/simulation/corpus.json`, identified by the start of its description. */
export function inCorpus(sentence: string): Catcher {
  return { file: 'test/simulation/corpus.test.ts', test: `never again: ${sentence}` };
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

/** Applies the cuts that a guard makes in this file. */
export function mutate(guard: Guard, file: string, source: string): string {
  return cutsOf(guard)
    .filter((cut) => cut.file === file)
    .reduce((text, cut) => takeOut(cut, text), source);
}
