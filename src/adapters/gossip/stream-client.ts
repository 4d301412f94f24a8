import type { Timers } from '../../base/clock/clock.ts';
import type { SocketAddress } from './address.ts';
import type { StreamMessage } from './messages.ts';
import { reportWireProblem } from './packet-port.ts';
import type { Problems } from './problems.ts';
import { type GossipSettings, sendingKeys } from './settings.ts';
import { STREAM_LIMITS } from './stream-limits.ts';
import type { Transport } from './transport.ts';
import type { Keyring } from './wire/keyring.ts';
import { StreamDecoder, type StreamResult } from './wire/stream-decode.ts';
import { encodeStream } from './wire/stream-encode.ts';

export interface StreamRequest {
  readonly to: SocketAddress;
  readonly message: StreamMessage;
  readonly timeoutMs: number;
  onAnswer(answer: StreamMessage): void;
  /** `reason` is a clause: "the connection was refused". `isRefused`: the peer sent an error. */
  onFailure(reason: string, isRefused: boolean): void;
}

export interface StreamClientDeps {
  readonly settings: GossipSettings;
  readonly clock: Timers;
  readonly transport: Transport;
  readonly keyring: Keyring | undefined;
  readonly label: string | undefined;
  readonly problems: Problems;
}

/** Sends one request per connection. */
export class StreamClient {
  readonly #deps: StreamClientDeps;
  /** The cancel function of each request in progress. */
  readonly #open = new Set<() => void>();

  constructor(deps: StreamClientDeps) {
    this.#deps = deps;
  }

  /**
   * Sends a request, and returns a function that cancels it. Unless it is cancelled, either
   * `onAnswer` or `onFailure` is called later, once.
   */
  request(request: StreamRequest): () => void {
    const { clock, keyring, label, transport, settings } = this.#deps;
    const decoder = new StreamDecoder({
      role: 'dialler',
      keyring,
      label,
      limits: STREAM_LIMITS,
      acceptPlaintext: settings.plaintext !== 'refused',
    });
    const settle = (report?: () => void) => {
      if (!this.#open.delete(cancel)) return;
      clock.clearTimeout(timer);
      stream.destroy();
      report?.();
    };
    const fail = (reason: string) => settle(() => request.onFailure(reason, false));
    const cancel = () => settle();
    const timer = clock.setTimeout(
      () => fail(`no answer within ${Math.round(request.timeoutMs)} ms`),
      request.timeoutMs,
    );
    const settleWith = (result: StreamResult) => {
      if (result.kind !== 'more') settle(() => this.#deliver(result, request));
    };
    const stream = transport.openStream(request.to, {
      onData: (chunk) => settleWith(decoder.push(chunk)),
      onClose: (problem) => {
        if (problem === undefined) settleWith(decoder.end());
        else fail(problem);
      },
    });
    this.#open.add(cancel);
    const framing = { keyring: sendingKeys(this.#deps), label, compress: settings.compress };
    stream.write(encodeStream(request.message, { role: 'dialler', ...framing }));
    return cancel;
  }

  stop(): void {
    for (const cancel of [...this.#open]) cancel();
  }

  #deliver(result: Exclude<StreamResult, { kind: 'more' }>, request: StreamRequest): void {
    const { problems } = this.#deps;
    if (result.kind === 'message') problems.clearIfQuiet('wrongKey', request.to.addr);
    if (result.kind === 'problem') {
      if (result.problem.code !== 'truncated') {
        reportWireProblem(problems, 'malformedStream', result.problem, request.to);
      }
      request.onFailure(result.problem.detail, false);
    } else if (result.message.type === 'error') {
      request.onFailure(`it refused: ${result.message.message}`, true);
    } else {
      request.onAnswer(result.message);
    }
  }
}
