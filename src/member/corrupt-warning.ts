import type { NodeContext } from '../../machines/context.ts';
import { writesAreBlockedForRestore } from '../../machines/defrag/quota.ts';
import { joinWithAnd } from '../../machines/in-series.ts';
import { type DataVerdict, isUndecided } from '../../machines/membership/judge-data.ts';
import { describePossibleCopies } from './compare-members.ts';

const findOut = 'Find out whose is right, and replace the other members by "e2d node replace NAME"';

/**
 * Returns the warning for etcd's `corrupt` alarm, or null. etcd compares the members' data
 * periodically, but does not say which member is wrong. e2d compares all members, and an operator
 * decides.
 */
export function corruptWarning({ probe }: Pick<NodeContext, 'probe'>): string | null {
  if (probe === null) return null;
  const { dataVerdict } = probe;
  if (!probe.alarms.includes('corrupt')) {
    // e2d ran its own comparison, because etcd started while no other member was serving.
    if (dataVerdict === undefined) return null;
    const remedy = isUndecided(dataVerdict) ? `. ${findOut}` : '';
    return `${inWords(dataVerdict).whose}: etcd serves it${remedy}`;
  }
  const { whose, remedy } = inWords(dataVerdict ?? { kind: 'unknown' });
  const meanwhile = 'etcd refuses every write, and still answers reads, wrong ones too';
  return `${whose} (etcd's alarm corrupt): ${meanwhile}. ${remedy}`;
}

/** Warns that client writes are blocked, which ends automatically. */
export function shutOutWarning(context: NodeContext): string | null {
  return writesAreBlockedForRestore(context)
    ? 'etcd refuses every write, for all keys are copied for another version of etcd: where that comes to nothing, clients are let in again by themselves'
    : null;
}

function inWords(verdict: DataVerdict): { readonly whose: string; readonly remedy: string } {
  switch (verdict.kind) {
    case 'differing': {
      const { names, copies } = verdict;
      const whose = `the data of ${joinWithAnd(names)} differs from that of most members`;
      if (copies !== undefined)
        return { whose: `${whose}, ${describePossibleCopies(copies)}`, remedy: findOut };
      const remedy = `"e2d node replace ${names[0]}" ends the alarm, and has that member join anew with the data of the others`;
      return { whose, remedy };
    }
    case 'disputed':
      return {
        whose: 'the data of the members differs, and no majority has the same',
        remedy: `${findOut}, which ends the alarm first`,
      };
    case 'same':
      return {
        whose: 'the data of the members differed, and is the same by now',
        remedy: 'End the alarm: etcdctl --endpoints "$(e2d endpoints)" alarm disarm',
      };
    case 'unknown':
      return {
        whose: 'the data of one member differs from that of the others',
        remedy:
          '"e2d etcd check" compares them, and "e2d node replace NAME" replaces the one that differs',
      };
  }
}
