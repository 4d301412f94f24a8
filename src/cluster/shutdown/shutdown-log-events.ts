import { machine } from '../../../machines/advice/wording.ts';
import { toErrorInfo } from '../../../machines/runtime/params.ts';
import { peersWithoutClaim } from '../../../machines/shutdown/decisions.ts';
import { say } from '../../base/errors/say.ts';
import type { DriverEntry } from '../shared/effects.ts';
import type { LogEvent } from '../shared/log-events.ts';

type Step = Pick<DriverEntry, 'event' | 'snapshot'>;

const consequence = say`Unless another member writes one, new ${machine}s will not restore this cluster automatically`;

/** Logs whether a stop left a shutdown record, and a start that could not claim it (S29). */
export function shutdownLogEvents(step: Step): readonly LogEvent[] {
  const { event } = step;
  const common = { news: 'cluster.shutdown', rule: 'S29' } as const;
  if (event.type === 'shutdown.checked' && event['check'].kind === 'unreachable') {
    const message = say`the backup store is unreachable, so this node starts without checking whether new ${machine}s took over its cluster. It keeps trying`;
    return [{ ...common, level: 'warn', sentence: message }];
  }
  if (event.type === 'xstate.done.actor.recordShutdown') {
    const { revision } = event['output'];
    const message =
      revision === null
        ? `no shutdown record was written: other members have not stopped yet, or the backup lacks their last writes. ${consequence}`
        : `wrote the shutdown record at revision ${revision}. A majority of the members has ` +
          say`stopped, and all writes are backed up. New ${machine}s can restore the cluster ` +
          'automatically once no old member responds';
    return [{ ...common, level: 'info', sentence: message }];
  }
  const failure = failureIn(step);
  if (failure === null) return [];
  return [{ ...common, level: 'warn', sentence: `no shutdown record was written: ${failure}` }];
}

function failureIn({ event, snapshot: { context } }: Step): string | null {
  if (/^xstate\.error\.actor\.(reportStop|recordShutdown)$/.test(event.type)) {
    return toErrorInfo(event['error']).message;
  }
  if (/^timer\.(stopReport|shutdownRecord)Deadline/.test(event.type)) {
    return 'the backup store took too long';
  }
  if (event.type !== 'xstate.done.actor.stopEtcd' || context.settings.snapshots === null) {
    return null;
  }
  const names = peersWithoutClaim(context).map(({ name }) => name);
  return names.length === 0
    ? null
    : `e2d on ${names.join(', ')} is an older version, has no backup store, or is restoring`;
}
