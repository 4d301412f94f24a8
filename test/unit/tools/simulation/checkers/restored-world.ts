import type { BootstrapPlan, Identity } from '../../../../../machines/facts.ts';
import { Client } from '../../../../../src/tools/simulation/client.ts';
import type { WorldEvent } from '../../../../../src/tools/simulation/events.ts';
import { loseAllDisks, settledWorld, type WorldRun, withStore } from './run-world.ts';

type Checkers = Parameters<typeof settledWorld>[0];

/** Returns a world that has taken snapshots, and its events. */
export async function backedUpWorld(
  checkers: NonNullable<Checkers> = [],
  settings: Parameters<typeof settledWorld>[1] = {},
): Promise<{ readonly run: WorldRun; readonly events: WorldEvent[] }> {
  const events: WorldEvent[] = [];
  const listener = { happened: (event: WorldEvent) => void events.push(event) };
  const run = await settledWorld([...checkers, listener], { ...withStore, ...settings });
  // A snapshot is taken only if something was written since the last one.
  new Client(run.world, run.world.random.fork());
  await run.pass(15_000);
  return { run, events };
}

/** Returns a world that lost all its disks and was restored from its backup store. */
export async function restoredWorld(checkers: NonNullable<Checkers> = []) {
  const { run, events } = await backedUpWorld(checkers);
  await loseAllDisks(run);
  await run.pass(40_000);
  const installed = events.flatMap((event) => (event.kind === 'installed' ? [event] : []));
  return { run, events, installed };
}

export function planOf(
  run: WorldRun,
  snapshot: NonNullable<BootstrapPlan['snapshot']>,
): BootstrapPlan {
  const members = run.world.machines.map(({ name, config }) => ({
    nodeId: name,
    name,
    peerUrl: config.urls.peerAdvertise,
  }));
  return { id: 'nonce.0-plan', coordinator: 'n1', members, snapshot };
}

export function boundBy(identity: Identity | null, plan: BootstrapPlan): Identity {
  if (identity === null) throw new Error('the node has no identity');
  return { ...identity, plan: { stage: 'launched', plan } };
}
