import { isConfirmedByFlags } from '../../../../machines/unmanaged-restore/answers.ts';
import type { NamedPeer } from '../../../../machines/unmanaged-restore/members.ts';
import type { Invocation } from '../../command.ts';
import { commandLineWith } from '../../output/command-line.ts';
import { confirm, type Question } from '../../output/confirm.ts';
import { isOn } from '../../own-flags.ts';
import type { RestoreContext } from './prepare.ts';
import { givenFlag } from './request.ts';

interface Exchange extends Pick<Question, 'sentence' | 'word'> {
  /** The members that could form a quorum with the data that is replaced. */
  readonly oldQuorum: readonly NamedPeer[];
  readonly lineage: string;
  /** The command that does the same, with its `--lineage`. */
  readonly pinned: Invocation;
}

/** S2: `--yes` alone does not give up members that could still form a quorum. */
export async function confirmExchange(
  { sentence, word, oldQuorum, lineage, pinned }: Exchange,
  { invocation, session }: RestoreContext,
): Promise<void> {
  const flags = { isYes: isOn('yes', invocation), lineage: givenFlag('lineage', invocation) };
  if (isConfirmedByFlags(flags, { oldQuorum, lineage })) return;
  const problem = `Old members could still form a quorum, so --yes requires --lineage ${lineage}`;
  await confirm({
    sentence,
    word: oldQuorum.length > 0 ? lineage : word,
    command: commandLineWith('--yes', pinned, ['again']),
    ...(flags.isYes && { problem }),
    terminal: invocation.terminal,
    signal: session.signal,
  });
}
