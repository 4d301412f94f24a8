import { openDispute } from '../../../machines/backup/graph/open-dispute.ts';
import { memberName, votersOf } from '../../../machines/quorum.ts';
import { type LiveValue, maxOperations } from '../../adapters/etcd/client/raw-keys.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { printableKey } from '../../cluster/backup/key-history/key-names.ts';
import { inBatches } from '../../cluster/restore-keys/in-batches.ts';
import type { RestoreContext } from '../../cluster/restore-keys/request.ts';
import { isReserved } from '../../cluster/restore-keys/selector.ts';
import type { Invocation } from '../command.ts';
import type { Session } from '../session.ts';
import { withRawKeys } from './live-keys.ts';

export function isDisputed({ backup, lived }: Pick<RestoreContext, 'backup' | 'lived'>): boolean {
  return openDispute(backup.listing.entries, lived[0]?.lineage ?? '') !== undefined;
}

/**
 * S38: the plan shows one member's keys, and each member checks the condition of a write against its
 * own. If they differ, a key could be skipped although it is wrong, or be written on only some.
 */
export async function refuseDifferingKeys(
  selected: readonly string[],
  context: RestoreContext & Session & { readonly invocation: Invocation },
): Promise<void> {
  const { etcd, keys: own, invocation, signal } = context;
  const { members } = await etcd.memberList({ signal });
  const { memberId } = await etcd.status({ signal });
  for (const member of votersOf(members).filter(({ id }) => id !== memberId)) {
    const findDiffering = async (other: Pick<typeof own, 'read'>) => {
      for (const keys of inBatches(selected.filter(isNotReserved), maxOperations)) {
        const [before, theirs] = [await own.read(keys), await other.read(keys)];
        // A client may have written the key between the two reads.
        const after = await own.read(keys);
        const differs = (key: string) =>
          isSame(before.get(key), after.get(key)) && !isSame(before.get(key), theirs.get(key));
        if (keys.some(differs)) return keys.find(differs);
      }
      return undefined;
    };
    const name = memberName(member);
    const key = await withRawKeys(invocation, context, findDiffering, member.clientUrls[0]).catch(
      (error: unknown) => {
        signal.throwIfAborted();
        context.warn(`Cannot compare the keys with those on ${name}: ${textOf(error)}`);
      },
    );
    if (key === undefined) continue;
    throw new E2dError(
      `The backup is disputed, and ${name} has another version of ${printableKey(key)} than the ` +
        `member at ${etcd.url} (rule S38).`,
      {
        code: 'E2D_KEYS_INCOMPLETE',
        remedy: 'Nothing was written. Run "e2d etcd check", which lists the steps of a repair.',
      },
    );
  }
}

function isNotReserved(key: string): boolean {
  return !isReserved(key);
}

function isSame(a: LiveValue | undefined, b: LiveValue | undefined): boolean {
  return a && b ? a.modRevision === b.modRevision && a.value.equals(b.value) : a === b;
}
