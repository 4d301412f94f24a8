import type { Member } from '../../../../machines/facts.ts';
import { isListedAt } from '../../../../machines/quorum.ts';
import { progressOf, type TlsProgress } from '../../../../machines/tls-migration/progress.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import { isHealthyAndReported } from '../health.ts';
import type { Inject } from '../injection.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import type { TlsStep } from './tls-step.ts';

const operatorAddress = '10.0.9.4';
const pollIntervalMs = 2_000;
/** How long a manual restart takes. */
const restartMs = 500;
const callOptions = { timeoutMs: 2_000 };

const nextStep: Readonly<Record<TlsProgress, TlsStep | null>> = {
  plain: 'prepare',
  prepared: 'switch',
  switched: 'done',
  done: null,
};
const progressOrder = Object.keys(nextStep) as readonly TlsProgress[];

function stepBefore(step: TlsStep): TlsStep {
  const steps: readonly TlsStep[] = ['plain', 'prepare', 'switch', 'done'];
  return steps[steps.indexOf(step) - 1] ?? step;
}

/**
 * An operator migrates the cluster from plain HTTP to TLS (docs/security/tls-migration.md). The
 * node that is furthest behind goes next, and only while every member is healthy.
 */
export const tlsMigration: Inject = (world) => {
  if (world.machines.some(({ tlsStep }) => tlsStep !== 'plain')) return null;
  const poll = async () => {
    // e2d reports when a step was taken too early, and the operator then reverts it.
    for (const machine of world.machines) {
      if (machine.isStepRefused) restart(machine, stepBefore(machine.tlsStep));
    }
    const { clientAdvertise } = world.random.pick(world.machines).config.urls;
    const endpoint = world.etcd.endpoint(operatorAddress, clientAdvertise);
    const isDone = await advanceMigration(world, endpoint).catch(() => false);
    endpoint.close();
    const pollLater = () => world.time.setTimeout(() => void poll(), pollIntervalMs);
    if (isDone) world.afterRollback(pollLater);
    else pollLater();
  };
  void poll();
  return () => undefined;
};

/** Takes the next step if that is allowed now. Returns true when no step is left. */
async function advanceMigration(world: World, endpoint: EtcdEndpoint): Promise<boolean> {
  const { clusterId, members } = await endpoint.memberList(callOptions);
  if (world.strangers.has(clusterId) || !isHealthyAndReported(world)) return false;
  const progress = new Map(members.map((member) => [member, progressOf(member).standing]));
  const slowestProgress =
    progressOrder.find((stage) => [...progress.values()].includes(stage)) ?? 'done';
  const step = nextStep[slowestProgress];
  const machineOfMember = (member: Member) =>
    world.machines.find(({ config }) => isListedAt(member, config.urls.peerAdvertise));
  const slowestMachines = members
    .filter((member) => progress.get(member) === slowestProgress)
    .map(machineOfMember);
  const machines = new Set(members.map(machineOfMember));
  // Nodes that may join later must use the same protocol as the members.
  const nonMembers = world.machines.filter((machine) => !machines.has(machine));
  const memberStep = slowestMachines[0]?.tlsStep ?? 'plain';
  const laggingNonMember = nonMembers.find(({ tlsStep }) => tlsStep !== memberStep);
  const [next] = slowestMachines;
  if (laggingNonMember !== undefined) restart(laggingNonMember, memberStep);
  // A node that has taken the step may still wait for the membership lock to update its URLs.
  else if (step !== null && next !== undefined && next.tlsStep !== step) restart(next, step);
  return step === null && laggingNonMember === undefined;
}

/** Kills e2d and its etcd, which is harsher than a planned stop, and starts them with new options. */
function restart(machine: SimulatedMachine, step: TlsStep): void {
  const start = machine.powerOff();
  machine.tlsStep = step;
  machine.world.time.setTimeout(start, restartMs);
}
