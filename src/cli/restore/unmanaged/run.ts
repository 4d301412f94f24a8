import { utcSeconds } from '../../../../machines/backup/snapshot-id.ts';
import { timeInName } from '../../../adapters/etcd/data-dir/member-layout.ts';
import { resolvePaths } from '../../../base/config/paths.ts';
import { E2dError, textOf } from '../../../base/errors/e2d-error.ts';
import { refused } from '../../../cluster/recovery/refusals.ts';
import { carryOut, exchangeData } from '../../../cluster/unmanaged-restore/carry-out.ts';
import {
  hasData,
  isStaged,
  linkWarnings,
} from '../../../cluster/unmanaged-restore/exchange-data.ts';
import { findMember, refuseManaged } from '../../../cluster/unmanaged-restore/find-member.ts';
import { readLocalOwner } from '../../../cluster/unmanaged-restore/local-cluster.ts';
import { openPeerProbe } from '../../../cluster/unmanaged-restore/probe-peers.ts';
import {
  hasReached,
  isUnused,
  type RestoreRecord,
  readRecord,
  writeRecord,
} from '../../../cluster/unmanaged-restore/record.ts';
import {
  findWhatStops,
  isEtcdRunning,
  requireSupervisor,
} from '../../../cluster/unmanaged-restore/supervise.ts';
import { inWorkspace } from '../../../cluster/unmanaged-restore/workspace.ts';
import type { Invocation } from '../../command.ts';
import { commandLineWith } from '../../output/command-line.ts';
import { confirm, confirmUnlessYes } from '../../output/confirm.ts';
import { commandFlag, isOn, usageError } from '../../own-flags.ts';
import { inSession } from '../../session.ts';
import { printWarnings } from '../../snapshot/session.ts';
import { type PreparedRestore, prepareRestore, type RestoreContext } from './prepare.ts';
import {
  previewWarnings,
  renderCallOff,
  renderOthers,
  renderPreview,
  renderRepeated,
  renderResult,
} from './render.ts';
import {
  asksFor,
  callOffCommand,
  commandForOthers,
  givenFlag,
  memberRequestOf,
  namesPoint,
  pinned,
  selectorsOf,
} from './request.ts';

/** Runs `e2d restore --unmanaged`, for this machine's member of an etcd that e2d does not run. */
export async function run(invocation: Invocation): Promise<number> {
  // No node uses the backup store, so it may be read as it was at an earlier time.
  const { needsCurrentStore: _, ...command } = invocation.command;
  return inSession({ ...invocation, command }, async (session) => {
    const { signal, values, environment } = session;
    const member = await findMember(await memberRequestOf(invocation, session), signal);
    const node = resolvePaths(values, environment);
    await refuseManaged(member, node.dataDir === member.dataDir ? [node.stateDir] : []);
    const host = {
      probe: await openPeerProbe(member, signal),
      say: (message: string) => invocation.terminal.err(`${message}\n`),
      waitMs: Number(commandFlag('wait', invocation)),
      signal,
    };
    await inWorkspace(member, signal, async () => {
      const earlier = await readRecord(member);
      const context = { member, earlier, invocation, session, host };
      if (isOn('call-off', invocation)) return callOff(context);
      const isSame = earlier !== null && asksFor(earlier, invocation);
      if (isSame && (earlier.stage !== 'confirmed' || (await isStaged(earlier))))
        return repeat(earlier, context);
      return restore(context);
    });
    return 0;
  });
}

async function restore(context: RestoreContext): Promise<void> {
  const { member, earlier, invocation } = context;
  if (!namesPoint(invocation))
    throw usageError('Pass a snapshot ID, "latest", --to-time or --to-revision.', invocation);
  await refuseUnstoppable(context);
  const prepared = await prepareRestore(context);
  const { point, own, members, peers, incoming, clusterId } = prepared;
  const isKubernetes = [...point.keys.marks.keys()].some((key) => key.startsWith('/registry/'));
  const base = await newRecord('restore', context);
  const draft: RestoreRecord = {
    ...base,
    ...{ own, members, peers, incoming, clusterId },
    old: await oldDataFor(base, earlier, context),
    point: {
      name: point.name,
      keys: point.keys.count,
      finalRevision: point.finalRevision,
      isKubernetes,
    },
    selectors: selectorsOf([invocation, prepared.pinned]),
    command: commandForOthers(prepared.pinned),
  };
  invocation.terminal.out(renderPreview(prepared, draft));
  const isPending = earlier !== null && !hasReached(earlier, 'started');
  const replaces = isPending ? [`This replaces the unfinished ${describe(earlier)}.`] : [];
  printWarnings(
    [...previewWarnings(prepared, draft), ...(await linkWarnings(member)), ...replaces],
    invocation,
  );
  if (isOn('dry-run', invocation)) return;
  await confirmRestore(prepared, context);
  await finishing(context, async () => {
    const old = await oldDataFor(draft, await settled(context), context);
    return writeRecord({ ...draft, old });
  });
}

function describe({ kind, point, confirmedAt }: RestoreRecord): string {
  return `${kind === 'restore' ? `restore of ${point.name}` : 'call-off'} from ${confirmedAt}`;
}

async function newRecord(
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
async function refuseUnstoppable({ member, invocation, session }: RestoreContext): Promise<void> {
  const { supervisor, dataDir, walDir, name, forcesNewCluster } = member;
  if (forcesNewCluster) {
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

/** S2: `--yes` alone does not give up members that could still form a quorum. */
async function confirmRestore(prepared: PreparedRestore, context: RestoreContext): Promise<void> {
  const { invocation, session } = context;
  const needsLineage = prepared.oldQuorum.length > 0;
  const isYes = isOn('yes', invocation);
  if (isYes && (!needsLineage || givenFlag('lineage', invocation) !== null)) return;
  await confirm({
    sentence: `This replaces the data of ${prepared.own.name} as described above.`,
    word: needsLineage ? prepared.point.lineage : 'restore',
    command: commandLineWith('--yes', prepared.pinned, ['again']),
    ...(isYes && { problem: 'Old members could still form a quorum, so --yes requires --lineage' }),
    terminal: invocation.terminal,
    signal: session.signal,
  });
}

/** Completes an exchange of data that has begun, so that the next one starts from whole data. */
async function settled({ earlier, host }: RestoreContext): Promise<RestoreRecord | null> {
  return earlier !== null && hasReached(earlier, 'stopped') ? exchangeData(earlier, host) : earlier;
}

/** Tells whether the member has the data that it had before this restore. */
function isUntouched({ stage, old, outgoing }: RestoreRecord): boolean {
  return stage === 'confirmed' && (old?.place ?? outgoing) === outgoing;
}

/** The way back leads past a restore that never served. */
async function oldDataFor(
  { outgoing }: Pick<RestoreRecord, 'outgoing'>,
  earlier: RestoreRecord | null,
  { member }: RestoreContext,
): Promise<RestoreRecord['old']> {
  const hasInherited =
    earlier?.kind === 'restore' && earlier.stage === 'confirmed' && !isUntouched(earlier);
  if (earlier !== null && (hasInherited || (await isUnused(earlier)))) return earlier.old;
  if (!(await hasData(member))) return null;
  return { place: outgoing, clusterId: (await readLocalOwner(member))?.clusterId ?? null };
}

async function repeat(record: RestoreRecord, context: RestoreContext): Promise<void> {
  const { invocation } = context;
  if (hasReached(record, 'started')) {
    const text =
      record.kind === 'restore'
        ? renderRepeated(record, callOffCommand(invocation))
        : `The restore was already called off at ${record.confirmedAt}. Nothing was changed.\n`;
    invocation.terminal.out(text);
  } else invocation.terminal.out(`Continuing the ${describe(record)}.\n`);
  if (record.stage === 'finished' || isOn('dry-run', invocation)) return;
  // etcd may have served for a long time since the first confirmation.
  if (record.stage === 'confirmed') {
    const question = {
      sentence: `This replaces the data of ${record.own.name}.`,
      word: record.kind,
    };
    await confirmUnlessYes(question, invocation, context.session.signal);
  }
  await finishing(context, async () => record);
}

/** Returns the member to the data that it had before its last restore. */
async function callOff(context: RestoreContext): Promise<void> {
  const { member, earlier, invocation, session } = context;
  if (earlier?.kind === 'call-off') return repeat(earlier, context);
  const { place, clusterId = null } = earlier?.old ?? {};
  const isExchange = earlier !== null && !isUntouched(earlier);
  const hasOldData = earlier && place && (!isExchange || (await isOldDataKept(earlier, place)));
  if (!hasOldData || clusterId === null) {
    throw refused(
      `The member in ${member.dataDir} has no usable data from before a restore.`,
      'To replace its data, restore another point.',
    );
  }
  if (isExchange) await refuseUnstoppable(context);
  const record: RestoreRecord = {
    ...earlier,
    ...(await newRecord('call-off', context)),
    ...{ incoming: place, clusterId, old: null, calledOff: earlier.clusterId },
    stage: isExchange ? 'confirmed' : 'installed',
  };
  invocation.terminal.out(renderCallOff(record, isExchange));
  if (isOn('dry-run', invocation)) return;
  const question = { sentence: 'This calls the restore off.', word: record.own.name };
  await confirmUnlessYes(question, invocation, session.signal);
  await finishing(context, async () => {
    await settled(context);
    return writeRecord(record);
  });
}

/** At the stage `stopped`, the old data may not have moved yet. */
async function isOldDataKept(record: RestoreRecord, place: string): Promise<boolean> {
  return record.stage === 'stopped' || isStaged({ ...record, incoming: place });
}

/** Carries out the record that `commit` returns. S28: every failure names the ways out. */
async function finishing(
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
    const back = record.old?.clusterId ? ` To return to the old data, run: ${callOff}` : '';
    throw new E2dError(`The ${record.kind} of ${record.own.name} is not finished: ${why}.`, {
      code: 'E2D_RESTORE_UNFINISHED',
      remedy: `etcd may be stopped. Run the same command again to continue.${back}`,
      cause,
    });
  }
}
