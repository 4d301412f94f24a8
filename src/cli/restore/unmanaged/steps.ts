import { utcSeconds } from '../../../../machines/backup/snapshot-id.ts';
import { timeInName } from '../../../adapters/etcd/data-dir/member-layout.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { refused } from '../../../cluster/recovery/refusals.ts';
import { carryOut, exchangeData } from '../../../cluster/unmanaged-restore/carry-out.ts';
import { hasData, hasLostIncoming } from '../../../cluster/unmanaged-restore/exchange-data.ts';
import { hasReached, type RestoreRecord } from '../../../cluster/unmanaged-restore/record.ts';
import {
  findWhatStops,
  forcesNewCluster,
  isEtcdRunning,
  requireSupervisor,
} from '../../../cluster/unmanaged-restore/supervise.ts';
import { waysOut } from '../../../cluster/unmanaged-restore/unfinished.ts';
import type { Invocation } from '../../command.ts';
import { commandLineWith } from '../../output/command-line.ts';
import { confirmUnlessYes } from '../../output/confirm.ts';
import { isOn } from '../../own-flags.ts';
import type { RestoreContext } from './prepare.ts';
import { renderContinued, renderOthers, renderRepeated, renderResult } from './render.ts';
import { callOffCommand, memberFlagsOf, pinned } from './request.ts';

export function describe({ kind, point, confirmedAt }: RestoreRecord): string {
  return `${kind === 'restore' ? `restore of ${point.name}` : 'call-off'} from ${confirmedAt}`;
}

export async function newRecord(
  kind: RestoreRecord['kind'],
  { member, earlier, session }: RestoreContext,
) {
  const now = new Date();
  const { manifests, dependents } = await findWhatStops(member, session.signal);
  // An unfinished restore has already stopped some of them.
  const stopped = earlier === null || hasReached(earlier, 'started') ? [] : earlier.dependents;
  return {
    ...({ version: 1, kind, stage: 'confirmed', member, manifests } as const),
    confirmedAt: utcSeconds(now.getTime()),
    dependents: [...new Set([...dependents, ...stopped])],
    outgoing: `member.before-${kind}.${timeInName(now)}`,
  };
}

/** S27: finds what would keep the member from stopping, or from starting on the restored data. */
export async function refuseUnstoppable({
  member,
  invocation,
  session,
}: RestoreContext): Promise<void> {
  const { supervisor, dataDir, walDir, name } = member;
  if (await forcesNewCluster(member, session.signal)) {
    throw refused(
      'etcd is configured with --force-new-cluster, which would remove the other members.',
      'Remove that flag, restart etcd, and run this command again.',
    );
  }
  await requireSupervisor(member, session.signal);
  if (supervisor.kind !== 'other' || !(await isEtcdRunning(member))) return;
  const flags = {
    'data-dir': dataDir,
    ...(walDir && { 'wal-dir': walDir }),
    ...(name && { name }),
  };
  const command = commandLineWith('', pinned(invocation, null, flags)).trimEnd();
  throw refused(
    `etcd is running on ${dataDir}, and e2d has found no systemd unit or static pod to stop it with.`,
    `Stop it so that nothing starts it again, then run: ${command}`,
  );
}

/** Completes an exchange of data that has begun, so that the next one starts from whole data. */
export async function settled({ earlier, host }: RestoreContext): Promise<RestoreRecord | null> {
  if (earlier === null || !hasReached(earlier, 'stopped')) return earlier;
  return exchangeData(earlier, host, (await hasLostIncoming(earlier)) ? 'cleared' : 'installed');
}

/** Tells whether the member has the data that it had before this restore. */
export function isUntouched({ stage, old, outgoing }: RestoreRecord): boolean {
  return stage === 'confirmed' && (old?.place ?? outgoing) === outgoing;
}

export async function repeat(record: RestoreRecord, context: RestoreContext): Promise<void> {
  const { invocation } = context;
  if (await hasLostIncoming(record)) throw lostIncomingError(record, invocation);
  if (hasReached(record, 'started')) {
    const text =
      record.kind === 'restore'
        ? renderRepeated(record, callOffCommand(invocation))
        : `The restore was already called off at ${record.confirmedAt}. Nothing was changed.\n`;
    invocation.terminal.out(text);
  } else invocation.terminal.out(`Continuing the ${describe(record)}.\n${renderContinued(record)}`);
  if (record.stage === 'finished' || isOn('dry-run', invocation)) return;
  // etcd may have served for a long time since the first confirmation.
  if (record.stage === 'confirmed') {
    const question = {
      sentence: `This replaces the data of ${record.own.name}.`,
      word: record.kind,
    };
    await confirmUnlessYes(question, invocation, context.session.signal);
  }
  const isGone = isUntouched(record) && !(await hasData(record.member));
  await finishing(context, async () => (isGone ? { ...record, old: null } : record));
}

/** Only the command for the other members builds the same data again, as "latest" may have moved. */
function lostIncomingError(record: RestoreRecord, invocation: Invocation): E2dError {
  const { kind, member, incoming, command, old } = record;
  const again = [command, ...memberFlagsOf(invocation)].join(' ');
  const back = old?.clusterId
    ? `\nTo return to the old data, run: ${callOffCommand(invocation)}`
    : '';
  return refused(
    `The ${describe(record)} cannot continue, because files in ${member.dataDir}/${incoming} are missing.`,
    kind === 'restore'
      ? `To build the same data again, run: ${again}${back}`
      : 'Put them back and run this command again, or restore a point from the backup.',
  );
}

/** Carries out the record that `commit` returns. S28: every failure names the ways out. */
export async function finishing(
  { invocation, host }: RestoreContext,
  commit: () => Promise<RestoreRecord>,
): Promise<void> {
  const record = await commit();
  const callOff = callOffCommand(invocation);
  if (record.kind === 'restore') invocation.terminal.out(renderOthers(record));
  try {
    const outcome = await carryOut(record, host);
    const probed = outcome === 'written' ? await host.probe.all(record.peers) : [];
    invocation.terminal.out(renderResult(record, { outcome, probed, callOff }));
  } catch (cause) {
    const why = host.signal.aborted ? 'it was interrupted' : textOf(cause).replace(/\.$/, '');
    throw new E2dError(`The ${record.kind} of ${record.own.name} is not finished: ${why}.`, {
      code: 'E2D_RESTORE_UNFINISHED',
      remedy: `etcd may be stopped. ${waysOut(record, memberFlagsOf(invocation))}`,
      cause,
    });
  }
}
