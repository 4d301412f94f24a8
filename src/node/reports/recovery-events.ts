import { renderAdvice } from '../../../machines/remedy.ts';
import { platformOf } from '../../base/errors/say.ts';
import type { DriverEntry } from '../../cluster/shared/effects.ts';
import type { LogEvent } from '../../cluster/shared/log-events.ts';
import { permanentQuorumLoss } from './lost-quorum.ts';

type Step = Pick<DriverEntry, 'atMs' | 'snapshot'>;

/** The condition must last this long, because a starting node may still report data. */
const reportAfterMs = 5_000;

/** Reports once that a lost quorum will not return automatically, with the remedy. */
export function recoveryEvents(): (step: Step) => readonly LogEvent[] {
  let sinceMs: number | null = null;
  let isReported = false;
  return ({ atMs, snapshot }) => {
    if (snapshot.matches({ active: { running: { quorum: 'held' } } })) isReported = false;
    const wait = isReported ? null : permanentQuorumLoss(snapshot);
    sinceMs = wait === null ? null : (sinceMs ?? atMs);
    if (wait === null || sinceMs === null || atMs - sinceMs < reportAfterMs) return [];
    isReported = true;
    const { sentence, command: whatHelps } = renderAdvice(wait, platformOf(process.env));
    return [{ level: 'error', news: 'quorum.lost', rule: 'S10', whatHelps, sentence }];
  };
}
