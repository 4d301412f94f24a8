import { expect, test } from 'vitest';
import type { NodeContext } from '../../machines/context.ts';
import type { MemberStatus } from '../../machines/facts.ts';
import { keptMemberOf } from '../../machines/membership/due-removal.ts';
import type { Reason } from '../../machines/runtime/reason.ts';
import { type RecordedRun, readScenario } from './read-story.ts';
import { type ScenarioName, scenarioDescriptions } from './stories.ts';

/** Something that a node had done, with what it was asked with. */
interface Action {
  readonly node: string;
  readonly seq: number;
  readonly id: string;
  readonly src: string;
  readonly reason: Reason;
  readonly memberId: unknown;
}

/** A story and what can be read off its runs. */
class RecordedScenario {
  readonly runs: readonly RecordedRun[];

  constructor(runs: readonly RecordedRun[]) {
    this.runs = runs;
  }

  get nodes(): readonly string[] {
    return [...new Set(this.runs.map(({ node }) => node))].sort();
  }

  runsOf(node: string): readonly RecordedRun[] {
    return this.runs.filter((run) => run.node === node);
  }

  /** The node that was started twice. */
  get restarted(): readonly [RecordedRun, RecordedRun] {
    const restartedNodes = this.nodes.filter((node) => this.runsOf(node).length === 2);
    const [before, after] = this.runsOf(restartedNodes[0] ?? '');
    if (restartedNodes.length !== 1 || !before || !after)
      throw new Error(`started twice: ${restartedNodes}`);
    return [before, after];
  }

  /** The runs of all nodes but this. */
  others(node: string): readonly RecordedRun[] {
    return this.runs.filter((run) => run.node !== node);
  }
}

async function loadScenario(name: ScenarioName): Promise<RecordedScenario> {
  return new RecordedScenario(await readScenario(name));
}

function finalContext({ steps, file }: RecordedRun): NodeContext {
  const last = steps.at(-1);
  if (last === undefined) throw new Error(`${file} is empty`);
  return last.snapshot.context;
}

function actionsOf(runs: readonly RecordedRun[]): readonly Action[] {
  return runs.flatMap(({ node, steps }) =>
    steps.flatMap(({ entry: { seq }, effects }) =>
      effects.flatMap((effect) => {
        if (effect.kind !== 'start') return [];
        const { id, src } = effect;
        const input = effect.input as { reason?: Reason; memberId?: string; change?: unknown };
        if (input?.reason === undefined) return [];
        const change = input.change as { memberId?: string } | undefined;
        const memberId = input.memberId ?? change?.memberId ?? null;
        return [{ node, seq, id, src, reason: input.reason, memberId }];
      }),
    ),
  );
}

const membershipEffects = ['addLearner', 'replaceMember', 'changeMembership'];

/** Requests to change the member list. */
function membershipChangesOf(runs: readonly RecordedRun[]): readonly Action[] {
  return actionsOf(runs).filter(({ src }) => membershipEffects.includes(src));
}

/** The requests as `node effect rule`, each once: a request that came too early is made again. */
function summarizeActions(actions: readonly Action[]): readonly string[] {
  return [...new Set(actions.map(({ node, id, reason }) => `${node} ${id} ${reason.rule}`))];
}

/** Whether the node itself was the latest leader that it knew of. */
function wasLeader(steps: RecordedRun['steps']): boolean {
  const known = steps.flatMap(({ snapshot: { context } }) => {
    const status = statusIn(context);
    return status === null || status.leaderId === null ? [] : [status];
  });
  const latest = known.at(-1);
  return latest !== undefined && latest.leaderId === latest.memberId;
}

/** What a node's own etcd said of itself when it was asked last. */
function statusIn({ probe }: NodeContext): MemberStatus | null {
  const status = probe?.status;
  return status !== undefined && 'leaderId' in status ? status : null;
}

/** The part of a run before something is true for the first time. */
function stepsBefore(
  { steps }: RecordedRun,
  predicate: (step: RecordedRun['steps'][number]) => boolean,
): RecordedRun['steps'] {
  const end = steps.findIndex(predicate);
  return end < 0 ? [] : steps.slice(0, end);
}

function unreachablePeers(context: NodeContext): readonly string[] {
  return context.peers.filter(({ liveness }) => liveness !== 'alive').map(({ name }) => name);
}

function pathsOf({ steps }: RecordedRun): readonly unknown[] {
  return [...new Set(steps.map(({ snapshot: { context } }) => context.path))];
}

/** Every member id that the node ever knew itself by. */
function memberIdsOf(runs: readonly RecordedRun[]): readonly string[] {
  const ids = runs.flatMap(({ steps }) =>
    steps.map(({ snapshot: { context } }) => context.identity.memberId),
  );
  return [...new Set(ids)].filter((id) => id !== null);
}

function clusterIdsOf(runs: readonly RecordedRun[]): readonly unknown[] {
  return [...new Set(runs.map((run) => finalContext(run).identity.clusterId))];
}

/** Whether a cluster had quorum for its first ten seconds hangs on how fast the machine was. */
function statesOf({ entries }: RecordedRun): readonly string[] {
  return entries.map(({ state }) => state.replace('.established', '.recent'));
}

function eventsOf(
  run: RecordedRun,
  type: string,
): readonly RecordedRun['entries'][number]['event'][] {
  return run.entries.map(({ event }) => event).filter((event) => event.type === type);
}

/** Whether the run saw the node other than alive. */
function sawUnreachable(run: RecordedRun, node: string): boolean {
  return run.steps.some(({ snapshot: { context } }) => unreachablePeers(context).includes(node));
}

const steadyState =
  'active.running.(etcd.up.healthy quorum.held standing.voting membership.watching backup.idle proof.idle certificates.watching orders.heeding pulse.beating space.enough succession.recent tlsMigration.watching endpoints.left changes.idle controlStore.left)';

test(`bootstrap: ${scenarioDescriptions.bootstrap}`, async () => {
  const { runs, nodes } = await loadScenario('bootstrap');
  expect([nodes, runs.length]).toEqual([['n1', 'n2', 'n3'], 3]);
  for (const run of runs) {
    expect(pathsOf(run)).toEqual([null, 'bootstrap-new']);
    expect(actionsOf([run]).filter(({ src }) => src === 'launchEtcd')).toMatchObject([
      { reason: { rule: 'S7' } },
    ]);
    expect(memberIdsOf([run])).toHaveLength(1);
    expect(statesOf(run)).toContain(steadyState);
    expect(statesOf(run).at(-1)).toBe('stopped');
  }
  expect(memberIdsOf(runs)).toHaveLength(3);
  expect(clusterIdsOf(runs)).toHaveLength(1);
  expect(new Set(runs.map((run) => finalContext(run).identity.lineage)).size, 'one plan').toBe(1);
  expect(membershipChangesOf(runs)).toEqual([]);
});

test(`power-cycle: ${scenarioDescriptions['power-cycle']}`, async () => {
  const scenario = await loadScenario('power-cycle');
  expect(scenario.nodes).toEqual(['n1', 'n2', 'n3']);
  for (const node of scenario.nodes) {
    const [before, after] = scenario.runsOf(node);
    expect(pathsOf(after!)).toEqual([null, 'restart-existing']);
    expect(finalContext(after!).store, 'no store was asked').toBe('none');
    const actions = actionsOf([after!]);
    expect(actions.map(({ src }) => src)).toEqual([
      'prepare',
      'expireMovedAside',
      'launchEtcd',
      'keepRecord',
      'rememberReach',
      'publishCertificates',
    ]);
    expect(actions[2]?.reason.rule).toBe('S9');
    expect(memberIdsOf([before!, after!])).toHaveLength(1);
    expect(statesOf(after!).at(-1)).toBe(steadyState);
  }
  expect(clusterIdsOf(scenario.runs)).toHaveLength(1);
  expect(membershipChangesOf(scenario.runs)).toEqual([]);
});

test(`lost-disk: ${scenarioDescriptions['lost-disk']}`, async () => {
  const scenario = await loadScenario('lost-disk');
  const [before, after] = scenario.restarted;
  expect(wasLeader(before.steps), 'it was the leader').toBe(true);
  const [oldMemberId] = memberIdsOf([before]);
  expect(after.steps[1]?.snapshot.context).toMatchObject({
    identity: { memberId: null, clusterId: null },
    data: { kind: 'none' },
  });
  expect(pathsOf(after)).toEqual([null, 'remove-dead-then-rejoin']);
  const changes = membershipChangesOf(scenario.runs);
  expect(summarizeActions(changes)).toEqual([
    `${after.node} replaceMember S12`,
    `${after.node} promote S13`,
  ]);
  expect(changes[0]?.memberId).toBe(oldMemberId);
  const [newMemberId] = memberIdsOf([after]).filter((id) => id !== oldMemberId);
  expect(newMemberId).toBeDefined();
  expect(finalContext(after).identity.memberId).toBe(newMemberId);
  expect(statesOf(after).at(-1)).toBe(steadyState);
  for (const run of scenario.others(before.node)) expect(memberIdsOf([run])).toHaveLength(1);
  expect(clusterIdsOf(scenario.runs)).toHaveLength(1);
});

test.each([
  { name: 'partition', claim: scenarioDescriptions.partition },
  { name: 'long-partition', claim: scenarioDescriptions['long-partition'] },
] as const)('$name: $claim', async ({ name }) => {
  const scenario = await loadScenario(name);
  const isIsolated = ({ snapshot: { context } }: RecordedRun['steps'][number]) =>
    unreachablePeers(context).length === 2;
  const [isolatedRun, ...more] = scenario.runs.filter(({ steps }) => steps.some(isIsolated));
  expect(more).toEqual([]);
  expect(wasLeader(stepsBefore(isolatedRun!, isIsolated)), 'it was the leader').toBe(true);
  const statesWhileIsolated = isolatedRun!.steps
    .filter(isIsolated)
    .map(({ entry: { state } }) => state);
  expect(statesWhileIsolated.filter((state) => state.includes('quorum.lost'))).not.toEqual([]);
  for (const run of scenario.others(isolatedRun!.node)) {
    expect(sawUnreachable(run, isolatedRun!.node)).toBe(true);
    const leaderId = statusIn(finalContext(run))?.leaderId;
    expect(leaderId, 'the majority has another leader').not.toBe(memberIdsOf([isolatedRun!])[0]);
    expect(leaderId).toBe(statusIn(finalContext(isolatedRun!))?.leaderId);
  }
  const keptMemberIds = scenario.runs.flatMap(({ steps }) =>
    steps.flatMap(({ snapshot: { context } }) => keptMemberOf(context)?.memberId ?? []),
  );
  const isLong = name === 'long-partition';
  expect([...new Set(keptMemberIds)]).toEqual(isLong ? memberIdsOf([isolatedRun!]) : []);
  for (const run of scenario.runs) {
    expect(memberIdsOf([run])).toHaveLength(1);
    expect(statesOf(run).at(-1)).toBe(steadyState);
  }
  expect(membershipChangesOf(scenario.runs)).toEqual([]);
});

test(`replacement: ${scenarioDescriptions.replacement}`, async () => {
  const scenario = await loadScenario('replacement');
  expect(scenario.nodes).toEqual(['n1', 'n2', 'n3', 'n4']);
  const [successor] = scenario.runsOf('n4');
  const survivors = scenario.others('n4').filter((run) => outlastsFirstRemoval(run, scenario));
  const lostRun = scenario.others('n4').find((run) => !survivors.includes(run));
  expect(survivors).toHaveLength(2);
  const [lostMemberId] = memberIdsOf([lostRun!]);
  const removals = membershipChangesOf(survivors);
  expect(removals.length).toBeGreaterThan(0);
  for (const removal of removals) {
    expect(removal).toMatchObject({
      id: 'remove',
      memberId: lostMemberId,
      reason: { rule: 'S11' },
    });
  }
  expect(pathsOf(successor!)).toEqual([null, 'join']);
  expect(summarizeActions(membershipChangesOf([successor!]))).toEqual([
    'n4 addLearner S13',
    'n4 promote S13',
  ]);
  const urls = new Set(scenario.runs.map(({ header }) => header.settings['peerUrl']));
  expect(urls.size, 'each node has an address of its own').toBe(4);
  expect(
    finalContext(successor!)
      .observation?.members.map(({ id }) => id)
      .sort(),
  ).toEqual([...survivors, successor!].flatMap((run) => memberIdsOf([run])).sort());
  expect(clusterIdsOf(scenario.runs)).toHaveLength(1);
});

/** Whether the run goes on after the first removal. */
function outlastsFirstRemoval(run: RecordedRun, scenario: RecordedScenario): boolean {
  const wallMs = ({ header }: RecordedRun, atMs: number) =>
    Date.parse(header.begunAt) - header.begunAtMs + atMs;
  const [removal] = scenario.runs.flatMap((one) =>
    membershipChangesOf([one])
      .filter(({ id }) => id === 'remove')
      .map(({ seq }) => wallMs(one, one.entries[seq - 1]?.atMs ?? 0)),
  );
  return wallMs(run, run.entries.at(-1)?.atMs ?? 0) > (removal ?? Number.POSITIVE_INFINITY);
}

test(`paused: ${scenarioDescriptions.paused}`, async () => {
  const scenario = await loadScenario('paused');
  const wasFrozen = ({ entry: { event } }: RecordedRun['steps'][number]) =>
    event.type === 'loop.delayed' && Number(event['delayMs']) > 4_000;
  const [frozen, ...more] = scenario.runs.filter(({ steps }) => steps.some(wasFrozen));
  expect(more).toEqual([]);
  expect(wasLeader(stepsBefore(frozen!, wasFrozen)), 'it was the leader').toBe(true);
  for (const run of scenario.runs) {
    expect(statesOf(run).filter((state) => state.includes('removing'))).toEqual([]);
    expect(memberIdsOf([run])).toHaveLength(1);
    expect(statesOf(run).at(-1)).toBe(steadyState);
    if (run !== frozen) expect(sawUnreachable(run, frozen!.node)).toBe(true);
  }
  expect(membershipChangesOf(scenario.runs)).toEqual([]);
});

test(`etcd-killed: ${scenarioDescriptions['etcd-killed']}`, async () => {
  const scenario = await loadScenario('etcd-killed');
  const [affectedRun, ...more] = scenario.runs.filter(
    (run) => eventsOf(run, 'etcd.exited').length > 0,
  );
  expect(more).toEqual([]);
  expect(eventsOf(affectedRun!, 'etcd.exited')).toMatchObject([{ reason: { kind: 'killed' } }]);
  const launches = actionsOf([affectedRun!]).filter(({ src }) => src === 'launchEtcd');
  expect(launches.map(({ reason }) => reason.rule)).toEqual(['S7', 'S9']);
  const pids = affectedRun!.steps.flatMap(({ snapshot: { context } }) => context.pid ?? []);
  expect(new Set(pids).size).toBe(2);
  expect(memberIdsOf([affectedRun!])).toHaveLength(1);
  expect(statesOf(affectedRun!).at(-1)).toBe(steadyState);
  expect(membershipChangesOf(scenario.runs)).toEqual([]);
});

test(`e2d-killed: ${scenarioDescriptions['e2d-killed']}`, async () => {
  const scenario = await loadScenario('e2d-killed');
  const [before, after] = scenario.restarted;
  const { pid } = finalContext(before);
  expect(pid).not.toBeNull();
  expect(finalContext(after)).toMatchObject({ adoptedPid: pid, pid });
  expect(pathsOf(after)).toEqual([null, 'restart-existing']);
  expect(
    actionsOf([after]).map(({ src }) => src),
    'no etcd is started',
  ).toEqual(['prepare', 'expireMovedAside', 'keepRecord', 'rememberReach', 'publishCertificates']);
  expect(memberIdsOf([before, after])).toHaveLength(1);
  expect(statesOf(after).at(-1)).toBe(steadyState);
  expect(membershipChangesOf(scenario.runs)).toEqual([]);
});

test(`total-loss: ${scenarioDescriptions['total-loss']}`, async () => {
  const scenario = await loadScenario('total-loss');
  const [before = [], after = []] = [0, 1].map((runIndex) =>
    scenario.nodes.map((node) => scenario.runsOf(node)[runIndex]!),
  );
  const plans = after.map(({ steps }) =>
    steps
      .map(({ snapshot: { context } }) => context.identity.plan)
      .findLast((plan) => plan?.stage === 'launched'),
  );
  const [plan] = plans;
  expect(plan?.plan.snapshot).toMatchObject({ revision: expect.any(Number) });
  expect(plans, 'one plan, and one snapshot').toEqual([plan, plan, plan]);
  for (const run of after) {
    expect(pathsOf(run)).toEqual([null, 'restore-from-snapshot']);
    const actions = actionsOf([run]).map(({ src }) => src);
    const steps = ['stageSnapshot', 'installSnapshot', 'launchEtcd', 'recordCluster'];
    expect(actions.filter((src) => steps.includes(src))).toEqual(steps);
    expect(finalContext(run).identity.lineage).toBe(plan?.plan.id);
  }
  expect(
    after.flatMap((run) => actionsOf([run])).filter(({ id }) => id === 'chooseSnapshot'),
  ).toHaveLength(1);
  expect(clusterIdsOf(before)).toHaveLength(1);
  expect(clusterIdsOf(after)).toHaveLength(1);
  expect(clusterIdsOf([...before, ...after])).toHaveLength(2);
  expect(membershipChangesOf(scenario.runs)).toEqual([]);
});
