import { resolvePaths } from '../../../base/config/paths.ts';
import {
  hasData,
  hasLostIncoming,
  linkWarnings,
} from '../../../cluster/unmanaged-restore/exchange-data.ts';
import { findMember, refuseManaged } from '../../../cluster/unmanaged-restore/find-member.ts';
import { readLocalOwner } from '../../../cluster/unmanaged-restore/local-cluster.ts';
import { openPeerProbe } from '../../../cluster/unmanaged-restore/probe-peers.ts';
import {
  hasReached,
  isOvertaken,
  isUnused,
  type RestoreRecord,
  readRecord,
  writeRecord,
} from '../../../cluster/unmanaged-restore/record.ts';
import { inWorkspace } from '../../../cluster/unmanaged-restore/workspace.ts';
import type { Invocation } from '../../command.ts';
import { commandFlag, isOn, usageError } from '../../own-flags.ts';
import { inSession } from '../../session.ts';
import { printWarnings } from '../../snapshot/session.ts';
import { callOff, canTakeBack, takeBack } from './call-off.ts';
import { confirmExchange } from './confirm.ts';
import { prepareRestore, type RestoreContext } from './prepare.ts';
import { previewWarnings, renderPreview } from './render.ts';
import {
  asksFor,
  commandForOthers,
  isPrintedBy,
  memberRequestOf,
  namesPoint,
  selectorsOf,
} from './request.ts';
import {
  describe,
  finishing,
  isUntouched,
  newRecord,
  refuseUnstoppable,
  repeat,
  settled,
} from './steps.ts';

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
      if (earlier === null) return restore(context);
      const isPrinted = isPrintedBy(earlier, invocation);
      if (isPrinted && (await canTakeBack(earlier))) return takeBack(earlier, context);
      // After a loss, "latest" must mean all that was backed up until then.
      const isOutdated = isPrinted
        ? await hasLostIncoming(earlier)
        : namesPoint(invocation) && isUntouched(earlier) && (await isOvertaken(earlier));
      const isNew = isOutdated || !asksFor(earlier, invocation);
      return isNew ? restore(context) : repeat(earlier, context);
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
  const base = await newRecord('restore', context);
  const draft: RestoreRecord = {
    ...base,
    ...{ own, members, peers, incoming, clusterId },
    old: await oldDataFor(base, earlier, context),
    revisionBefore: prepared.local?.revision ?? undefined,
    point: {
      name: point.name,
      keys: point.keys.count,
      finalRevision: point.finalRevision,
      isKubernetes: point.keys.isKubernetes,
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
  const sentence = `This replaces the data of ${own.name} as described above.`;
  await confirmExchange(
    { ...prepared, sentence, word: 'restore', lineage: point.lineage },
    context,
  );
  await finishing(context, async () => {
    const old = await oldDataFor(draft, await settled(context), context);
    return writeRecord({ ...draft, old });
  });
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
