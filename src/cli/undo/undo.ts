import { quoteRejected } from '../../base/errors/redact-text.ts';
import { parseActionId } from '../../cluster/restore-keys/undo/group-actions.ts';
import type { Period } from '../../cluster/restore-keys/undo/period-writes.ts';
import { withLocalBackup } from '../backup/local-backup.ts';
import type { Invocation } from '../command.ts';
import { refuseChangeInObserveMode } from '../etcd/own-cluster.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { withKeyRun } from '../snapshot/apply-keys.ts';
import { withBackupHistory } from '../snapshot/backup-history.ts';
import { mayNameObject, withObjectKeys } from '../snapshot/object-names.ts';
import { readUntil, toPointInTime } from '../snapshot/point-in-time.ts';
import { type GivenPoint, pointInTime } from '../snapshot/point-in-time-flags.ts';
import { readFilter, readListedKeys, readSelector } from '../snapshot/read-selector.ts';
import { listFlags, printActions } from './list.ts';
import { revert } from './revert.ts';
import { revertFlags } from './revert-flags.ts';

/** Lists recent actions, or undoes those that the arguments name. */
export async function run(given: Invocation): Promise<number> {
  const listed = await readListedKeys(given);
  const [first = '', ...rest] = given.args;
  const ids = [...new Set(given.args.filter(parseActionId))];
  const target = ids.length > 0 ? ids : parsePeriod(first, given);
  const isPeriod = target !== null && 'since' in target;
  const args = isPeriod ? rest : given.args.filter((argument) => !ids.includes(argument));
  checkUsage({ ...given, args }, target !== null);
  if (isPeriod) readSelector(given, [...args, ...listed]);
  const typed = await withLocalBackup({ ...given, args });
  return withBackupHistory(typed, async (history) => {
    const { invocation, problem } = await withObjectKeys(typed, history, { expectsObjects: true });
    if (problem) throw problem;
    const selector = readFilter(invocation, [...invocation.args, ...listed]);
    if (target === null) {
      const since = toPointInTime(commandFlag('since', invocation) as GivenPoint);
      await printActions({ since, until: readUntil(invocation) }, selector, history, typed);
      return 0;
    }
    refuseChangeInObserveMode(invocation, history);
    // A suggested command must repeat the names as typed, because a key is no valid argument.
    return withKeyRun(history, typed, (context) => revert(target, selector, context));
  });
}

function parsePeriod(argument: string, invocation: Invocation): Period | null {
  const ends = argument.split('..');
  if (ends.length !== 2 || argument.includes('/')) return null;
  const [since, until] = ends.map((end) => pointInTime.parse(end));
  if (since && until && !('from' in since) && !('from' in until))
    return { since: toPointInTime(since), until: toPointInTime(until) };
  const problem = `Each end of ${quoteRejected(argument)} must be a revision, a timestamp, an age or now.`;
  throw usageError(problem, invocation);
}

function checkUsage(invocation: Invocation, isRevert: boolean): void {
  const other = invocation.args.find((argument) => !mayNameObject(argument));
  if (other !== undefined) {
    const forms = 'an ID from the list, a period such as 10m..5m, or TYPE/NAME';
    throw usageError(`${quoteRejected(other)} is not ${forms}. Pass a key with --key.`, invocation);
  }
  const misplaced = invocation.flags.given.find(({ option }) =>
    isRevert ? listFlags.includes(option) : option in revertFlags,
  );
  if (misplaced !== undefined) {
    const problem = isRevert ? 'is only for the list' : 'needs an ID, or a period such as 10m..5m';
    throw usageError(`--${misplaced.option} ${problem}.`, invocation);
  }
  const asText = ['diff', 'patches'].find((flag) => isOn(flag, invocation));
  if (asText !== undefined && isOn('json', invocation))
    throw usageError(`--${asText} cannot be combined with --json.`, invocation);
}
