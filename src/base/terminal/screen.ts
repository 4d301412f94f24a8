export interface Output {
  write(text: string): unknown;
}

const csi = '\u001b[';
/** Enters the alternate screen, hides the cursor and turns off line wrapping. */
const enter = `${csi}?1049h${csi}?25l${csi}?7l${csi}2J`;
const leave = `${csi}?7h${csi}?25h${csi}?1049l`;
/** Clear a line before writing it. Clearing after a full line would erase its last column. */
const clearLine = `${csi}2K`;
/** Terminals that support these codes show an update atomically. Others ignore them. */
const [beginUpdate, endUpdate] = [`${csi}?2026h`, `${csi}?2026l`];

/** A terminal's alternate screen; only lines that changed are written, so that nothing flickers. */
export class Screen {
  readonly #output: Output;
  #lines: readonly string[] = [];
  #isOpen = false;

  constructor(output: Output) {
    this.#output = output;
  }

  open(): void {
    this.#isOpen = true;
    this.#output.write(enter);
  }

  draw(text: string): void {
    if (!this.#isOpen) return;
    const lines = text.split('\n');
    const changes = lines.flatMap((line, index) =>
      line === this.#lines[index] ? [] : [`${csi}${index + 1};1H${clearLine}${line}`],
    );
    this.#lines = lines;
    if (changes.length > 0) {
      this.#output.write(`${beginUpdate}${changes.join('')}${endUpdate}`);
    }
  }

  /** Clears the screen and its cached lines after a resize. */
  clear(): void {
    this.#lines = [];
    if (this.#isOpen) this.#output.write(`${csi}2J`);
  }

  /** Stops all output, because the terminal has been closed. */
  abandon(): void {
    this.#isOpen = false;
  }

  /** Restores the terminal. Safe to call twice, and from an exit handler. */
  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#output.write(leave);
  }
}
