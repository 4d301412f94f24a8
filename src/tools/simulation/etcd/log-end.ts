import type { LogEnd } from '../../../../machines/facts.ts';
import { type DataDir, lastIndex, termAt } from './disk.ts';
import { replayLog } from './durability.ts';

/** A cache: a waiting node checks its disk every few seconds, and replaying the log is slow. */
const logEndCache = new WeakMap<DataDir, Required<LogEnd>>();

/** Returns the last entry of a log, committed or not, and the revision that it leads to. */
export function endOfLog(data: DataDir): Required<LogEnd> {
  const index = lastIndex(data);
  const term = termAt(data, index);
  const cached = logEndCache.get(data);
  if (cached?.index === index && cached.term === term) return cached;
  const end = { term, index, revision: replayLog(data, 'whole').revision };
  logEndCache.set(data, end);
  return end;
}
