import { expect, test } from 'vitest';
import { decideReset, membershipOf } from '../../../../machines/lifecycle/reset.ts';
import type { ClusterEvidence } from '../../../../machines/membership/evidence.ts';
import { refuseChange } from '../../../../machines/membership/refuse-change.ts';
import type { Remedy } from '../../../../machines/remedy.ts';
import { refuseRestoreRequest } from '../../../../machines/restore-requests/refuse-request.ts';
import type { NodeSnapshot } from '../../../../machines/runtime/snapshot.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { peerDataBlocker } from '../../../../src/cluster/recovery/plan-restore.ts';
import { recoverableLineage, restoreModeOf } from '../../../../src/cluster/recovery/refusals.ts';
import { statusReport } from '../../../../src/node/reports/status.ts';
import { isWaitingForQuorum, waitingFor } from '../../../../src/node/reports/waiting-for.ts';
import { evidence, member, policy, removalOfGone } from '../../../support/builders.ts';
import { commandProblems } from '../../../support/command-problems.ts';
import { clustersWithoutQuorum, type Drawn, sampleClusters } from './sampled-clusters.ts';

const clusters = await sampleClusters(1_500);
const remediesOf = (node: NodeSnapshot) => waitingFor(node)?.remedies ?? [];
const acts = ({ context }: NodeSnapshot) => context.decision?.kind === 'act';
const waitsBeforeStart = clusters.flatMap((cluster) =>
  cluster.nodes.filter((node) => !acts(node)).map((node) => ({ ...cluster, node })),
);
const waits = [...waitsBeforeStart, ...clustersWithoutQuorum()].map((wait) => ({
  ...wait,
  remedies: remediesOf(wait.node),
}));
type Wait = (typeof waits)[number];

const nameOf = (remedy: Remedy) =>
  remedy.kind === 'command' ? remedy.args.join(' ') : remedy.action;

/** Returns one example of each kind of wait for which `check` finds something. */
function counterexamples(check: (wait: Wait) => string | boolean | null | undefined): string[] {
  const examples = new Map<string, string>();
  for (const wait of waits) {
    const finding = check(wait);
    if (!finding) continue;
    const { decision, identity } = wait.node.context;
    const kind = `${decision?.rule} [${wait.remedies.map(nameOf)}] ${finding}`;
    const example = JSON.stringify([identity.name, decision?.reason, wait.drawn]);
    examples.set(kind, `${kind}: ${example}`);
  }
  return [...examples.values()];
}

function reportOf(node: NodeSnapshot) {
  return statusReport(node, {
    ...{ processId: 0, stateSinceMs: 0, lastErrorAgeMs: 0, quorumSinceMs: 0 },
    ...{ certificates: [], search: null, room: null, warnings: [] },
    clock: { nowMs: () => 0, wallTime: () => new Date(0) },
  });
}

/** The backup store's reading says which names the restore planner accepts. */
function refusePoint({ context: { store, storePoint } }: NodeSnapshot, point: string) {
  const offered = storePoint?.name ?? (store === 'snapshot' ? 'latest' : null);
  return [offered, 'ID'].includes(point) ? null : `the planner refuses ${point}`;
}

function refuseRestore(node: NodeSnapshot, point: string): string | null {
  const report = reportOf(node);
  const kind = restoreModeOf(report);
  return (
    refusePoint(node, point) ??
    (kind === 'approve' ? peerDataBlocker(report) : null) ??
    refuseRestoreRequest(node.context, { kind, snapshotId: 's1', lineage: report.cluster.lineage })
  );
}

function refuseRecovery(node: NodeSnapshot, source: string | undefined): string | null {
  const lineage = recoverableLineage(reportOf(node));
  const refuse = (snapshotId: string | null) =>
    refuseRestoreRequest(node.context, { kind: 'rebuild', snapshotId, lineage });
  const ofOwnData = node.context.data.kind === 'none' ? 'it has no data' : refuse(null);
  if (source === 'this-node') return ofOwnData;
  const ofBackup = refusePoint(node, source ?? 'latest') ?? refuse('s1');
  return source === undefined ? ofOwnData && ofBackup : ofBackup;
}

/** A node that restarts its etcd answers the probe of `e2d reset`, even without quorum. */
function refuseReset({ context }: NodeSnapshot, others: readonly NodeSnapshot[]): string | null {
  const members = ['a', 'b', 'c'].map((name) => member(name));
  const probe = { kind: 'answered', clusterId: 'c1', members } as const;
  const probed = others
    .filter((other) => acts(other) && other.context.data.kind === 'readable')
    .map((other) => ({ ...other.context.identity, probe }));
  const membership = membershipOf({ ...context, marked: [] });
  const decision = decideReset({ running: null, membership, probed });
  return decision.kind === 'refused' ? decision.blocker : null;
}

function argumentsOf(remedy: Remedy, { context }: NodeSnapshot): readonly string[] {
  if (remedy.kind === 'command') return remedy.args;
  if (remedy.action === 'replace-backup-store') return ['reset'];
  if (remedy.action !== 'choose-backup') return ['run', ...(remedy.flags ?? [])];
  return context.data.kind === 'none' && context.decision?.rule !== 'S2'
    ? ['restore', 'ID']
    : ['recover', '--source', 'ID'];
}

function refusalOf(remedy: Remedy, { node, nodes }: Wait): string | undefined {
  const [command, first = '', second] = argumentsOf(remedy, node);
  const targets = remedy.on
    ? nodes.filter(({ context }) => remedy.on?.includes(context.identity.name))
    : [node];
  const others = nodes.filter((other) => !targets.includes(other));
  const refuse = (target: NodeSnapshot) => {
    if (command === 'restore') return refuseRestore(target, first);
    if (command === 'recover') return refuseRecovery(target, second);
    return command === 'reset' ? refuseReset(target, others) : null;
  };
  try {
    return targets.map(refuse).find((refusal) => refusal !== null);
  } catch (error) {
    if (error instanceof E2dError) return error.message;
    throw error;
  }
}

const losses = { nothing: 0, afterBestSource: 1, afterChosenSource: 2, everything: 3 };

function lossOf(remedy: Remedy): number {
  const name = nameOf(remedy);
  if (['reset', 'replace-backup-store'].includes(name)) return losses.everything;
  // Of two clusters, the one that is stopped or moved aside loses its writes.
  const choices = ['choose-backup', 'move-data-aside', 'stop-node', 'recover --source this-node'];
  if (choices.includes(name)) return losses.afterChosenSource;
  return /^(restore|recover)\b/.test(name) ? losses.afterBestSource : losses.nothing;
}

/** A node or the newest snapshot is away, or a cluster may run where gossip does not reach. */
function dataMayReturn({ disks, third, around }: Drawn, { context }: NodeSnapshot): boolean {
  if (context.store === 'inDoubt' && disks.join() === 'brokenDatabase') return true;
  if (disks.length === 1 || context.answer.kind === 'answers') return false;
  const hasNoData = [context.data.kind, ...context.peers.map(({ data }) => data)].every((data) =>
    ['none', 'lost'].includes(data),
  );
  return third !== 'alive' || (hasNoData && around !== 'quiet');
}

test('the sample reaches the remedies that discard data', () => {
  expect([...new Set(waits.flatMap(({ remedies }) => remedies.map(nameOf)))]).toEqual(
    expect.arrayContaining([
      ...['restore latest', 'restore s1@7', 'choose-backup', 'reset', 'replace-backup-store'],
      ...['recover', 'recover --source this-node', 'recover --source s1@7', 'move-data-aside'],
    ]),
  );
});

test('S28: a question has a remedy, and so has a cluster in which no node can act', () => {
  const isStuck = ({ node, nodes, remedies }: Wait) =>
    node.context.decision?.kind === 'ask'
      ? remedies.length === 0
      : node.context.answer.kind === 'silent' &&
        nodes.every((each) => !acts(each) && remediesOf(each).length === 0);
  expect(counterexamples(isStuck)).toEqual([]);
});

test('S28: a running node has a remedy if quorum does not return by itself', () => {
  expect(clustersWithoutQuorum().every(({ node }) => isWaitingForQuorum(node))).toBe(true);
  const isStuck = ({ node, remedies }: Wait) => isWaitingForQuorum(node) && remedies.length === 0;
  expect(counterexamples(isStuck)).toEqual([]);
});

test.each<Partial<ClusterEvidence>>([
  { pause: { by: 'ann', why: 'moving racks' } },
  { removedLastHour: ['m1', 'm2', 'm3', 'm4'] },
  { recentDiskLosses: { memberIds: ['m1', 'm2', 'm3', 'm4'], sinceMs: 0 } },
])('S28: the remedy of a removal that is refused for %j lets it pass', (facts) => {
  const { remedies = [] } = refuseChange(removalOfGone, evidence(facts), policy) ?? {};
  const args =
    remedies
      .map((remedy) => (remedy.kind === 'command' ? remedy.args : ['run', ...(remedy.flags ?? [])]))
      .at(-1) ?? [];
  expect(commandProblems(args)).toEqual([]);
  const [, cap = policy.maxRemovalsPerHour] =
    /--max-removals-per-hour.(\d+)/.exec(args.join(' ')) ?? [];
  const after = evidence(args.join(' ') === 'cluster resume' ? {} : facts);
  expect(remedies).not.toEqual([]);
  expect(
    refuseChange(removalOfGone, after, { ...policy, maxRemovalsPerHour: Number(cap) }),
  ).toBeNull();
});

test('S28: the parser accepts the command or the flags of each remedy', () => {
  const all = waits.flatMap(({ node, remedies }) =>
    remedies.map((remedy) => argumentsOf(remedy, node)),
  );
  const distinct = new Map(all.map((args) => [args.join(), args]));
  expect([...distinct.values()].flatMap(commandProblems)).toEqual([]);
});

test('S28: the command and its node accept each remedy in the state that offers it', () => {
  const refusal = (wait: Wait) =>
    wait.remedies.map((remedy) => refusalOf(remedy, wait)).find(Boolean);
  expect(counterexamples(refusal)).toEqual([]);
});

test('S37: the first remedy loses no write that another would keep', () => {
  const losesMore = ({ remedies: [first, ...others] }: Wait) =>
    first && others.some((other) => lossOf(other) < lossOf(first));
  expect(counterexamples(losesMore)).toEqual([]);
});

test('S2: while data may still return, the first remedy discards nothing', () => {
  const givesUp = ({ drawn, node, remedies: [first] }: Wait) =>
    first && lossOf(first) > losses.nothing && dataMayReturn(drawn, node);
  expect(counterexamples(givesUp)).toEqual([]);
});
