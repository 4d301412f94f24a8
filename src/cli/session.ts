import { EtcdError } from '../adapters/etcd/client/etcd-error.ts';
import { refuseAsOf } from '../base/config/as-of.ts';
import { type HostEnvironment, realHostEnvironment } from '../base/config/host-environment.ts';
import { loadValues } from '../base/config/load-config.ts';
import type { OptionValues } from '../base/config/options.ts';
import { type ToleratedProblem, toleratedWarning } from '../base/config/raw-values.ts';
import { E2dError } from '../base/errors/e2d-error.ts';
import { sanitize } from '../base/errors/sanitize.ts';
import type { Command, Invocation } from './command.ts';
import { etcdFailedError } from './etcd-failed.ts';
import { helpOf, namesExternalEtcd } from './own-flags.ts';
import { listenForStop } from './stop-signals.ts';

/** The context of a running command that can be interrupted. */
export interface Session {
  readonly values: OptionValues;
  readonly environment: HostEnvironment;
  /** Aborts when the user interrupts the command. */
  readonly signal: AbortSignal;
}

/** Loads the options and runs `work`, which a stop signal can interrupt. */
export async function inSession(
  { command, flags, terminal }: Invocation,
  work: (session: Session) => Promise<number>,
): Promise<number> {
  const environment = realHostEnvironment();
  const onTolerated = (problem: ToleratedProblem) => {
    if (!(problem.option in command.flags) && problem.option !== 'NODE_OPTIONS') return;
    terminal.err(`Warning: ${sanitize(toleratedWarning(problem))}\n`);
  };
  const request = { help: helpOf(command), flags, isOfNode: !namesExternalEtcd({ flags }) };
  const values = await loadValues({ ...request, onTolerated }, environment);
  if (command.needsCurrentStore) refuseAsOf(values['snapshot-backup-url']);
  return untilStopped(command, async (signal) => {
    try {
      return await work({ values, environment, signal });
    } catch (error) {
      if (request.isOfNode || !(error instanceof EtcdError)) throw error;
      throw (await import('./backup/external-failure.ts')).externalEtcdFailedError(error);
    }
  });
}

/** Runs `work` with an abort signal that fires when the process is asked to stop. */
export async function untilStopped(
  { words }: Pick<Command, 'words'>,
  work: (signal: AbortSignal) => Promise<number>,
): Promise<number> {
  const { stop, release } = listenForStop();
  const signal = stop.graceful;
  try {
    return await work(signal);
  } catch (error) {
    // These errors already explain whether the operation continues or never started.
    const isSelfExplaining = error instanceof E2dError && selfExplainingCodes.includes(error.code);
    if (signal.aborted && !isSelfExplaining) throw interruptedError(words, error);
    throw error instanceof EtcdError ? etcdFailedError(error) : error;
  } finally {
    release();
  }
}

const selfExplainingCodes = ['E2D_RESTORE_UNFINISHED', 'E2D_INTERRUPTED', 'E2D_ADOPT_UNFINISHED'];

function interruptedError(words: readonly string[], cause: unknown): E2dError {
  return new E2dError(`"e2d ${words.join(' ')}" was interrupted.`, {
    code: 'E2D_INTERRUPTED',
    cause,
  });
}
