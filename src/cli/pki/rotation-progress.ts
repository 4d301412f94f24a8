import { sanitize } from '../../base/errors/sanitize.ts';
import {
  type MemberProgress,
  progressOf,
} from '../../cluster/certificates/rotation/member-reports.ts';
import type { RotationState } from '../../cluster/certificates/rotation/rotation-operations.ts';
import type { Terminal } from '../output/terminal.ts';
import { phaseLine, progressChanges, rotationLines } from './render-rotation.ts';

const csi = '\u001b[';
/**
 * Escape codes that turn line wrapping off and on. A wrapped line takes two rows, which would break
 * redrawing.
 */
const [noWrap, wrap] = [`${csi}?7l`, `${csi}?7h`];

/**
 * Shows the progress of a CA rotation: a live table on a terminal, otherwise one line per change.
 */
export class RotationProgress {
  readonly #terminal: Terminal;
  #phase = '';
  #members: readonly MemberProgress[] = [];
  #drawn = '';
  #lastError = '';

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  show(state: RotationState, now: Date): void {
    this.#lastError = '';
    if (state.rotation === null) return;
    if (this.#terminal.errIsTerminal) {
      this.#draw(rotationLines(state, now));
      return;
    }
    const line = phaseLine(state.rotation);
    const members = progressOf({ ...state, rotation: state.rotation }, now);
    const isNewPhase = line !== this.#phase;
    if (isNewPhase) this.print(line);
    for (const change of progressChanges(isNewPhase ? [] : this.#members, members))
      this.print(change);
    this.#phase = line;
    this.#members = members;
  }

  /** Prints a permanent line. The table is then redrawn below it. */
  print(line: string): void {
    this.#drawn = '';
    this.#terminal.err(`${line}\n`);
  }

  /** Prints a problem, and suppresses repeats until the cluster answers again. */
  warn(message: string): void {
    if (message === this.#lastError) return;
    this.#lastError = message;
    this.print(sanitize(message));
  }

  /** Draws over the previous table, unless a line was written since. */
  #draw(lines: readonly string[]): void {
    const text = `${lines.map(sanitize).join('\n')}\n`;
    if (text === this.#drawn) return;
    const height = this.#drawn.split('\n').length - 1;
    const erasePrevious = height === 0 ? '' : `${csi}${height}A${csi}J`;
    this.#terminal.err(`${noWrap}${erasePrevious}${text}${wrap}`, 'styled');
    this.#drawn = text;
  }
}
