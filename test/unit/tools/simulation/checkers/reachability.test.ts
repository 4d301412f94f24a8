import { beforeEach, describe, expect, test } from 'vitest';
import { ReachabilityTracker } from '../../../../../src/tools/simulation/checkers/reachability.ts';
import type { World } from '../../../../../src/tools/simulation/world.ts';
import { machineAt, settledWorld, stopAllE2d, type WorldRun } from './run-world.ts';

describe('presence', () => {
  const presence = { value: new ReachabilityTracker() };
  let run: WorldRun;
  let world: World;

  beforeEach(async () => {
    run = await settledWorld();
    world = run.world;
    stopAllE2d(world);
    presence.value = new ReachabilityTracker();
    await advanceAndTrack(1_000);
  });

  async function advanceAndTrack(ms: number) {
    for (let passed = 0; passed < ms; passed += 250) {
      presence.value.check(world);
      await run.pass(250);
    }
    presence.value.check(world);
  }

  const absentMs = (observer: string, observed: string, graceMs = 0) =>
    presence.value.awayMs(observer, observed, world.time.nowMs(), graceMs);

  test('a running, reachable member is not absent', () => {
    expect(absentMs('n1', 'n2')).toBe(0);
    expect(absentMs('n2', 'n1')).toBe(0);
  });

  test('a killed member is absent for all others from then on', async () => {
    machineAt(world, 1).killEtcd();
    await advanceAndTrack(3_000);
    expect([absentMs('n1', 'n2'), absentMs('n3', 'n2'), absentMs('n2', 'n1')]).toEqual([
      3_000, 3_000, 0,
    ]);
  });

  test('a one-way cut makes its two ends absent for each other only', async () => {
    const [one, two] = [machineAt(world, 0).address, machineAt(world, 1).address];
    const heal = world.links.cut([one], [two]);
    await advanceAndTrack(2_000);
    expect([absentMs('n1', 'n2'), absentMs('n2', 'n1'), absentMs('n3', 'n2')]).toEqual([
      2_000, 2_000, 0,
    ]);
    heal();
    await advanceAndTrack(250);
    expect(absentMs('n1', 'n2')).toBe(0);
  });

  test('an absence that has just ended still counts during the grace period', async () => {
    const resume = machineAt(world, 1).pauseEtcd();
    await advanceAndTrack(2_000);
    resume();
    await advanceAndTrack(1_000);
    expect(absentMs('n1', 'n2', 2_500)).toBe(3_000);
    await advanceAndTrack(2_000);
    expect(absentMs('n1', 'n2', 2_500)).toBe(0);
  });

  test('a new absence starts from zero, unless the member was back only briefly', async () => {
    const pauseFor = async (ms: number) => {
      const resume = machineAt(world, 1).pauseEtcd();
      await advanceAndTrack(ms);
      return resume;
    };
    (await pauseFor(5_000))();
    await advanceAndTrack(1_000);
    const resume = await pauseFor(1_000);
    expect(absentMs('n1', 'n2')).toBe(7_000);
    resume();
    await advanceAndTrack(6_000);
    await pauseFor(1_000);
    expect(absentMs('n1', 'n2')).toBe(1_000);
  });

  test('an etcd that was restarted while the old one was paused is present', async () => {
    const machine = machineAt(world, 1);
    machine.pauseEtcd();
    machine.killEtcd();
    const { peerAdvertise: peerUrl, clientAdvertise: clientUrl } = machine.config.urls;
    const { disk, address: host, name } = machine;
    const launch = { clusterState: 'existing', initialCluster: '', clusterToken: '' } as const;
    machine.etcd = world.etcd.start({ disk, host, name, peerUrl, clientUrl, launch });
    await advanceAndTrack(3_000);
    expect(absentMs('n1', 'n2')).toBe(0);
  });
});
