import type { Member } from '../../../machines/facts.ts';
import { isListedAt } from '../../../machines/quorum.ts';
import { progressOf, type TlsProgress } from '../../../machines/tls-migration/progress.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { isHealthyAndReported } from '../health.ts';
import type { Inject } from '../injection.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import type { World } from '../world.ts';
import type { TlsStep } from './tls-step.ts';

const operator = '10.0.9.4';
const lookEveryMs = 2_000;
/** How long a manual restart takes. */
const restartMs = 500;
const bounds = { timeoutMs: 2_000 };

const nextStep: Readonly<Record<TlsProgress, TlsStep | null>> = {
  plain: 'prepare',
  prepared: 'switch',
  switched: 'done',
  done: null,
};
const order = Object.keys(nextStep) as readonly TlsProgress[];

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
  const look = async () => {
    // e2d reports when a step was taken too early, and the operator then reverts it.
    for (const machine of world.machines) {
      if (machine.isStepRefused) restart(machine, stepBefore(machine.tlsStep));
    }
    const { clientAdvertise } = world.random.pick(world.machines).config.urls;
    const endpoint = world.etcd.endpoint(operator, clientAdvertise);
    const isDone = await moveOn(world, endpoint).catch(() => false);
    endpoint.close();
    if (!isDone) world.time.setTimeout(() => void look(), lookEveryMs);
  };
  void look();
  return () => undefined;
};

/** Takes the next step if that is allowed now. Returns true when no step is left. */
async function moveOn(world: World, endpoint: EtcdEndpoint): Promise<boolean> {
  const { clusterId, members } = await endpoint.memberList(bounds);
  if (world.strangers.has(clusterId) || !isHealthyAndReported(world)) return false;
  const progress = new Map(members.map((member) => [member, progressOf(member).standing]));
  const least = order.find((standing) => [...progress.values()].includes(standing)) ?? 'done';
  const step = nextStep[least];
  const ofMember = (member: Member) =>
    world.machines.find(({ config }) => isListedAt(member, config.urls.peerAdvertise));
  const behind = members.filter((member) => progress.get(member) === least).map(ofMember);
  const machines = new Set(members.map(ofMember));
  // Nodes that may join later must use the same protocol as the members.
  const others = world.machines.filter((machine) => !machines.has(machine));
  const here = behind[0]?.tlsStep ?? 'plain';
  const late = others.find(({ tlsStep }) => tlsStep !== here);
  if (late !== undefined) restart(late, here);
  else if (step !== null && behind[0] !== undefined) restart(behind[0], step);
  return step === null && late === undefined;
}

/** Stops e2d and its etcd, and restarts them with new options. */
function restart(machine: SimulatedMachine, step: TlsStep): void {
  const start = machine.powerOff();
  machine.tlsStep = step;
  machine.world.time.setTimeout(start, restartMs);
}
