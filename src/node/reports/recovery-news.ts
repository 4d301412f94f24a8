import type { DriverEntry } from '../../runtime/driver.ts';
import type { News } from '../../runtime/news.ts';
import { quorumForGood } from './lost-quorum.ts';

type Step = Pick<DriverEntry, 'atMs' | 'snapshot'>;

/** The time for which it must be so: a node that starts may yet tell of data. */
const lastsMs = 5_000;

/** Tells once that a lost quorum does not come back by itself, and what a person can do. */
export function recoveryNews(): (step: Step) => readonly News[] {
  let sinceMs: number | null = null;
  let isTold = false;
  return ({ atMs, snapshot }) => {
    if (snapshot.matches({ active: { running: { quorum: 'held' } } })) isTold = false;
    const wait = isTold ? null : quorumForGood(snapshot);
    sinceMs = wait === null ? null : (sinceMs ?? atMs);
    if (wait === null || sinceMs === null || atMs - sinceMs < lastsMs) return [];
    isTold = true;
    const { sentence, command: whatHelps } = wait;
    return [{ level: 'error', news: 'quorum.lost', rule: 'S10', whatHelps, sentence }];
  };
}
