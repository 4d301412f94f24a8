import { quorumOf } from '../../../machines/quorum.ts';
import { statePath } from '../../../machines/state-path.ts';
import { statusReport } from '../../node/reports/status.ts';
import { lastIndex } from '../etcd/disk.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import type { Checker, Violation } from './checker.ts';

/**
 * The longest time that a chart may go without a step. No state waits for more than a minute by
 * itself: then it looks at the cap on removals again.
 */
const longestSilenceMs = 70_000;

/**
 * Checks that, once all faults are healed, the cluster becomes healthy, or every node that is not
 * healthy names the rule by which it waits. When no data was lost, there is nothing to wait for.
 */
export class Liveness implements Checker {
  readonly violations: Violation[] = [];
  /** True when the cluster was healthy at the end. */
  isWell = false;
  /** For each node that is not healthy at the end: its name, its state and what it waits for. */
  stands: readonly string[] = [];

  finish(world: World): void {
    const { machines, time } = world;
    this.isWell = isClusterWell(world);
    // Whether it was right to come to two clusters is for `OneLineage` to say.
    if (this.isWell || isContested(machines)) return;
    const unwell = machines.filter(
      (machine) => isExpected(machine) && !isWell(machine) && !isTurnedAway(machine),
    );
    this.stands = unwell.map((machine) => `${machine.name} ${standOf(machine)}`);
    const blame = (sentence: string) =>
      this.violations.push({ rule: 'liveness', sentence, atMs: time.nowMs() });
    const stuck = unwell.filter((machine) => isSilent(machine) || waitOf(machine) === null);
    for (const machine of stuck) blame(`${machine.name} ${standOf(machine)}`);
    if (stuck.length > 0) return;
    const sayings = unwell.map((machine) => `${machine.name} ${standOf(machine)}`).join('; ');
    const isWhole = machines.every(
      ({ disk, dataLost }) => !dataLost && disk.state !== 'unreadable',
    );
    if (isWhole && !isForestalled(world)) {
      blame(`no data was lost, but the cluster is not well: ${sayings}`);
    } else if (unwell.some((machine) => hasAllItNeeds(world, machine))) {
      blame(`a quorum of disks is there, and whose they are does not serve: ${sayings}`);
    }
  }
}

/** S15: tells whether there are two clusters, and all nodes call for a person to choose. */
export function isContested(machines: readonly SimulatedMachine[]): boolean {
  const contested = { active: { running: { succession: 'contested' } } } as const;
  const expected = machines.filter(isExpected);
  const calls = ({ life }: SimulatedMachine) => life?.node.driver.snapshot.matches(contested);
  return expected.length > 0 && expected.every(calls);
}

/**
 * Tells whether a node is expected to become healthy: not when its machine or its e2d is gone for
 * good, nor while only a person can give it certificates of the cluster's present authority.
 */
export function isExpected({ isGone, isE2dGone, certificates, world }: SimulatedMachine): boolean {
  const missedChange = world.authorityPhase === 'done' && certificates.trusted === 'old';
  return !isGone && !isE2dGone && !missedChange;
}

/**
 * Tells whether a new machine sees only a cluster of another size, and asks whether that is meant
 * (S22).
 */
function isTurnedAway({ life, identity }: SimulatedMachine): boolean {
  const decision = life?.node.driver.snapshot.context.decision;
  const isOther = decision?.rule === 'S22' && decision.facts['clusterSize'] !== undefined;
  return !identity?.memberId && isOther;
}

/**
 * Tells whether a node has nothing left to wait for: it has the data of a voter, so does a quorum
 * of its cluster, and no other cluster has followed this one. Older copies of the data may be
 * enough only when every node has the data of a voter and none of them serves, for then nobody has
 * what the copies lack (S2).
 */
function hasAllItNeeds(world: World, machine: SimulatedMachine): boolean {
  const { machines, etcd, clusterIds } = world;
  const { kept } = machine.disk;
  if (kept === null || kept.clusterId !== clusterIds.at(-1)) return false;
  const members = etcd.clusters().get(kept.clusterId)?.members ?? [];
  const voters = members.filter(({ learner }) => !learner);
  if (!voters.some(({ id }) => id === kept.memberId)) return false;
  const expected = machines.filter(isExpected);
  const isOfVoter = ({ disk }: SimulatedMachine) =>
    voters.some(({ id }) => disk.kept?.memberId === id);
  const whole = expected.filter((one) => isOfVoter(one) && hasAllItHad(one));
  if (expected.every(isOfVoter) && !machines.some(isWell)) return true;
  return whole.includes(machine) && whole.length >= quorumOf(voters.length);
}

/**
 * Tells whether a machine has all data that its member ever had, by the log index that the machine
 * remembers. If not, e2d knows that the data is an older copy.
 */
function hasAllItHad({ disk: { kept }, reach }: SimulatedMachine): boolean {
  if (kept === null) return false;
  return reach?.memberId !== kept.memberId || lastIndex(kept) >= reach.index;
}

/**
 * Tells whether no cluster has formed while the store holds snapshots: a person has to decide about
 * those first.
 */
function isForestalled({ clusterIds, store }: World): boolean {
  const [formed] = clusterIds;
  return formed === undefined && store !== null && store.entries.length > 0;
}

export function isClusterWell({ machines, etcd }: World): boolean {
  const expected = machines.filter(isExpected);
  const [first] = expected;
  const clusterId = first?.disk.data?.clusterId;
  const members = clusterId === undefined ? [] : (etcd.clusters().get(clusterId)?.members ?? []);
  return (
    members.length >= expected.length &&
    members.length <= machines.length &&
    members.every(({ learner }) => !learner) &&
    expected.every((machine) => isWell(machine) && machine.disk.data?.clusterId === clusterId)
  );
}

/**
 * Tells whether a node is healthy by its own chart, and awake: a node that hangs still believes
 * what it believed last.
 */
function isWell(machine: SimulatedMachine): boolean {
  const { life, etcd } = machine;
  if (isSilent(machine) || etcd?.isRunning !== true || etcd.isPaused) return false;
  return (
    life?.node.driver.snapshot.matches({
      active: { running: { etcd: { up: 'healthy' }, quorum: 'held', standing: 'voting' } },
    }) ?? false
  );
}

/**
 * Tells whether e2d does not run, or its loop hangs: every state looks at the world now and then,
 * so a longer silence means that the loop stands still.
 */
function isSilent({ life }: SimulatedMachine): boolean {
  const lastMs = life?.entries.at(-1)?.atMs ?? 0;
  return life === null || life.time.nowMs() - lastMs > longestSilenceMs;
}

function waitOf({ life }: SimulatedMachine): string | null {
  if (life === null) return null;
  const { waitingFor } = statusReport(life.node.driver.snapshot, {
    processId: 0,
    stateSinceMs: 0,
    faultAgeMs: 0,
    quorumSinceMs: 0,
    certificates: [],
    search: null,
    room: null,
    warnings: [],
    clock: life.time,
  });
  return waitingFor === null ? null : `waits by ${waitingFor.rule}: ${waitingFor.sentence}`;
}

function standOf(machine: SimulatedMachine): string {
  const { life } = machine;
  if (life === null) return 'does not run';
  const state = statePath(life.node.driver.snapshot.value);
  if (isSilent(machine)) return `stands still in ${state}`;
  return `is in ${state}, and ${waitOf(machine) ?? 'says of no rule that it waits for it'}`;
}
