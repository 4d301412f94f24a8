import type { RestoreRequest } from '../../../machines/backup/planner/types.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { parseRestoreRequest } from '../../cluster/backup/change-log/point-names.ts';
import type { BackupReader } from '../../cluster/backup/listing/backup-reader.ts';
import {
  describePoint,
  type RestorablePoint,
} from '../../cluster/backup/listing/restorable-points.ts';
import { refused } from '../../cluster/recovery/refusals.ts';
import type { Invocation } from '../command.ts';
import { pointInTimeOf } from '../snapshot/point-in-time.ts';
import { pointInTimeFlags } from '../snapshot/point-in-time-flags.ts';

/** Builds the restore request from the argument and `--to-time` or `--to-revision`. */
export function requestOf(invocation: Invocation, { listing }: BackupReader): RestoreRequest {
  const fromFlags = pointInTimeOf(invocation);
  const { argument } = invocation;
  if (argument === undefined) {
    if (fromFlags !== null) return fromFlags;
    throw refused(
      'No snapshot was specified.',
      'Pass a snapshot ID, "latest", --to-time or --to-revision. Run "e2d snapshot list" to ' +
        'see the IDs.',
    );
  }
  const named = parseRestoreRequest(argument, listing.entries);
  if (fromFlags === null) return named;
  const from = named.kind === 'snapshot' ? named.id : named.from;
  const branch = 'branch' in named && { branch: named.branch };
  return from === undefined ? fromFlags : { ...fromFlags, from, ...branch };
}

/** Pins a command to one restore point, so that running it later does not pick a newer one. */
export function pinnedTo(name: string, invocation: Invocation): Invocation {
  const given = invocation.flags.given.filter(({ option }) => !(option in pointInTimeFlags));
  return { ...invocation, args: [name], argument: name, flags: { ...invocation.flags, given } };
}

/** S15: names the restorable data that a restore gives up, and how to keep it instead. */
export function givenUpLines(
  points: readonly RestorablePoint[] = [],
  flag = '',
): readonly string[] {
  return points.map((point) => {
    const [what, them] = point.isDiverged ? ['Other writes', 'them'] : ['Newer backup', 'it'];
    return (
      `${what} that will NOT be restored: ${describePoint(point)}. To restore ${them} instead, ` +
      `pass ${flag}${shellQuote(point.name)}.`
    );
  });
}
