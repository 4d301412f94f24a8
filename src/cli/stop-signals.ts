import type { StopSignals } from '../node/run.ts';

/**
 * Turns SIGTERM and SIGINT into `StopSignals` until `release` is called. The first signal asks for
 * a graceful stop, and the second for a fast one.
 */
export function listenForStop(): { readonly stop: StopSignals; readonly release: () => void } {
  const graceful = new AbortController();
  const force = new AbortController();
  const onSignal = (signal: NodeJS.Signals) => {
    (graceful.signal.aborted ? force : graceful).abort(signal);
  };
  process.on('SIGTERM', onSignal);
  process.on('SIGINT', onSignal);
  return {
    stop: { graceful: graceful.signal, force: force.signal },
    release: () => {
      process.off('SIGTERM', onSignal);
      process.off('SIGINT', onSignal);
    },
  };
}

/**
 * Aborts `hangUp` with the reason `SIGHUP` when the terminal is closed. Code that detects this
 * another way may abort it too. `release` then kills the process with SIGHUP, because on a normal
 * exit Node.js would crash trying to restore the closed terminal's settings.
 */
export function listenForHangUp(): {
  readonly hangUp: AbortController;
  readonly release: () => void;
} {
  const hangUp = new AbortController();
  const onSignal = () => hangUp.abort('SIGHUP');
  process.on('SIGHUP', onSignal);
  return {
    hangUp,
    release: () => {
      process.off('SIGHUP', onSignal);
      if (hangUp.signal.aborted) process.kill(process.pid, 'SIGHUP');
    },
  };
}
