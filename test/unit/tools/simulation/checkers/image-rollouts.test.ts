import { expect, test, vi } from 'vitest';
import type { DriverEntry } from '../../../../../src/cluster/shared/effects.ts';
import { ImageRolloutChecker } from '../../../../../src/tools/simulation/checkers/image-rollouts.ts';
import { healAtMs } from '../../../../../src/tools/simulation/draw.ts';
import { imageVersions } from '../../../../../src/tools/simulation/images/etcd-image.ts';
import { machineAt, settledWorld } from './run-world.ts';

const { first, patch, minor } = imageVersions;

/** The checker sees only the steps that a test gives it. */
async function rolloutWorld(size: number) {
  const options = { 'etcd-follow-installed': true };
  const { world, pass } = await settledWorld([], { size, options });
  const checker = new ImageRolloutChecker(() => world);
  const step = (entry: object) => {
    const { e2dProcess } = machineAt(world, 0);
    if (!e2dProcess) throw new Error('e2d is not running');
    checker.stepped(e2dProcess, entry as DriverEntry);
  };
  return {
    world,
    checker,
    pass,
    install(index: number, version: string) {
      machineAt(world, index).image?.replace(version);
      checker.check(world);
    },
    request(version: string) {
      const effects = [{ kind: 'start', src: 'requestInstalled', input: { version } }];
      step({ event: { type: 'installed.read' }, effects });
    },
    accept(version: string) {
      const output = { version, refusal: null };
      step({ event: { type: 'xstate.done.actor.requestInstalled', output }, effects: [] });
    },
    found: () => checker.violations.map(({ rule, sentence }) => `${rule}: ${sentence}`),
  };
}

test('S23: a request needs the version on every member, or a report that may be stale', async () => {
  const { world, checker, pass, install, request, found } = await rolloutWorld(3);
  const lacksIt = `S23: etcd ${minor} was requested, but n3 does not have it`;
  install(0, minor);
  install(1, minor);
  request(minor);
  expect(found()).toEqual([lacksIt]);

  install(2, minor);
  install(2, first);
  request(minor);
  expect(found()).toEqual([lacksIt]);

  await pass(21_000);
  checker.check(world);
  request(minor);
  expect(found()).toEqual([lacksIt, lacksIt]);
});

test('each rollout allows one request, whose result may arrive twice', async () => {
  const { install, request, accept, found } = await rolloutWorld(1);
  install(0, minor);
  request(minor);
  accept(minor);
  accept(minor);
  expect(found()).toEqual([]);
  request(minor);
  accept(minor);
  expect(found()).toEqual([`liveness: etcd ${minor} was requested without another rollout`]);
});

test('the first launch of a replaced member is no change of version, but later ones are', async () => {
  const { world, checker, found } = await rolloutWorld(1);
  const { image, disk } = machineAt(world, 0);
  const isEmpty = vi.spyOn(disk, 'isEmpty', 'get');
  const launch = (version: string, isReplaced = false) => {
    isEmpty.mockReturnValue(isReplaced);
    image?.launch({ settings: { version }, isVersionChange: true } as never);
    checker.check(world);
  };
  checker.check(world);
  vi.spyOn(world.time, 'nowMs').mockReturnValue(healAtMs + 1);
  launch(patch);
  launch(first, true);
  launch(minor);
  expect(found()).toEqual([]);
  launch(patch);
  expect(found()).toEqual(['liveness: etcd on n1 keeps changing its version']);
});
