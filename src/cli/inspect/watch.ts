import { setTimeout as sleep } from 'node:timers/promises';
import type { InspectReport } from '../../../machines/inspect-report.ts';
import { Screen as LiveScreen } from '../../base/terminal/screen.ts';
import { isTransientControlError } from '../client/control-client.ts';
import { ageText, line, paragraph, type Screen } from './screen.ts';

/** The terminal. Its size can change at any time, and is 0 if unknown. */
interface Output {
  readonly columns: number;
  readonly rows: number;
  write(text: string): unknown;
}

export interface Watch {
  /** The report to show until `ask` returns a newer one. */
  readonly first: InspectReport;
  readonly ask: (signal: AbortSignal) => Promise<InspectReport>;
  readonly render: (report: InspectReport, screen: Screen) => readonly string[];
  readonly output: Output;
  readonly colour: boolean;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** Ends the watch. */
  readonly signal: AbortSignal;
}

const redrawEveryMs = 250;
const defaultSize = { columns: 80, rows: 24 };

/**
 * Shows a live view of a node on the terminal's alternate screen until the signal aborts. It keeps
 * running while the node is temporarily unreachable, and throws on other errors. The terminal is
 * always restored.
 */
export async function watchNode(watch: Watch): Promise<void> {
  const { ask, output, nowMs, signal } = watch;
  const live = new LiveScreen(output);
  let report = watch.first;
  let answeredAtMs = nowMs();
  let message: string | null = null;
  let size = sizeOf(output);
  live.open();
  try {
    while (!signal.aborted) {
      if (sizeOf(output) !== size) live.clear();
      size = sizeOf(output);
      const outage = message === null ? null : { message, forMs: nowMs() - answeredAtMs };
      live.draw(frame(watch, report, outage).join('\n'));
      await sleep(redrawEveryMs, undefined, { signal }).catch(() => undefined);
      if (signal.aborted) break;
      try {
        report = await ask(signal);
        answeredAtMs = nowMs();
        message = null;
      } catch (error) {
        if (signal.aborted) break;
        if (!isTransientControlError(error)) throw error;
        message = error.message;
      }
    }
  } finally {
    live.close();
  }
}

interface Outage {
  readonly message: string;
  readonly forMs: number;
}

/** Returns exactly one line per terminal row, so that no old lines remain. */
function frame(
  { render, output, colour }: Watch,
  report: InspectReport,
  outage: Outage | null,
): readonly string[] {
  const screen = { columns: output.columns || defaultSize.columns, colour };
  const rows = output.rows || defaultSize.rows;
  const head =
    outage === null
      ? [line(screen, [['Live. Press q or Ctrl-C to quit.', 'dim']])]
      : paragraph(
          screen,
          `No response for ${ageText(outage.forMs)} (${outage.message}) Last known state:`,
          { style: 'red' },
        );
  const lines = [...head, '', ...render(report, screen)];
  if (lines.length <= rows) {
    return [...lines, ...Array.from({ length: rows - lines.length }, () => '')];
  }
  const hidden = lines.length - rows + 1;
  const rest = line(screen, [[`… ${hidden} more lines: terminal too short`, 'dim']]);
  return [...lines.slice(0, rows - 1), rest];
}

function sizeOf({ columns, rows }: Output): string {
  return `${columns}x${rows}`;
}
