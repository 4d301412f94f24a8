import type { Clock } from '../../base/clock/clock.ts';
import { pause } from '../../base/clock/pause.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import type { Log } from '../../base/log/create-log.ts';
import { areTerminated } from './aws.ts';

const pollIntervalMs = 10_000;

/**
 * Resolves once AWS reports all of these instances as terminated. An instance that AWS does not
 * know is not gone (S1). Neither is a stopped instance, which keeps its disks.
 */
export async function awaitMachinesGone(
  machines: readonly string[],
  { clock, log }: { readonly clock: Clock; readonly log: Pick<Log, 'info' | 'warn'> },
  signal: AbortSignal,
): Promise<null> {
  let lastWarning = '';
  for (;;) {
    try {
      if (await areTerminated(machines, signal)) break;
    } catch (error) {
      signal.throwIfAborted();
      const reason = textOf(error).replace(/\.$/, '');
      const problem =
        `Cannot get the state of ${machines.join(', ')} from the cloud provider: ` + `${reason}.`;
      if (problem !== lastWarning) log.warn(problem);
      lastWarning = problem;
    }
    await pause(pollIntervalMs, clock, signal);
  }
  log.info(
    { rule: 'S2' },
    `The cloud provider reports these machines as terminated: ${machines.join(', ')}.`,
  );
  return null;
}
