import { createInterface } from 'node:readline/promises';
import { anySignal } from '../../base/clock/deadline.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { sanitize, sanitizeLines } from '../../base/errors/sanitize.ts';
import type { Invocation } from '../command.ts';
import { isOn } from '../own-flags.ts';
import { commandLineWith } from './command-line.ts';
import type { Terminal } from './terminal.ts';

export interface Question {
  /** The action to confirm, as a sentence. */
  readonly sentence: string;
  /** The word that has to be typed to confirm. */
  readonly word: string;
  /** The full command that does the same without a prompt, or null if none does. */
  readonly command: string | null;
  /** Why the flags given are not enough, for the error without a terminal. */
  readonly problem?: string;
  readonly terminal: Terminal;
  readonly signal: AbortSignal;
}

/**
 * Asks the operator to type a word as confirmation. Throws `E2D_INTERRUPTED` on Ctrl-C, and
 * `E2D_NOT_CONFIRMED` if the input differs or there is no terminal.
 */
export async function confirm(question: Question): Promise<void> {
  const { sentence, word, command, terminal, signal } = question;
  if (!process.stdin.isTTY || !terminal.errIsTerminal) {
    const problem = question.problem ?? 'Cannot ask for confirmation without a terminal';
    throw new E2dError(`${problem}. Nothing was changed.`, {
      code: 'E2D_NOT_CONFIRMED',
      remedy:
        command === null
          ? 'Review the plan, then run this command in a terminal, or add --yes.'
          : `Review the plan, then run: ${command}`,
    });
  }
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  // While readline reads input, Ctrl-C does not raise SIGINT.
  const ctrlC = new AbortController();
  lines.once('SIGINT', () => ctrlC.abort());
  const ended = anySignal([signal, ctrlC.signal]);
  try {
    const prompt = `${sanitizeLines(sentence)} Enter "${sanitize(word)}" to confirm: `;
    const answer = lines.question(prompt, { signal: ended });
    // Ctrl-D counts as "no".
    const typed = await answer.catch(() => '');
    if (ended.aborted) {
      throw new E2dError('Cancelled. Nothing was changed.', {
        code: 'E2D_INTERRUPTED',
        remedy: 'Run the command again when you are ready.',
      });
    }
    if ([word, sanitize(word)].includes(typed.trim())) return;
  } finally {
    lines.close();
  }
  throw new E2dError(`The input did not match "${word}". Nothing was changed.`, {
    code: 'E2D_NOT_CONFIRMED',
    remedy: 'Run the command again.',
  });
}

/** Asks as `confirm` does, unless `--yes` is given. */
export async function confirmUnlessYes(
  question: Pick<Question, 'sentence' | 'word'>,
  invocation: Invocation,
  signal: AbortSignal,
): Promise<void> {
  if (isOn('yes', invocation)) return;
  const command = commandLineWith('--yes', invocation);
  await confirm({ ...question, command, terminal: invocation.terminal, signal });
}
