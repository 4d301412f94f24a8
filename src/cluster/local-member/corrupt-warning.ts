import type { NodeContext } from '../../../machines/context.ts';
import { writesAreBlockedForRestore } from '../../../machines/defrag/quota.ts';
import { lacksWrites } from '../../../machines/member-health.ts';
import { type DataVerdict, isUndecided } from '../../../machines/membership/compare-data-hashes.ts';
import { joinWithAnd } from '../../../machines/phrases.ts';
import { memberName } from '../../../machines/quorum.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import { say } from '../../base/errors/say.ts';
import { describePossibleCopies } from '../membership/compare-members.ts';

const manualRemedy =
  'Find out which data is correct, and run "e2d node replace NAME" for the other members';
const seeRunbook = 'See docs/runbooks/members-have-different-data.md';

const backupFindings = {
  agrees: 'it matches the backup',
  disputed: 'the backup is disputed',
  unknown: 'the backup does not show yet which data is correct',
};

type WarningContext = Pick<NodeContext, 'probe' | 'observation' | 'identity'>;

/**
 * Returns the warning for etcd's `corrupt` alarm, or null. etcd compares the members' data
 * periodically, but does not say which member is wrong. e2d compares all members, and an operator
 * decides.
 */
export function corruptWarning(context: WarningContext): string | null {
  const { probe } = context;
  if (probe === null) return null;
  const { dataVerdict } = probe;
  if (!probe.alarms.includes('corrupt')) {
    // e2d ran its own comparison, because etcd started while no other member was serving.
    if (dataVerdict === undefined) return skippedWritesWarning(context);
    const remedy = isUndecided(dataVerdict) ? `. ${manualRemedy}. ${seeRunbook}` : '';
    return `${describeVerdict(dataVerdict).whose}. etcd is still serving this data${remedy}`;
  }
  const { whose: finding, remedy } = describeVerdict(dataVerdict ?? { kind: 'unknown' });
  const impact = 'etcd rejects all writes, and reads may return wrong data';
  return `${finding} (etcd alarm: corrupt). ${impact}. ${remedy}`;
}

/** S38: this needs no backup, and no read of a database. */
function skippedWritesWarning({ observation, identity }: WarningContext): string | null {
  const lower = observation?.members.filter(({ id }) => lacksWrites(observation.statuses[id]));
  if (!observation || !lower?.length) return null;
  const names = joinWithAnd(lower.map(memberName));
  const isShrinking = observation.members.length > (identity.wantedSize ?? Infinity);
  const wait = isShrinking
    ? `. The resize waits if only ${names} would stay. To choose who stays, repeat ${quotedCommand('cluster', 'set', '--size', String(identity.wantedSize))} with --keep`
    : '';
  return (
    `the revision of ${names} is lower than another member's at the ` +
    `same Raft index, so writes may have been skipped (rule S38). Run "e2d etcd check" to see the keys${wait}`
  );
}

/** Warns that client writes are blocked, which ends automatically. */
export function writesBlockedWarning(context: NodeContext): string | null {
  return writesAreBlockedForRestore(context)
    ? 'etcd rejects all writes while e2d copies the keys for another etcd version. If the copy ' +
        'fails, writes resume automatically'
    : null;
}

/** `whose` is a clause that says which members' data differs. */
function describeVerdict(verdict: DataVerdict): {
  readonly whose: string;
  readonly remedy: string;
} {
  switch (verdict.kind) {
    case 'differing': {
      const { names, copies, backup } = verdict;
      const finding = `the data of ${joinWithAnd(names)} differs from the majority`;
      if (backup !== undefined) {
        const doubt = 'The majority may be copies of one damaged member (rule S38)';
        const remedy = `${manualRemedy}. ${seeRunbook}`;
        return { whose: `${finding}, but ${backupFindings[backup]}. ${doubt}`, remedy };
      }
      if (copies !== undefined)
        return { whose: `${finding}, ${describePossibleCopies(copies)}`, remedy: manualRemedy };
      const remedy =
        `Run ${quotedCommand('node', 'replace', names[0] ?? '')} to clear the alarm ` +
        'and have that member rejoin ' +
        "with the majority's data";
      return { whose: finding, remedy };
    }
    case 'disputed':
      return {
        whose: 'the members have different data, and there is no majority',
        remedy: `${manualRemedy}. That command first clears the alarm`,
      };
    case 'same':
      return {
        whose: 'the members had different data, but now agree',
        remedy: say`Clear the alarm: ${{ action: 'etcdctl-command', args: ['alarm', 'disarm'] }}`,
      };
    case 'unknown':
      return {
        whose: 'the data of one member differs from the others',
        remedy:
          'Run "e2d etcd check" to find that member, and "e2d node replace NAME" to replace it',
      };
  }
}
