import { describe, expect, test } from 'vitest';
import type {
  BootstrapPlan,
  Identity,
  Peer,
  PinnedPlan,
  PinnedSnapshot,
} from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import {
  makePlan,
  type PlanStep,
  planStep,
  proposalOf,
  type RestoreProgress,
} from '../../../../machines/lifecycle/plan.ts';
import { SeededRandom } from '../../../../src/tools/simulation/seeded-random.ts';
import { identity, lifecycleFacts, peer } from '../../../support/builders.ts';

const choice: PinnedSnapshot = { id: 's1', sha256: '1'.repeat(64), revision: 9 };
const noRequest: RestoreProgress = { choice: null, hasFetched: false, order: null };
const chosen: RestoreProgress = { ...noRequest, choice };
const replacing: PinnedSnapshot = { ...choice, replaces: 'l1' };
const rollbackRequested: RestoreProgress = {
  ...noRequest,
  choice: replacing,
  order: { kind: 'goBack', snapshotId: 's1', lineage: 'l1' },
};
const rebuildRequested: RestoreProgress = {
  ...noRequest,
  choice: replacing,
  order: { kind: 'rebuild', snapshotId: null, lineage: 'l1' },
};

function stepOf(
  own: Identity,
  peers: readonly Peer[],
  restore = noRequest,
  nonce = 'n0',
): PlanStep {
  return planStep({ identity: own, peers, nonce, restore });
}

function planOf(step: PlanStep): BootstrapPlan {
  if (step.kind !== 'acknowledge') throw new Error(`a plan was expected, not ${step.kind}`);
  return step.plan;
}

const proposed = planOf(stepOf(identity('a'), [peer('b'), peer('c')], chosen));

const settled = (name: string) =>
  identity(name, { memberId: `m${name}`, clusterId: 'c1', lineage: 'l1' });
const runningPeer = (name: string, changes: Partial<Peer> = {}) =>
  peer(name, { status: 'running', data: 'readable', lineage: 'l1', clusterId: 'c1', ...changes });

function bound(own: Identity, stage: PinnedPlan['stage'], plan = proposed): Identity {
  return { ...own, plan: { stage, plan } };
}

function voting(of: Peer, stage: PinnedPlan['stage'], plan = proposed): Peer {
  const vote = { id: plan.id, stage };
  const isCoordinator = plan.coordinator === of.nodeId;
  const status = 'restoring';
  return { ...of, status, plan: isCoordinator ? { ...vote, proposal: proposalOf(plan) } : vote };
}

describe('a plan to restore a lost cluster', () => {
  test.each([
    ['that cluster', {}, 'commit'],
    ['another cluster', { lineage: 'l0' }, 'release'],
    ['that cluster, and is still installing', { status: 'restoring' }, 'release'],
  ] as const)('next to a removed node that created %s', (_, changes, kind) => {
    const { lineage, status } = { lineage: proposed.id, status: 'surveying', ...changes } as const;
    const plan = { id: proposed.id, stage: 'launched', proposal: proposalOf(proposed) } as const;
    const peers = [peer('a', { data: 'lost', status, plan })];
    const alone = identity('d', { requiredSize: 1, lineage });
    const pinned = { stage: 'acknowledged', plan: planOf(stepOf(alone, [], chosen)) } as const;
    expect(stepOf({ ...alone, plan: pinned }, peers, chosen).kind).toBe(kind);
    expect(stepOf(alone, peers, chosen).kind).toBe(kind === 'commit' ? 'acknowledge' : 'wait');
  });

  test('is not proposed while a plan of other nodes takes precedence', () => {
    const rival = voting(peer('a'), 'acknowledged');
    const stepNextTo = (one: Peer) => stepOf(identity('d'), [one, peer('e'), peer('f')], chosen);
    expect(stepNextTo(rival)).toEqual({
      kind: 'wait',
      reason:
        'a coordinates another plan, which takes precedence. For details, run `e2d status` there',
    });
    expect(stepNextTo({ ...rival, liveness: 'failed' }).kind).toBe('acknowledge');
  });

  test('starts with the node with the smallest ID choosing a snapshot', () => {
    expect(stepOf(identity('a'), [peer('b'), peer('c')]).kind).toBe('choose');
    expect(stepOf(identity('b'), [peer('a'), peer('c')]).kind).not.toBe('choose');
  });

  test('lets the other nodes prefetch once, unless the coordinator has already proposed', () => {
    const others = [peer('a'), peer('c')];
    expect(stepOf(identity('b'), others).kind).toBe('fetch');
    expect(stepOf(identity('b'), others, { ...noRequest, hasFetched: true }).kind).toBe('wait');
    const withProposal = [voting(peer('a'), 'acknowledged'), peer('c')];
    expect(stepOf(identity('b'), withProposal).kind).toBe('acknowledge');
    expect(stepOf(identity('b'), [peer('a')]).kind).toBe('wait');
  });

  test('lists exactly the required nodes, the coordinator and the snapshot', () => {
    const step = stepOf(identity('a'), [peer('d'), peer('c'), peer('b')], chosen);
    expect(step).toMatchObject({
      plan: {
        coordinator: 'id-a',
        members: [{ name: 'a' }, { name: 'b' }, { name: 'c' }],
        snapshot: choice,
      },
    });
  });

  test('is coordinated by the node that got the operator’s request, and includes it', () => {
    const approved = {
      ...chosen,
      order: { kind: 'approve', snapshotId: null, lineage: null },
    } as const;
    const step = stepOf(identity('d'), [peer('a'), peer('b'), peer('c')], approved);
    expect(step).toMatchObject({
      plan: { coordinator: 'id-d', members: [{ name: 'a' }, { name: 'b' }, { name: 'd' }] },
    });
  });

  test('requested by an operator excludes nodes that are waiting for a dead coordinator', () => {
    const order = { kind: 'approve', snapshotId: null, lineage: null } as const;
    const others = [voting(peer('b'), 'acknowledged'), peer('d'), peer('e')];
    const requested = { ...noRequest, choice: { ...choice, isOrdered: true }, order } as const;
    const namesWith = (coordinator: Peer) =>
      planOf(stepOf(identity('c'), [coordinator, ...others], requested)).members.map(
        ({ name }) => name,
      );
    const alive = voting(peer('a'), 'acknowledged');
    expect(namesWith(alive)).toContain('b');
    expect(namesWith({ ...alive, liveness: 'failed' })).toEqual(['c', 'd', 'e']);
  });

  test('has a distinct ID for each content, revision and coordinator, and without a bump', () => {
    const peers = [peer('b'), peer('c')];
    const planIdWith = (changes: Partial<PinnedSnapshot>) =>
      planOf(stepOf(identity('a'), peers, { ...chosen, choice: { ...choice, ...changes } })).id;
    const bootstrapPlan = planOf(
      planStep({ identity: identity('a'), peers, nonce: 'n0', restore: null }),
    );
    const ids = [
      proposed.id,
      bootstrapPlan.id,
      planIdWith({ id: 's2' }),
      planIdWith({ sha256: '2'.repeat(64) }),
      planIdWith({ revision: 10 }),
      planIdWith({ replaces: 'l1' }),
      planIdWith({ jumps: 0 }),
    ];
    expect(new Set(ids).size).toBe(ids.length);
  });

  test('is identical on every node that acknowledges it', () => {
    const peers = [voting(peer('a'), 'acknowledged'), peer('c', { data: 'lost' })];
    expect(stepOf(identity('b'), peers)).toEqual({ kind: 'acknowledge', plan: proposed });
  });

  test('is not acknowledged by a node that intends to bootstrap, and vice versa', () => {
    const peers = [voting(peer('a'), 'acknowledged'), peer('c')];
    const facts = { identity: identity('b'), peers, nonce: 'n0' };
    expect(planStep({ ...facts, restore: null }).kind).toBe('wait');
    const bootstrapPlan = planOf(
      planStep({
        identity: identity('a'),
        peers: [peer('b'), peer('c')],
        nonce: 'n0',
        restore: null,
      }),
    );
    const bootstrappingPeers = [voting(peer('a'), 'acknowledged', bootstrapPlan), peer('c')];
    expect(planStep({ ...facts, peers: bootstrappingPeers, restore: noRequest }).kind).toBe('wait');
    expect(planStep({ ...facts, peers: bootstrappingPeers, restore: null }).kind).toBe(
      'acknowledge',
    );
  });

  test('is not acknowledged if its coordinator is not one of its members', () => {
    const proposedBy = (coordinator: string) => {
      const plan = makePlan('n0', proposed.members, {
        coordinator: `id-${coordinator}`,
        snapshot: choice,
      });
      const others = ['a', 'c', 'x'].map((name) => peer(name));
      return others.map((one) =>
        one.name === coordinator ? voting(one, 'acknowledged', plan) : one,
      );
    };
    expect(stepOf(identity('b'), proposedBy('c')).kind).toBe('acknowledge');
    expect(stepOf(identity('b'), proposedBy('x')).kind).toBe('wait');
  });

  test('is not acknowledged if it discards a lineage other than the node’s own', () => {
    const plan = planOf(
      stepOf(settled('a'), [runningPeer('b'), runningPeer('c')], rollbackRequested),
    );
    const peers = [voting(runningPeer('a'), 'acknowledged', plan), runningPeer('c')];
    expect(stepOf(settled('b'), peers)).toEqual({ kind: 'acknowledge', plan });
    expect(stepOf({ ...settled('b'), lineage: 'l9' }, peers).kind).toBe('wait');
    expect(stepOf(identity('b'), peers).kind).toBe('wait');
  });
});

describe('the coordinator of a restore', () => {
  const own = bound(identity('a'), 'acknowledged');
  const b = voting(peer('b', { data: 'lost' }), 'acknowledged');
  const c = voting(peer('c'), 'acknowledged');

  test('commits when all have acknowledged, whether or not they lost a disk', () => {
    expect(stepOf(own, [b, c]).kind).toBe('commit');
    expect(stepOf(own, [b, peer('c')]).kind).toBe('wait');
  });

  test.each<[string, Peer[]]>([
    ['a member turns out to have data', [b, { ...c, data: 'readable' }]],
    ['a node outside the plan has data', [b, c, peer('d', { data: 'readable' })]],
    ['a failed node had data', [b, c, peer('d', { data: 'unreadable', liveness: 'failed' })]],
    ['a cluster is already running', [b, c, peer('d', { status: 'running' })]],
    ['a member is suspected', [b, { ...c, liveness: 'suspect' }]],
    ['a node knows of a newer snapshot', [b, { ...c, storeIsInDoubt: true }]],
  ])('cancels the plan when %s', (_, peers) => {
    expect(stepOf(own, peers).kind).toBe('release');
  });

  test.each([
    ['has not acknowledged, and sees other snapshots', peer('c'), 'new', 'release'],
    ['has not acknowledged, and sees the same snapshots', peer('c'), 'old', 'wait'],
    ['has acknowledged, and saw other snapshots earlier', c, 'new', 'commit'],
  ])(
    'S1: compares its view of the backup store with a peer that %s',
    (_, other, storeContent, expected) => {
      const facts = { identity: own, nonce: 'n0', restore: noRequest, storeContent: 'old' };
      expect(planStep({ ...facts, peers: [b, { ...other, storeContent }] }).kind).toBe(expected);
    },
  );

  test('is not blocked by a newer snapshot that an operator chose to skip', () => {
    const wanted = { ...noRequest, choice: { ...choice, isOrdered: true } } as const;
    const plan = planOf(stepOf(identity('a'), [peer('b'), peer('c')], wanted));
    const peers = [b, c].map((one) =>
      voting({ ...one, storeIsInDoubt: true }, 'acknowledged', plan),
    );
    expect(stepOf(bound(identity('a'), 'acknowledged', plan), peers).kind).toBe('commit');
  });
});

describe('a cluster that is rolled back', () => {
  const plan = planOf(
    stepOf(settled('a'), [runningPeer('b'), runningPeer('c')], rollbackRequested),
  );
  const others = ['b', 'c'].map((name) => voting(runningPeer(name), 'acknowledged', plan));

  test('includes its nodes in the plan although they have data', () => {
    expect(plan).toMatchObject({
      coordinator: 'id-a',
      members: [{ name: 'a' }, { name: 'b' }, { name: 'c' }],
      snapshot: replacing,
    });
    expect(stepOf(bound(settled('a'), 'acknowledged', plan), others, rollbackRequested).kind).toBe(
      'commit',
    );
  });

  test('excludes former members and nodes of another lineage', () => {
    for (const unrelatedPeer of [
      runningPeer('b', { status: 'surveying' }),
      runningPeer('b', { lineage: 'l2' }),
    ]) {
      expect(stepOf(settled('a'), [unrelatedPeer, runningPeer('c')], rollbackRequested).kind).toBe(
        'wait',
      );
    }
  });

  test('is left unchanged once the request is withdrawn', () => {
    expect(stepOf(bound(settled('a'), 'acknowledged', plan), others).kind).toBe('release');
    const coordinatorPeer = voting(runningPeer('a'), 'acknowledged', plan);
    const free = { ...coordinatorPeer, plan: null, status: 'running' } as const;
    expect(stepOf(bound(settled('b'), 'acknowledged', plan), [free]).kind).toBe('release');
  });

  test('a participant stays bound while its coordinator is unreachable', () => {
    const failedCoordinator = {
      ...voting(runningPeer('a'), 'acknowledged', plan),
      liveness: 'failed',
    } as const;
    expect(stepOf(bound(settled('b'), 'acknowledged', plan), [failedCoordinator]).kind).toBe(
      'wait',
    );
  });

  test.each<[string, Peer]>([
    ['the coordinator committed', voting(runningPeer('a'), 'committed', plan)],
    ['another participant launched', voting(runningPeer('c'), 'launched', plan)],
    ['the new lineage exists', peer('a', { data: 'readable', lineage: plan.id })],
  ])('a participant launches when %s', (_, seen) => {
    expect(stepOf(bound(settled('b'), 'acknowledged', plan), [seen]).kind).toBe('launch');
  });

  test.each<[string, Peer]>([
    ['the plan was committed', voting(runningPeer('x'), 'committed', plan)],
    ['the new lineage exists', peer('x', { data: 'readable', lineage: plan.id })],
  ])('S2: a participant ignores an unrelated node that says that %s', (_, unrelatedPeer) => {
    const known = [
      ...['a', 'c'].map((name) => voting(runningPeer(name), 'acknowledged', plan)),
      unrelatedPeer,
    ];
    expect(stepOf(bound(settled('b'), 'acknowledged', plan), known).kind).toBe('wait');
  });
});

describe('a cluster that is rebuilt', () => {
  test('has one member, regardless of other nodes', () => {
    const plan = planOf(
      stepOf(settled('c'), [runningPeer('a', { status: 'starting' })], rebuildRequested),
    );
    expect(plan).toMatchObject({ coordinator: 'id-c', members: [{ name: 'c' }] });
    const alone = bound(settled('c'), 'acknowledged', plan);
    expect(stepOf(alone, [runningPeer('a', { status: 'starting' })], rebuildRequested).kind).toBe(
      'commit',
    );
    expect(stepOf(alone, []).kind).toBe('release');
  });
});

test('an interrupted manual restore of one node out of several resumes', () => {
  const [member] = proposed.members;
  if (member === undefined) throw new Error('the plan has members');
  const plan = { ...proposed, members: [member], snapshot: { ...choice, isByHand: true } } as const;
  expect(stepOf(bound(identity('a'), 'committed', plan), []).kind).toBe('launch');
});

interface Node {
  identity: Identity;
  choice: PinnedSnapshot | null;
  hasFetched: boolean;
  staged: string | null;
  proposals: number;
}

const blank = { choice: null, hasFetched: false, staged: null, proposals: 0 };

/**
 * Nodes that have lost their disks or were asked to roll back. Their gossip can be delayed or lost
 * in a partition, but is never reordered. A node acknowledges only a plan that it has staged, and
 * the coordinator commits only a plan that it has staged.
 */
class Pool {
  readonly #random: SeededRandom;
  readonly #nodes = new Map<string, Node>();
  readonly #seen = new Map<string, Map<string, Peer>>();
  readonly #request: RestoreProgress['order'];
  /** Maps each node to the plan that it restored. */
  readonly launched = new Map<string, string>();
  readonly plans = new Map<string, BootstrapPlan>();
  /** Maps each plan to the nodes that have staged it and are bound by it. */
  readonly ready = new Map<string, Set<string>>();
  #partitioned = new Set<string>();
  /** The latest rollback request, as recorded in the cluster itself. */
  #storedRequest: string | null = null;

  /** `order` is given to c. Without it, another node would coordinate. */
  constructor(size: number, random: SeededRandom, order: RestoreProgress['order']) {
    this.#random = random;
    this.#request = order;
    const isRollback = order?.kind === 'goBack';
    for (const name of ['a', 'b', 'c', 'd', 'e'].slice(0, size)) {
      const own = isRollback ? settled(name) : identity(name);
      this.#nodes.set(name, { identity: own, ...blank });
      this.#seen.set(name, new Map());
    }
  }

  get #names(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  step(): void {
    const chance = this.#random.next();
    const name = this.#pick();
    if (chance < 0.6) this.#deliver(name, this.#pick());
    else if (chance < 0.97) this.#act(name);
    else if (chance < 0.985) this.#restart(name);
    else this.#partitioned = new Set(this.#names.filter(() => this.#random.next() < 0.3));
  }

  heal(): void {
    this.#partitioned = new Set();
    for (let round = 0; round < 60; round += 1) {
      for (const to of this.#names) {
        for (const from of this.#names) this.#deliver(from, to);
        this.#act(to);
      }
    }
  }

  #pick(): string {
    return this.#names[Math.floor(this.#random.next() * this.#names.length)] ?? 'a';
  }

  #node(name: string): Node {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`there is no ${name}`);
    return node;
  }

  #deliver(from: string, to: string): void {
    if (from === to) return;
    const seen = this.#seen.get(to);
    const known = seen?.get(from);
    if (this.#partitioned.has(from) === this.#partitioned.has(to))
      seen?.set(from, this.#announced(from));
    else if (known) seen?.set(from, { ...known, liveness: 'failed' });
  }

  #announced(name: string): Peer {
    const { identity: own } = this.#node(name);
    const { plan } = own;
    const launched = this.launched.get(name);
    const vote = plan && { id: plan.plan.id, stage: plan.stage };
    const coordinates = plan?.plan.coordinator === `id-${name}`;
    return peer(name, {
      status: launched || (own.memberId !== null && plan === null) ? 'running' : 'restoring',
      data: launched || own.memberId !== null ? 'readable' : 'none',
      lineage: launched ?? own.lineage,
      plan: vote && coordinates ? { ...vote, proposal: proposalOf(plan.plan) } : vote,
    });
  }

  #act(name: string): void {
    if (this.launched.has(name)) return;
    const node = this.#node(name);
    const peers = [...(this.#seen.get(name)?.values() ?? [])];
    const order = name === 'c' ? this.#request : null;
    const { memberId } = node.identity;
    const data =
      memberId === null
        ? ({ kind: 'none' } as const)
        : ({ kind: 'readable', member: null } as const);
    const facts = { identity: node.identity, peers, order, data };
    const decision = decide(
      lifecycleFacts({ ...facts, store: 'snapshot', vouchedPlan: this.#storedRequest }),
    );
    if (decision.kind !== 'act' || decision.path !== 'restore-from-snapshot') return;
    const nonce = `${name}.${node.proposals}`;
    const restore = { choice: node.choice, hasFetched: node.hasFetched, order };
    this.#applyStep(name, planStep({ identity: node.identity, peers, nonce, restore }));
  }

  #applyStep(name: string, step: PlanStep): void {
    const node = this.#node(name);
    const pin = (plan: PinnedPlan | null) => {
      node.identity = { ...node.identity, plan };
    };
    switch (step.kind) {
      case 'choose':
        node.choice = {
          ...choice,
          id: `s-${name}`,
          ...(this.#request?.kind === 'goBack' ? { replaces: 'l1' } : {}),
          ...(this.#request && name === 'c' ? { isOrdered: true } : {}),
        };
        break;
      case 'fetch':
        node.hasFetched = true;
        break;
      case 'acknowledge':
        if (step.plan.coordinator !== node.identity.nodeId) {
          if (this.#stageIfNeeded(node, step.plan)) break;
          this.#markReady(name, step.plan.id);
        } else {
          this.#storedRequest = step.plan.id;
        }
        node.proposals += 1;
        this.plans.set(step.plan.id, step.plan);
        pin({ stage: 'acknowledged', plan: step.plan });
        break;
      case 'commit':
        if (this.#stageIfNeeded(node, step.plan)) break;
        this.#markReady(name, step.plan.id);
        pin({ stage: 'committed', plan: step.plan });
        break;
      case 'launch':
        pin({ stage: 'launched', plan: step.plan });
        this.launched.set(name, step.plan.id);
        break;
      case 'release':
        pin(null);
        break;
      case 'wait':
        break;
    }
  }

  /** Stages the plan. Returns true if the node had not staged it before. */
  #stageIfNeeded(node: Node, { id }: BootstrapPlan): boolean {
    const isDone = node.staged === id;
    node.staged = id;
    return !isDone;
  }

  #markReady(name: string, id: string): void {
    const names = this.ready.get(id) ?? new Set();
    this.ready.set(id, names.add(name));
  }

  /** Restarts e2d. Its persisted plan and staged data survive; a request and a choice do not. */
  #restart(name: string): void {
    this.#seen.get(name)?.clear();
    Object.assign(this.#node(name), { choice: null, hasFetched: false });
  }

  /** Describes a violation of the two-phase commit, or returns null if there is none. */
  violation(): string | null {
    for (const [name, id] of this.launched) {
      const plan = this.plans.get(id);
      const missing = plan?.members.filter((one) => !this.ready.get(id)?.has(one.name));
      if (missing?.length !== 0) return `${name} launched ${id} before all were ready for it`;
      if (this.#node(name).staged !== id) return `${name} launched ${id}, which it had not staged`;
    }
    const plans = new Set(this.launched.values());
    return plans.size > 1 ? `${[...plans].join(' and ')} both came true` : null;
  }
}

describe('S4: at most one snapshot is restored, whatever gossip does', () => {
  const approval = { kind: 'approve', snapshotId: 's-c', lineage: null } as const;

  test.each([
    ['a lost cluster', 3, null],
    ['a lost cluster with a spare node', 4, null],
    ['a lost cluster with two spare nodes', 5, null],
    ['a lost cluster, with a snapshot that an operator named', 3, approval],
    ['a cluster that is rolled back', 3, rollbackRequested.order],
  ] as const)('%s', (_, size, order) => {
    let launchedBeforeHealing = 0;
    for (let seed = 1; seed <= 150; seed += 1) {
      const pool = new Pool(size, new SeededRandom(seed * 1_000 + size), order);
      for (let step = 0; step < 300; step += 1) {
        pool.step();
        const violation = pool.violation();
        if (violation !== null) throw new Error(`seed ${seed}: ${violation}`);
      }
      launchedBeforeHealing += pool.launched.size > 0 ? 1 : 0;
      pool.heal();
      expect(pool.violation(), `seed ${seed}`).toBeNull();
      expect(new Set(pool.launched.values()).size, `seed ${seed}`).toBe(1);
      expect(pool.launched.size, `seed ${seed}`).toBe(3);
      if (order === null) continue;
      const [id = ''] = pool.launched.values();
      expect(pool.plans.get(id)?.snapshot?.id, `seed ${seed}`).toBe('s-c');
    }
    expect(launchedBeforeHealing).toBeGreaterThan(15);
  });
});
