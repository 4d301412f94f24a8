import { setTimeout as pause } from 'node:timers/promises';
import type { ReadStream, WriteStream } from 'node:tty';
import { anySignal } from '../../base/clock/deadline.ts';
import { Screen } from '../../base/terminal/screen.ts';
import { performAction } from './actions.ts';
import type { FeedLine } from './feed.ts';
import { type Key, parseKeys } from './keys.ts';
import type { Playground } from './playground.ts';
import { renderPlayground, type Size } from './render.ts';
import { viewOf } from './view-of.ts';

export interface PlayOptions {
  /** Starts the cluster. */
  readonly start: (onFeed: (line: FeedLine) => void) => Promise<Playground>;
  /** Ends the session. The reason is `SIGHUP` if the terminal was closed. */
  readonly signal: AbortSignal;
  readonly input: ReadStream;
  /** A separate stream, so that it can fail independently when the terminal is closed. */
  readonly output: WriteStream;
  readonly size: () => { readonly columns: number; readonly rows: number };
  readonly colour: boolean;
}

const hangUpSignal = 'SIGHUP';
const drawIntervalMs = 100;
const rateIntervalMs = 1_000;
const maxFeedLines = 200;
const maxRateSamples = 60;

/**
 * Shows a live cluster and handles keys until `q` or the signal, then cleans up. Resolves to false
 * if the terminal was closed.
 */
export async function play(options: PlayOptions): Promise<boolean> {
  const feed: FeedLine[] = [];
  const playground = await options.start((line) => {
    feed.push(line);
    feed.splice(0, feed.length - maxFeedLines);
  });
  const screen = new Screen(options.output);
  const restoreTerminal = () => screen.close();
  process.on('exit', restoreTerminal);
  try {
    const stopReason = await new InteractiveSession(playground, screen, feed).run(options);
    if (stopReason === hangUpSignal) screen.abandon();
    else {
      screen.close();
      options.output.write(`${exitMessage(playground)}\n`);
    }
    return stopReason !== hangUpSignal;
  } finally {
    screen.close();
    process.off('exit', restoreTerminal);
    await playground.destroy();
  }
}

function exitMessage({ keptIn }: Playground): string {
  return keptIn === null
    ? 'Stopping all playground processes and removing their files.'
    : `Stopping all playground processes. The data is kept in ${keptIn}.`;
}

class InteractiveSession {
  readonly #playground: Playground;
  readonly #screen: Screen;
  readonly #feed: readonly FeedLine[];
  readonly #rates: number[] = [];
  readonly #quit = new AbortController();
  #selected = 0;
  #showsHelp = false;
  #lastSize = '';
  #actions: Promise<void> = Promise.resolve();

  constructor(playground: Playground, screen: Screen, feed: readonly FeedLine[]) {
    this.#playground = playground;
    this.#screen = screen;
    this.#feed = feed;
  }

  /** Resolves to the reason for stopping: a signal name or `quit`. */
  async run({ input, output, signal, size, colour }: PlayOptions): Promise<unknown> {
    const ended = anySignal([signal, this.#quit.signal]);
    const onInput = (chunk: Buffer | string) => {
      for (const key of parseKeys(String(chunk))) this.#onKey(key);
    };
    const rates = setInterval(() => this.#recordRate(), rateIntervalMs);
    // Treat the end of a stream, or any error on it, as a closed terminal.
    const onEnd = () => this.#quit.abort(hangUpSignal);
    input.setRawMode(true);
    input.on('data', onInput).on('end', onEnd).on('error', onEnd).resume();
    output.on('error', onEnd);
    this.#screen.open();
    this.#playground.writer.start();
    try {
      while (!ended.aborted) {
        this.#draw({ ...size(), colour });
        await pause(drawIntervalMs, null, { signal: ended }).catch(() => undefined);
      }
    } finally {
      clearInterval(rates);
      input.off('data', onInput).off('end', onEnd).off('error', onEnd).pause();
      if (ended.reason !== hangUpSignal) input.setRawMode(false);
    }
    await this.#actions;
    return ended.reason;
  }

  #draw(size: Size): void {
    const { nodes, writer, elapsedMs, clientAddress } = this.#playground;
    const view = viewOf({
      elapsedMs,
      clientAddress,
      nodes: nodes.map((node) => ({
        name: node.name,
        processes: node.processes(),
        isDisconnected: node.isDisconnected,
        report: this.#playground.reportOf(node),
      })),
      writes: writer.figures(),
      selected: this.#selected,
      feed: this.#feed,
      rates: this.#rates,
      showsHelp: this.#showsHelp,
    });
    const sizeKey = `${size.columns}x${size.rows}`;
    if (sizeKey !== this.#lastSize) this.#screen.clear();
    this.#lastSize = sizeKey;
    this.#screen.draw(renderPlayground(view, size));
  }

  #recordRate(): void {
    this.#rates.push(this.#playground.writer.figures().perSecond);
    this.#rates.splice(0, this.#rates.length - maxRateSamples);
  }

  #onKey(key: Key): void {
    if (key.kind === 'quit') this.#quit.abort('quit');
    else if (this.#showsHelp) this.#showsHelp = false;
    else this.#applyKey(key);
  }

  #applyKey(key: Key): void {
    const { nodes } = this.#playground;
    if (key.kind === 'help') this.#showsHelp = true;
    if (key.kind === 'select' && key.index < nodes.length) this.#selected = key.index;
    if (key.kind === 'move') {
      this.#selected = (this.#selected + key.by + nodes.length) % nodes.length;
    }
    const node = nodes[this.#selected];
    if (key.kind !== 'action' || node === undefined) return;
    // Run actions in sequence, because a wipe must finish before the same node is started.
    this.#actions = this.#actions.then(() => performAction(this.#playground, node, key.action));
  }
}
