import { beforeAll, describe, expect, test } from 'vitest';
import { MembershipChecker } from '../../../../../src/tools/simulation/checkers/member-changes.ts';
import type { ConfigChangeEvent } from '../../../../../src/tools/simulation/etcd/events.ts';
import { inject } from '../../../../../src/tools/simulation/faults.ts';
import type { ClusterSettings, World } from '../../../../../src/tools/simulation/world.ts';
import {
  clientOf,
  defaultSettings,
  machineAt,
  memberIdOf,
  resultOf,
  settledWorld,
  stopAllE2d,
  type WorldRun,
} from './run-world.ts';

/** A world with a checker that runs as often as it does in a simulation. */
async function checkedWorld(draft: Partial<ClusterSettings> = {}) {
  const checker: MembershipChecker = new MembershipChecker(
    { ...defaultSettings, ...draft },
    () => run.world,
  );
  const run = await settledWorld([checker], draft);
  const runChecker = () => {
    checker.check(run.world);
    run.world.time.setTimeout(runChecker, 250);
  };
  runChecker();
  await run.pass(500);
  return { ...run, checker };
}

function violationsOf({ violations }: MembershipChecker): readonly string[] {
  return violations.map(({ rule, sentence }) => `${rule} ${sentence.replace(/^member \w+: /, '')}`);
}

describe('changes made to the etcd model', () => {
  test.each([
    [true, []],
    [false, expect.arrayContaining(['S11 it was removed while healthy'])],
  ])('a healthy member may leave only if an operator asked (%s)', async (wasAsked, expected) => {
    const run = await checkedWorld();
    const fault = { atMs: 0, forMs: 0, machines: [1], strength: 0 };
    inject(run.world, { kind: 'member-leaves', ...fault });
    // The request is still in the cluster record, as if e2d had written it there.
    if (!wasAsked) run.world.askedToLeave.clear();
    await run.pass(20_000);
    expect(run.changes.map(({ kind }) => kind)).toContain('remove');
    expect(violationsOf(run.checker)).toEqual(expected);
  });

  test('the log position that e2d remembers does not excuse a removal', async () => {
    const run = await checkedWorld();
    stopAllE2d(run.world);
    const machine = machineAt(run.world, 2);
    const memberId = memberIdOf(machine);
    machine.reach = { memberId, clusterId: run.world.clusterIds[0] ?? '', index: 1_000_000 };
    machine.killEtcd();
    await run.pass(2_000);
    await resultOf(run, clientOf(run.world, machineAt(run.world, 0)).remove(memberId));
    expect(violationsOf(run.checker)).toEqual([
      expect.stringMatching(/^S11 it still has its data /),
    ]);
  });

  test('accepts a cluster that forms and replaces a lost disk', async () => {
    const run = await checkedWorld();
    expect(violationsOf(run.checker)).toEqual([]);
    const lost = machineAt(run.world, 1);
    const start = lost.powerOff();
    lost.disk.wipe();
    start();
    await run.pass(20_000);
    expect(run.changes.map(({ kind }) => kind)).toEqual(
      expect.arrayContaining(['remove', 'addLearner', 'promote']),
    );
    expect(violationsOf(run.checker)).toEqual([]);
  });

  test('accepts removing two of five members that were down for the whole timeout', async () => {
    const run = await checkedWorld({ size: 5 });
    for (const index of [3, 4]) machineAt(run.world, index).powerOff();
    await run.pass(20_000);
    expect(run.changes.map(({ kind }) => kind)).toContain('remove');
    expect(violationsOf(run.checker)).toEqual([]);
  });

  test('reports a voter that is added directly under S13', async () => {
    const run = await checkedWorld();
    const client = clientOf(run.world, machineAt(run.world, 0));
    await resultOf(run, client.addMember(['http://10.0.8.1:2380']));
    expect(violationsOf(run.checker)).toEqual([
      'S13 it was added as a voter without being a learner first',
    ]);
  });

  test('reports the removal of a healthy voter under S11, with each reason', async () => {
    const run = await checkedWorld();
    stopAllE2d(run.world);
    const [asked, gone] = [machineAt(run.world, 0), machineAt(run.world, 1)];
    await resultOf(run, clientOf(run.world, asked).remove(memberIdOf(gone)));
    expect(violationsOf(run.checker)).toEqual([
      'S11 the quorum margin drops from 1 to 0',
      'S11 it was removed while healthy',
      'S11 it still has its data and was unreachable for only 0 ms',
    ]);
  });

  test('reports removing a member that was down for less than the timeout under S11', async () => {
    const run = await checkedWorld({ healthCheckTimeoutMs: 20_000 });
    stopAllE2d(run.world);
    const [asked, gone] = [machineAt(run.world, 0), machineAt(run.world, 1)];
    gone.killEtcd();
    await run.pass(5_000);
    await resultOf(run, clientOf(run.world, asked).remove(memberIdOf(gone)));
    expect(violationsOf(run.checker)).toEqual([
      expect.stringMatching(
        /^S11 it still has its data and was unreachable for only [45]\d\d\d ms$/,
      ),
    ]);
  });

  test('an earlier pause of etcd does not make its running time count as downtime', async () => {
    const run = await checkedWorld({ healthCheckTimeoutMs: 5_000 });
    stopAllE2d(run.world);
    const [asked, gone] = [machineAt(run.world, 0), machineAt(run.world, 1)];
    gone.pauseEtcd()();
    await run.pass(20_000);
    await resultOf(run, clientOf(run.world, asked).remove(memberIdOf(gone)));
    expect(violationsOf(run.checker)).toContain(
      'S11 it still has its data and was unreachable for only 0 ms',
    );
  });

  test('reports a removal beyond the hourly cap under S14', async () => {
    const run = await checkedWorld({ size: 5, maxRemovalsPerHour: 1 });
    stopAllE2d(run.world);
    const client = clientOf(run.world, machineAt(run.world, 0));
    for (const index of [3, 4]) {
      machineAt(run.world, index).killEtcd();
      await run.pass(10_000);
      await resultOf(run, client.remove(memberIdOf(machineAt(run.world, index))));
    }
    expect(violationsOf(run.checker)).toEqual([
      'S14 1 members were already removed within the hour, and the limit is 1',
    ]);
  });
});

describe('changes that the model itself would refuse', () => {
  let run: WorldRun;
  let world: World;
  beforeAll(async () => {
    run = await settledWorld();
    world = run.world;
  });

  /** By default, the removal of the second of three members, whose disk is lost. */
  function event(changes: Partial<ConfigChangeEvent> = {}): ConfigChangeEvent {
    const voters = world.machines.map(memberIdOf);
    const [one = '', two = '', three = ''] = voters;
    const { clusterId } = { clusterId: machineAt(world, 0).disk.data?.clusterId ?? '' };
    const member = world.etcd
      .clusters()
      .get(clusterId)
      ?.members.find(({ id }) => id === two);
    if (member === undefined) throw new Error('there is no such member');
    return {
      clusterId,
      atMs: world.time.nowMs(),
      kind: 'remove',
      memberId: 'f00d',
      member: { ...member, id: 'f00d', peerUrls: ['http://10.0.8.1:2380'] },
      leaderId: one,
      term: 2,
      index: 9,
      votersBefore: [one, 'f00d', three],
      learnersBefore: [],
      healthyBefore: [one, three],
      lagEntries: null,
      ...changes,
    };
  }

  function violationsFor(...events: readonly ConfigChangeEvent[]): readonly string[] {
    const checker = new MembershipChecker(
      { ...defaultSettings, maxRemovalsPerHour: 1 },
      () => world,
    );
    for (const one of events) checker.configChanged(one);
    return violationsOf(checker);
  }

  test('accepts the removal of a member whose disk is lost', () => {
    expect(violationsFor(event())).toEqual([]);
  });

  test('reports a second learner under S13, but not the first', () => {
    expect(violationsFor(event({ kind: 'addLearner' }))).toEqual([]);
    expect(violationsFor(event({ kind: 'addLearner', learnersBefore: ['1'] }))).toEqual([
      'S13 it was added as a second learner',
    ]);
  });

  test('reports the removal of a voter while there is a learner under S14', () => {
    expect(violationsFor(event({ learnersBefore: ['1'] }))).toEqual([
      'S14 it was removed while a learner was joining',
    ]);
  });

  test('reports the removal of a learner with data before its timeout under S13', () => {
    const { votersBefore, atMs } = event();
    const [, memberId = ''] = world.machines.map(memberIdOf);
    const added = event({ kind: 'addLearner', memberId, atMs: atMs - 2_000 });
    const learner = { votersBefore: votersBefore.filter((id) => id !== 'f00d'), memberId };
    const removed = event(learner);
    expect(violationsFor(added, removed)).toEqual(['S13 the learner had only 2000 ms to catch up']);
    expect(
      violationsFor({ ...added, atMs: atMs - defaultSettings.learnerTimeoutMs }, removed),
    ).toEqual([]);
    expect(
      violationsFor({ ...added, memberId: 'f00d' }, event({ ...learner, memberId: 'f00d' })),
    ).toEqual([]);
  });

  test('reports a promotion above the lag limit under S13, but not an unknown lag', () => {
    expect(violationsFor(event({ kind: 'promote', lagEntries: 1_001 }))).toEqual([
      'S13 the learner was promoted while 1001 entries behind',
    ]);
    expect(violationsFor(event({ kind: 'promote', lagEntries: 1_000 }))).toEqual([]);
    expect(violationsFor(event({ kind: 'promote', lagEntries: null }))).toEqual([]);
  });

  test('reports a change without quorum under S11', () => {
    const { leaderId } = event();
    expect(violationsFor(event({ healthyBefore: [leaderId] }))).toEqual([
      'S11 the cluster had no quorum before the removal',
      'S11 the quorum margin drops from -1 to -1',
    ]);
  });

  test('reports a removal that loses quorum under S11', () => {
    const { leaderId } = event();
    const two = { votersBefore: [leaderId, 'f00d'], healthyBefore: [leaderId, 'f00d'] };
    expect(violationsFor(event(two))).toEqual(['S11 it was removed while healthy']);
    const own = event({ ...two, memberId: leaderId, healthyBefore: [leaderId] });
    expect(violationsFor(own)).toContain('S11 the quorum margin drops from -1 to -1');
  });

  test('counts removals for one hour, and does not count those of learners', () => {
    const { atMs, votersBefore } = event();
    const later = event({ atMs: atMs + 3_600_001 });
    const learner = event({ votersBefore: votersBefore.filter((id) => id !== 'f00d') });
    expect(violationsFor(event(), later)).toEqual([]);
    expect(violationsFor(learner, learner, event())).toEqual([]);
    const memberId = 'beef';
    const voters = [...votersBefore.filter((id) => id !== 'f00d'), memberId];
    const soon = event({ atMs: atMs + 3_599_999, memberId, votersBefore: voters });
    const elsewhere = { ...soon.member, peerUrls: ['http://10.0.0.99:2380'] };
    expect(violationsFor(event(), { ...soon, member: elsewhere })).toEqual([
      'S14 1 members were already removed within the hour, and the limit is 1',
    ]);
    // The same disk is lost twice.
    expect(violationsFor(event(), soon)).toEqual([]);
    expect([...world.knownRisks]).toEqual(['repeated-disk-loss']);
  });

  test('accepts a removal without quorum only just after another voter has failed', () => {
    const checker = new MembershipChecker(defaultSettings, () => world);
    const resume = machineAt(world, 2).pauseEtcd();
    checker.check(world);
    resume();
    const { leaderId, atMs } = event();
    checker.configChanged(event({ healthyBefore: [leaderId], atMs: atMs + 500 }));
    expect(violationsOf(checker)).toEqual([]);
    expect(world.knownRisks).toContain('voter-failed-during-removal');
    checker.configChanged(event({ healthyBefore: [leaderId], atMs: atMs + 3_000 }));
    expect(checker.violations).toMatchObject([{ rule: 'S11' }, { rule: 'S11' }]);
  });
});
