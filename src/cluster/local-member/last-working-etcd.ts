import { dirname } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { EtcdExitKind, EtcdExitReason } from '../../../machines/exit-facts.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import {
  fileStamp,
  isKeptCopy,
  type KeptCopies,
  type KeptCopy,
  type RunningBinary,
} from '../../adapters/etcd/binaries/kept-copies.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';

/** The copy waits for this long after a launch, so that it does not slow down the start. */
const checkEveryMs = 2_000;

/** The binary may be the cause of these exits. */
const suspectExits: readonly EtcdExitKind[] = ['crashed', 'killed', 'bad-flags'];

/** One failed start may be chance. */
const failuresBeforeFallback = 2;

/** An etcd process that was launched or adopted. */
export interface WatchedEtcd extends Omit<RunningBinary, 'stamp'> {
  readonly isAdopted: boolean;
  readonly exited: Promise<{ readonly reason: EtcdExitReason }>;
  /** Aborts when the process exits or e2d stops watching it. */
  readonly signal: AbortSignal;
  /** Rejects if etcd does not answer now. */
  readonly probe: () => Promise<void>;
}

interface RunningProcess {
  readonly binary: RunningBinary;
  readonly signal: AbortSignal;
  /** Resolves to true if the process has answered before, or answers now. */
  readonly hasServed: () => Promise<boolean>;
}

interface StartFailure {
  /** The `fileStamp` of the binary, which changes when the file is replaced. */
  readonly stamp: string | null;
  readonly count: number;
  readonly reason: string;
}

/** Keeps a copy of each etcd binary that serves, and notices a new one that fails (S27). */
export class LastWorkingEtcd {
  readonly #copies: KeptCopies;
  readonly #log: Pick<Log, 'warn'>;
  #running: RunningProcess | null = null;
  #copying: Promise<void> = Promise.resolve();
  #failure: StartFailure | null = null;

  constructor(copies: KeptCopies, log: Pick<Log, 'warn'>) {
    this.#copies = copies;
    this.#log = log;
  }

  /** Warns if etcd runs from a copy, because a reinstalled machine would not have it. */
  warning(): string | null {
    if (this.#running === null || this.#running.signal.aborted) return null;
    const { exe, version } = this.#running.binary;
    if (!isKeptCopy(exe)) return null;
    return (
      `etcd ${version} runs from the copy in ${dirname(exe)}, because the installed ` +
      'binary is missing, was replaced or ' +
      say`failed. ${{ action: 'reinstall-etcd', version }}`
    );
  }

  /** Watches a process in the background. Nothing that fails here affects etcd. */
  async watch(etcd: WatchedEtcd): Promise<void> {
    const { pid, exe, version, isAdopted, signal } = etcd;
    const stamp = await this.#stampOf(etcd);
    let hasResponded = false;
    const responds = () =>
      etcd.probe().then(
        () => true,
        () => false,
      );
    const hasServed = async () => {
      if (!hasResponded && (await responds())) hasResponded = true;
      return hasResponded;
    };
    this.#running = { binary: { pid, exe, version, stamp }, signal, hasServed };
    void etcd.exited.then(({ reason }) => hasResponded || this.#noteFailure(exe, stamp, reason));
    void (async () => {
      if (isAdopted) await hasServed();
      while (!hasResponded) {
        if (!(await pause(checkEveryMs, true, { ref: false, signal }).catch(() => false))) return;
        await hasServed();
      }
      if (!isKeptCopy(exe)) this.#failure = null;
      if (!signal.aborted) await this.ensureCopy();
    })();
  }

  /** Makes sure that the running etcd has a copy, if it has ever answered. Never rejects. */
  ensureCopy(): Promise<void> {
    if (this.#running === null) return this.#copying;
    const { binary, signal, hasServed } = this.#running;
    this.#copying = this.#copying.then(async () => {
      try {
        if (signal.aborted || !(await hasServed())) return;
        await this.#copies.keep(binary, signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#log.warn(
          { rule: 'S27' },
          `Cannot keep a copy of etcd ${binary.version}: ${textOf(error)}. If ${binary.exe} is ` +
            'replaced, e2d cannot fall back to it.',
        );
      }
    });
    return this.#copying;
  }

  /** Returns the newest copy that runs and has a wanted version, or null. */
  async find(
    isWanted: (version: string) => boolean,
    signal: AbortSignal,
  ): Promise<EtcdBinaries | null> {
    for (const copy of await this.#copies.list()) {
      const binaries = isWanted(copy.version) ? await this.#copies.open(copy, signal) : null;
      if (binaries !== null) return binaries;
    }
    return null;
  }

  /** Returns the copy of the binary that served last, or null. */
  async newest(): Promise<KeptCopy | null> {
    return (await this.#copies.list())[0] ?? null;
  }

  /** Returns why a binary that has never served here keeps exiting, or null. */
  async failureOf({ etcd }: EtcdBinaries): Promise<string | null> {
    const failure = this.#failure;
    if (failure === null || failure.count < failuresBeforeFallback) return null;
    const [stamp, newest] = [await fileStamp(etcd), await this.newest()];
    return stamp === failure.stamp && stamp !== newest?.stamp ? failure.reason : null;
  }

  /** The file at the path of an adopted etcd may no longer be the one that it was started from. */
  async #stampOf({ pid, exe, version, isAdopted }: WatchedEtcd): Promise<string | null> {
    if (!isAdopted) return fileStamp(exe);
    const newest = await this.newest();
    const isKnown = newest?.source === exe && newest.version === version;
    return isKnown ? newest.stamp : fileStamp(`/proc/${pid}/exe`);
  }

  #noteFailure(exe: string, stamp: string | null, { kind, sentence }: EtcdExitReason): void {
    if (!suspectExits.includes(kind)) return;
    const count = this.#failure?.stamp === stamp ? this.#failure.count + 1 : 1;
    // If the copy fails too, the installed binary was not the cause.
    this.#failure = isKeptCopy(exe) ? null : { stamp, count, reason: sentence };
  }
}
