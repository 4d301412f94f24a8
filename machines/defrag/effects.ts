import type { MemberId } from '../facts.ts';
import type { ChangeRequest } from '../membership/effects.ts';
import { effect } from '../runtime/declare.ts';
import type { MemberDatabase } from './defragmentation.ts';
import type { DefragmentationOutcome, SpaceOutcome } from './outcomes.ts';

export const defragActors = {
  freeSpace: effect<
    ChangeRequest & {
      /** The members that have been unreachable for too long to wait for them. */
      readonly absentIds: readonly MemberId[];
    },
    SpaceOutcome
  >('Compacts a full database, defragments one member at a time, and disarms the alarm.', {
    words: () => 'freed space in the full database',
  }),
  readmitClients: effect('Allows writes again after a restore blocked them and was abandoned.'),
  weighDefragmentation: effect<unknown, readonly MemberDatabase[]>(
    'Finds the fragmented databases, and estimates how long defragmenting each would take.',
  ),
  defragment: effect<
    ChangeRequest & {
      readonly memberIds: readonly MemberId[];
      /** A member that would be unavailable for longer than this is skipped. */
      readonly maxStallMs: number;
    },
    DefragmentationOutcome
  >('Defragments one member at a time, to return free space to the disk.', {
    words: ({ memberIds }, { nameOf }) =>
      `defragmented the databases of ${memberIds.map(nameOf).join(', ')}`,
  }),
};
