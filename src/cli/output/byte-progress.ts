import { sanitize } from '../../errors/sanitize.ts';
import { formatSize } from './amounts.ts';
import type { Terminal } from './terminal.ts';

/** The progress of a task. `totalBytes` is null while it is unknown. */
export interface TaskProgress {
  readonly what: string;
  readonly doneBytes: number;
  readonly totalBytes: number | null;
}

export interface ByteProgress {
  show(progress: TaskProgress): void;
  /** Clears the progress line on a terminal, so that the next output starts on an empty line. */
  end(): void;
}

const barCells = 30;
const plainStepPercent = 25;
/** Without a terminal, smaller tasks show no progress, because they finish too quickly. */
const plainMinBytes = 8 * 2 ** 20;
const clearLine = '\r\u001b[K';

/**
 * Shows progress. A terminal gets one line that is redrawn. Other outputs get a new line every 25%,
 * and only for large tasks.
 */
export function byteProgress(terminal: Pick<Terminal, 'err' | 'errIsTerminal'>): ByteProgress {
  let shown = '';
  return {
    show({ what, doneBytes, totalBytes }) {
      if (!terminal.errIsTerminal && (totalBytes ?? 0) < plainMinBytes) return;
      const percent = percentOf(doneBytes, totalBytes);
      const step = terminal.errIsTerminal
        ? percent
        : percent && percent - (percent % plainStepPercent);
      const key = `${what} ${step}`;
      if (key === shown) return;
      shown = key;
      const text = `${what}: ${amount(percent, doneBytes, totalBytes)}`;
      terminal.err(
        terminal.errIsTerminal
          ? `${clearLine}${bar(percent)}${sanitize(text)}`
          : `${sanitize(text)}\n`,
        'styled',
      );
    },
    end() {
      if (terminal.errIsTerminal && shown !== '') terminal.err(clearLine, 'styled');
      shown = '';
    },
  };
}

function percentOf(doneBytes: number, totalBytes: number | null): number | null {
  if (totalBytes === null) return null;
  return totalBytes === 0 ? 100 : Math.min(100, Math.floor((doneBytes / totalBytes) * 100));
}

function bar(percent: number | null): string {
  if (percent === null) return '';
  const filled = Math.floor((percent / 100) * barCells);
  return `[${'#'.repeat(filled)}${'-'.repeat(barCells - filled)}] `;
}

function amount(percent: number | null, doneBytes: number, totalBytes: number | null): string {
  if (percent !== null) return `${percent}% of ${formatSize(totalBytes ?? 0)}`;
  return doneBytes === 0 ? 'started' : formatSize(doneBytes);
}
