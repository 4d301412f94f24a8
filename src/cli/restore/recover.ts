import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { RestoreOrder } from '../../../machines/facts.ts';
import { type RankedSources, rankSources } from '../../../machines/recovery/rank-sources.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { systemClock } from '../../clock/clock.ts';
import { refuseUnfit } from '../../config/bad-config.ts';
import { openFindings } from '../../config/given.ts';
import { decideTls } from '../../config/tls-files.ts';
import { createEndpointPool } from '../../etcd/client/endpoint-pool.ts';
import { readIdentity } from '../../etcd/data-dir/identity-file.ts';
import { movedAsideAt } from '../../etcd/data-dir/move-aside.ts';
import { endpointTls } from '../../node/certificates/tls.ts';
import { askStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { callWith } from '../output/command-line.ts';
import { helpOf, isOn, ownFlag } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { carryOut, confirmLineage, foldersOf } from './carry-out.ts';
import { chosenSource } from './chosen-source.ts';
import { reachedByDamaged, shownOfDamaged, withOwnCheck } from './damaged-data.ts';
import type { LatestLineage } from './latest-lineage.ts';
import { ownDataEnd } from './own-data-end.ts';
import { preflightRestore } from './preflight.ts';
import { recoverableLineage, refused } from './refusals.ts';
import { type RecoveryView, renderIntent, renderRemains } from './render-recovery.ts';
import { type StoredSources, storedSources } from './stored-sources.ts';
import { askSurvivors, survivorsIn } from './survivors.ts';

const settledWithinMs = 8_000;
const lookEveryMs = 500;

/** The number of snapshots that are shown: older ones are less complete. */
const shownSnapshots = 5;

/**
 * Shows what is left of a cluster without quorum, and has it rebuilt when an operator confirms it
 * (S15).
 */
export async function run(invocation: Invocation): Promise<number> {
  return inSession(invocation, async (session) => {
    const { terminal } = invocation;
    const { dataDir, stateDir } = foldersOf(session);
    const timeoutMs = Number(ownFlag('timeout', invocation));
    const ask = () => askStatus(stateDir, { timeoutMs, signal: session.signal });
    const told = await settledReport(ask, invocation, session);
    const lineage = recoverableLineage(told);
    const report = await withOwnCheck(told, dataDir, session.signal);
    const { view, stored } = await remainsOf(report, invocation, session);
    terminal.out(renderRemains(view));
    const named = ownFlag('source', invocation);
    const withOwnData = callWith('--source this-node', invocation);
    if (named === undefined) refuseWithoutLineage(stored.latest, withOwnData);
    const source = typeof named === 'string' ? named : null;
    const chosen = chosenSource(view.ranked, source, stored.find, withOwnData);
    if (source === null && chosen.source.kind === 'snapshot' && stored.refusal)
      throw stored.refusal;
    terminal.out(renderIntent(chosen, view));
    if (named === undefined) refuseWithoutStore(report, stored.problem, withOwnData);
    const latest = stored.latest.lineage ?? lineage;
    const { lost: leftBehind } = chosen;
    const snapshotId = chosen.source.kind === 'snapshot' ? chosen.source.snapshot.id : null;
    const successor = latest === lineage ? {} : { successor: latest };
    const seen =
      report.etcd.data === 'unreadable' ? shownOfDamaged(told) : ownRevisionIn(view.ranked);
    const shown = snapshotId === null ? {} : seen;
    const order = { kind: 'rebuild', snapshotId, lineage, ...successor, ...shown } as const;
    const backup = snapshotId === null ? null : stored.sourceOf(snapshotId);
    await preflightRestore({ order, report, source: backup }, invocation, session);
    if (isOn('dry-run', invocation)) return 0;
    await confirmLineage(latest, withSource(snapshotId ?? 'this-node', invocation), session);
    await carryOut({ order, leftBehind }, invocation, session);
    return 0;
  });
}

/** Returns how far the data of this node has come, as the operator was shown it. */
function ownRevisionIn({ sources }: RankedSources): Pick<RestoreOrder, 'ownRevision'> {
  const own = sources.flatMap(({ source }) =>
    source.kind === 'survivor' && source.survivor.isOwn ? [source.survivor] : [],
  )[0];
  const ownRevision = own?.hasData === false ? 0 : own?.status?.revision;
  return ownRevision == null ? {} : { ownRevision };
}

/**
 * Returns the report of a node that knows of no quorum, and of every peer whether it lives; or the
 * last one after some seconds. Until gossip notices that a member died, it counts as one that has
 * quorum, or data that is not known.
 */
async function settledReport(
  ask: () => Promise<StatusReport>,
  { terminal }: Invocation,
  { signal }: Session,
): Promise<StatusReport> {
  const endMs = systemClock.nowMs() + settledWithinMs;
  for (let isTold = false; ; isTold = true) {
    const report = await ask();
    const { state, witnesses } = report.quorum;
    const hasQuorum = state === 'held' || witnesses.length > 0;
    const isSettled = !hasQuorum && !report.peers.some(({ liveness }) => liveness === 'suspect');
    if (isSettled || systemClock.nowMs() >= endMs) return report;
    const seconds = settledWithinMs / 1_000;
    const found = hasQuorum ? 'The cluster has quorum' : 'Another node may still live';
    const sentence = `${found}, as far as this node knows. Looking for ${seconds} s whether it was only just lost.`;
    if (!isTold) terminal.err(`${sentence}\n`);
    await pause(lookEveryMs, undefined, { signal });
  }
}

async function remainsOf(
  report: StatusReport,
  invocation: Invocation,
  session: Session,
): Promise<{ readonly view: RecoveryView; readonly stored: StoredSources }> {
  const { signal } = session;
  const timeoutMs = Number(ownFlag('timeout', invocation));
  const pool = createEndpointPool(await tlsOf(invocation, session));
  try {
    const { cluster } = report;
    const { dataDir, stateDir } = foldersOf(session);
    // Whoever may ask the node need not be able to read its files.
    const identity = await readIdentity(stateDir).catch(() => null);
    const { parentLineage } = identity?.lineage === cluster.lineage ? identity : {};
    const names = await readdir(dataDir).catch(() => []);
    const movedAside = names.filter((name) => movedAsideAt(name) !== null);
    const sought = { cluster, parentLineage, etcdVersion: report.etcd.version, nowMs: Date.now() };
    const readOwn = () => ownDataEnd(dataDir, report);
    const [survivors, stored] = await Promise.all([
      askSurvivors(survivorsIn(report), { pool, readOwn, signal, timeoutMs }),
      storedSources(sought, invocation, session, report),
    ]);
    const { latest, snapshots } = stored;
    const isOwn = latest.lineage === cluster.lineage;
    const reached = Math.max(stored.reached, isOwn ? reachedByDamaged(report) : 0);
    const clusterId = isOwn ? cluster.id : (cluster.successor?.clusterId ?? 'unknown');
    const lineage = latest.lineage ?? 'unknown';
    const known = { clusterId, lineage, reached, ...(parentLineage && isOwn && { parentLineage }) };
    const ranked = rankSources({ survivors, snapshots, ...known });
    const storeProblem = stored.problem;
    const aside = movedAside.map((name) => join(dataDir, name));
    return {
      view: { report, latest, ...shownOf(ranked), storeProblem, movedAside: aside },
      stored,
    };
  } finally {
    pool.close();
  }
}

/** Leaves out all but the first snapshots, once all of them have been compared. */
function shownOf(ranked: RankedSources): Pick<RecoveryView, 'ranked' | 'olderSnapshots'> {
  const snapshots = ranked.sources.filter(({ source }) => source.kind === 'snapshot');
  const left = new Set(snapshots.slice(shownSnapshots));
  const sources = ranked.sources.filter((one) => !left.has(one));
  return { ranked: { ...ranked, sources }, olderSnapshots: left.size };
}

/** Throws `E2D_RESTORE_REFUSED` where nobody knows which lineage is the latest (S15). */
function refuseWithoutLineage({ lineage, sentence }: LatestLineage, withOwnData: string): void {
  if (lineage !== null) return;
  throw refused(
    sentence,
    `Bring back the disk that was in use last; or go on with what is here: "${withOwnData}", or with a snapshot: --source ID.`,
  );
}

/**
 * Throws `E2D_RESTORE_REFUSED` when the store of the cluster cannot be read: it may hold more than
 * the source that is proposed (S15).
 */
function refuseWithoutStore(
  { snapshots }: StatusReport,
  problem: string | null,
  withOwnData: string,
): void {
  if (snapshots === null || problem === null) return;
  throw refused(
    `The snapshots of this cluster may hold more than what is left here, and cannot be read: ${problem.replace(/\.$/, '')}.`,
    `Have the store readable for this command; or go on with what is here: "${withOwnData}".`,
  );
}

/**
 * Returns the certificates that e2d shows to etcd's client ports, by the configuration of the node.
 */
async function tlsOf({ command }: Invocation, { values, environment }: Session) {
  const findings = openFindings();
  const { tls } = decideTls(values, new Map(), { environment, findings });
  refuseUnfit(findings, helpOf(command));
  return endpointTls(tls);
}

/** Whoever copies the command later means the source that he saw, and not the best one by then. */
function withSource(text: string, invocation: Invocation): Invocation {
  const { flags } = invocation;
  const others = flags.given.filter(({ option }) => option !== 'source');
  const given = [...others, { option: 'source', origin: '--source', text }];
  return { ...invocation, flags: { ...flags, given } };
}
