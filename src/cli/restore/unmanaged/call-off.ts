import { join } from 'node:path';
import { possibleOldQuorum } from '../../../../machines/unmanaged-restore/answers.ts';
import { readDatabaseEnd } from '../../../adapters/etcd/data-dir/database-end.ts';
import { refused } from '../../../cluster/recovery/refusals.ts';
import { isStaged } from '../../../cluster/unmanaged-restore/exchange-data.ts';
import { readLocalOwner } from '../../../cluster/unmanaged-restore/local-cluster.ts';
import { databaseOf } from '../../../cluster/unmanaged-restore/member.ts';
import {
  hasReached,
  isUnused,
  type RestoreRecord,
  writeRecord,
} from '../../../cluster/unmanaged-restore/record.ts';
import { confirmUnlessYes } from '../../output/confirm.ts';
import { isOn } from '../../own-flags.ts';
import { printWarnings } from '../../snapshot/session.ts';
import { confirmExchange } from './confirm.ts';
import type { RestoreContext } from './prepare.ts';
import { type CallOffFacts, renderCallOff, restoredQuorumWarning } from './render.ts';
import { lineageOf, pinned } from './request.ts';
import {
  describe,
  finishing,
  isUntouched,
  newRecord,
  refuseUnstoppable,
  repeat,
  settled,
} from './steps.ts';

/** Returns the member to the data that it had before its last restore. */
export async function callOff(context: RestoreContext): Promise<void> {
  const { member, earlier, invocation } = context;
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
  const facts = isExchange ? await callOffFacts(earlier, place) : null;
  invocation.terminal.out(renderCallOff(record, facts));
  const oldQuorum = await restoredQuorum(earlier, clusterId, context);
  if (oldQuorum.length > 0) printWarnings([restoredQuorumWarning(oldQuorum)], invocation);
  if (isOn('dry-run', invocation)) return;
  const lineage = lineageOf(earlier);
  const question = {
    sentence: 'This calls the restore off.',
    word: record.kind,
    oldQuorum,
    lineage,
  };
  await confirmExchange({ ...question, pinned: pinned(invocation, null, { lineage }) }, context);
  await finishing(context, async () => {
    await settled(context);
    return writeRecord(record);
  });
}

/** Tells whether a call-off is unfinished, and the restored data is still on this machine. */
export async function canTakeBack(record: RestoreRecord): Promise<boolean> {
  if (record.kind !== 'call-off' || hasReached(record, 'started')) return false;
  if (await isStaged({ ...record, incoming: record.outgoing })) return true;
  return (await readLocalOwner(record.member))?.clusterId === record.calledOff;
}

/** S28: returns the member to the restored data, with which it rejoins the members that kept it. */
export async function takeBack(earlier: RestoreRecord, context: RestoreContext): Promise<void> {
  const { invocation, session } = context;
  const { calledOff: clusterId = '', ...rest } = earlier;
  await refuseUnstoppable(context);
  const base = await newRecord('restore', context);
  const isExchange = hasReached(earlier, 'stopped');
  const old = {
    place: isExchange ? base.outgoing : earlier.incoming,
    clusterId: earlier.clusterId,
  };
  invocation.terminal.out(
    `${earlier.own.name} will run on the restored data of cluster ${clusterId} again. The old ` +
      `data will be kept in ${join(earlier.member.dataDir, old.place)}.\n`,
  );
  if (isOn('dry-run', invocation)) return;
  const question = { sentence: `This ends the ${describe(earlier)}.`, word: 'restore' };
  await confirmUnlessYes(question, invocation, session.signal);
  await finishing(context, async () => {
    await settled(context);
    const stage = isExchange ? 'confirmed' : 'installed';
    return writeRecord({ ...rest, ...base, stage, incoming: earlier.outgoing, clusterId, old });
  });
}

async function callOffFacts(restored: RestoreRecord, place: string): Promise<CallOffFacts> {
  const { member, confirmedAt, point } = restored;
  const revisionIn = async (path: string) =>
    (await readDatabaseEnd(path).catch(() => null))?.revision ?? null;
  const isInstalled = hasReached(restored, 'installed');
  return {
    restoredAt: confirmedAt,
    revision: isInstalled ? await revisionIn(databaseOf(member)) : point.finalRevision,
    oldRevision: await revisionIn(join(member.dataDir, place, 'snap', 'db')),
  };
}

/** S2: returns the members that could keep the restored cluster going after the call-off. */
async function restoredQuorum(
  restored: RestoreRecord,
  clusterId: string,
  { host }: RestoreContext,
) {
  if (!hasReached(restored, 'installed') || (await isUnused(restored))) return [];
  const { members, own } = restored;
  const left = [{ clusterId: restored.clusterId, voters: members }];
  return possibleOldQuorum(left, { clusterId, members, own }, await host.probe.all(members));
}

/** At the stage `stopped`, the old data may not have moved yet. */
async function isOldDataKept(record: RestoreRecord, place: string): Promise<boolean> {
  return record.stage === 'stopped' || isStaged({ ...record, incoming: place });
}
