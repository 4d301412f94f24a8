import type { LogEnd } from '../../../machines/facts.ts';
import { type DataDir, lastIndex, termAt } from './disk.ts';
import { stateOf } from './durability.ts';

/** A cache: a waiting node checks its disk every few seconds, and replaying the log is slow. */
const known = new WeakMap<DataDir, Required<LogEnd>>();

/** Returns the last entry of a log, committed or not, and the revision that it leads to. */
export function endOfLog(data: DataDir): Required<LogEnd> {
  const index = lastIndex(data);
  const term = termAt(data, index);
  const last = known.get(data);
  if (last?.index === index && last.term === term) return last;
  const end = { term, index, revision: stateOf(data, 'whole').revision };
  known.set(data, end);
  return end;
}
