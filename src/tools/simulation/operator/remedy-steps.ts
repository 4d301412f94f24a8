import type { Remedy } from '../../../../machines/remedy.ts';
import { stepBetween } from '../../../../machines/versions/version-conflicts.ts';
import type { E2dError } from '../../../base/errors/e2d-error.ts';
import { RefusalWithRemedies } from '../../../cluster/recovery/refusals.ts';
import { letReturn } from '../request-faults.ts';
import type { World } from '../world.ts';
import {
  changeGossipKey,
  moveDataAside,
  raiseRemovalLimit,
  replaceMachine,
  restartWithSize,
} from './actions.ts';
import { chooseBackup } from './choose-backup.ts';
import { RestoreFailed, runE2d } from './commands.ts';
import { resetNodes } from './reset.ts';
import { type Node, risks, type Step } from './step.ts';
import { certificateSteps, enableTlsStep } from './tls-steps.ts';
import { preferUnverifiedEnd } from './unverified-end.ts';

interface RemedyContext {
  /** The node whose status shows the remedy. */
  readonly node: Node;
  readonly nodes: readonly Node[];
  readonly world: World;
}

/** Turns the remedies in a node's status into steps. */
export async function stepsFor(
  node: Node,
  nodes: readonly Node[],
  world: World,
): Promise<readonly Step[]> {
  return remedySteps(node.report.waitingFor?.remedies ?? [], { node, nodes, world });
}

async function remedySteps(remedies: readonly Remedy[], context: RemedyContext) {
  const steps = remedies.map((remedy) =>
    remedy.kind === 'command' ? commandSteps(remedy, context) : actionSteps(remedy, context),
  );
  return (await Promise.all(steps)).flat();
}

function commandSteps(
  { args, on }: Extract<Remedy, { kind: 'command' }>,
  context: RemedyContext,
): Step[] {
  const targets = nodesNamed(on, context);
  if (args[0] === 'node' && args[1] === 'return') return returnSteps(context);
  // The operator does not resize a cluster to suit a node with the wrong `-n`.
  if (args[0] === 'cluster' && args.includes('--size')) return [];
  if (args[0] !== 'reset') {
    return targets.map((node) => commandStep(args, riskOf(args), { ...context, node }));
  }
  const text = `e2d reset on ${namesOf(targets)}`;
  return [{ text, risk: risks.reset, take: () => resetNodes(context.world, targets) }];
}

function returnSteps({ node: { machine }, world }: RemedyContext): Step[] {
  const [id, name] = [machine.identity?.memberId, machine.name];
  if (!id) return [];
  const take = async () => void letReturn(world, { id, name }, new Date(world.time.nowMs()));
  return [{ text: `e2d node return ${name}`, risk: risks.none, take }];
}

function riskOf([command, argument]: readonly string[]): number {
  if (argument === undefined || ['latest', '--call-off'].includes(argument)) return risks.proposed;
  return command === 'restore' ? risks.suggested : risks.picked;
}

function commandStep(args: readonly string[], risk: number, context: RemedyContext): Step {
  const { machine } = context.node;
  return {
    text: `e2d ${args.join(' ')} on ${machine.name}`,
    risk,
    take: async () => {
      if (risk !== risks.next)
        await preferUnverifiedEnd(context.world, context.node, args.at(-1) ?? '');
      await runE2d(context.world, machine, args);
    },
    instead: (error) => suggestedSteps(error, args, context),
  };
}

/** Reads an error, which may name another node to run the command on, or another source. */
async function suggestedSteps(
  error: E2dError,
  refused: readonly string[],
  context: RemedyContext,
): Promise<readonly Step[]> {
  const [command] = refused;
  if (error instanceof RefusalWithRemedies) return remedySteps(error.remedies, context);
  const [point] = error.restorePoints;
  const args = command === 'recover' ? ['recover', '--source'] : ['restore'];
  const pointSteps = (risk: number) =>
    point === undefined ? [] : [commandStep([...args, point], risk, context)];
  if (!(error instanceof RestoreFailed)) {
    const elsewhere = error.code === 'E2D_SNAPSHOT_NEWER' ? onNewerEtcd(refused, context) : [];
    return [...elsewhere, ...pointSteps(risks.suggested)];
  }
  const inStatus = await stepsFor(
    { ...context.node, report: error.report },
    context.nodes,
    context.world,
  );
  // All nodes read the same backup, so a failed restore is not worth repeating on the others first.
  if (command === 'restore') return [...pointSteps(risks.next), ...inStatus];
  const sourcesLeft = await remedySteps(error.sourcesLeft, context);
  return [...sourcesLeft.map((step) => ({ ...step, risk: risks.suggested })), ...inStatus];
}

/** Repeats a command on each node that has a newer etcd, as the refusal suggests. */
function onNewerEtcd(args: readonly string[], context: RemedyContext): readonly Step[] {
  const versionOn = ({ report }: Node) => report.etcd.version ?? '';
  return context.nodes
    .filter((node) => stepBetween(versionOn(context.node), versionOn(node)) > 0)
    .map((node) => commandStep(args, riskOf(args), { ...context, node }));
}

/** Returns no step for an action that is impossible, such as bringing back a destroyed disk. */
async function actionSteps(
  { action, flags, on }: Extract<Remedy, { kind: 'action' }>,
  context: RemedyContext,
): Promise<readonly Step[]> {
  const { node, world } = context;
  switch (action) {
    case 'start-members':
      return startSteps(world);
    case 'change-flags':
      return flagSteps(flags ?? [], context);
    case 'enable-tls':
      return nodesNamed(on, context).map((one) => enableTlsStep(world, one));
    case 'replace-certificates':
      return certificateSteps(world, nodesNamed(on, context));
    case 'move-data-aside':
      return [moveStep(nodesNamed(on, context), world)];
    case 'choose-cluster':
      return [moveStep(nodesOfOtherClusters(context.nodes), world)];
    case 'choose-backup': {
      const point = await chooseBackup(world, node);
      return point === null ? [] : [commandStep(['restore', point], risks.picked, context)];
    }
    case 'replace-backup-store': {
      const take = () => resetNodes(world, context.nodes, () => world.store?.replaceWithEmpty());
      return [
        { text: 'reset all nodes, with a new backup store', risk: risks.abandonBackup, take },
      ];
    }
    default:
      return [];
  }
}

/** The operator knows which sizes the cluster has had, and which machines belong to it. */
function flagSteps([flag, value]: readonly string[], context: RemedyContext): readonly Step[] {
  const { node, world } = context;
  const { machine, report } = node;
  if (flag === '--max-removals-per-hour') {
    const take = async () => raiseRemovalLimit(machine, Number(value));
    return [{ text: `restart ${machine.name} with ${flag} ${value}`, risk: risks.none, take }];
  }
  const unrelatedHosts = report.peers
    .map(({ peerUrl }) => new URL(peerUrl).hostname)
    .filter((host) => world.machines.every(({ address }) => address !== host));
  if (unrelatedHosts.length === 0) return flag === '-n' ? sizeSteps(Number(value), context) : [];
  const take = async () => changeGossipKey(world, unrelatedHosts);
  return [{ text: 'restart all nodes with a new gossip key', risk: risks.none, take }];
}

/** Restarts the nodes that ask for this size together, if the cluster was ever resized to it. */
function sizeSteps(wanted: number, { nodes, world }: RemedyContext): readonly Step[] {
  const size = ([3, 5] as const).find((one) => one === wanted && world.requestedSizes.has(one));
  if (size === undefined) return [];
  const asksForSize = (remedy: Remedy) =>
    remedy.kind === 'action' && remedy.flags?.join(' ') === `-n ${size}`;
  const targets = nodes.filter(({ report }) => report.waitingFor?.remedies?.some(asksForSize));
  const take = () => restartWithSize(world, targets, size);
  return [{ text: `restart ${namesOf(targets)} with -n ${size}`, risk: risks.none, take }];
}

/** Starts e2d where it is stopped. A lost machine is replaced only if no command helps. */
function startSteps(world: World): readonly Step[] {
  return world.machines.flatMap((machine): Step[] => {
    const { name, isGone, isE2dGone } = machine;
    if (isGone) {
      const take = async () => replaceMachine(world, machine);
      return [{ text: `replace ${name} with a new machine`, risk: risks.replaceMachine, take }];
    }
    const take = async () => machine.repairService();
    return isE2dGone ? [{ text: `start e2d on ${name}`, risk: risks.none, take }] : [];
  });
}

function moveStep(nodes: readonly Node[], world: World): Step {
  const text = `move the data aside on ${namesOf(nodes)}`;
  return { text, risk: risks.proposed, take: () => moveDataAside(world, nodes) };
}

/** Keeps the cluster that was rebuilt last, which has the highest revision. Returns the others. */
function nodesOfOtherClusters(nodes: readonly Node[]): readonly Node[] {
  const revisionOf = ({ report }: Node) =>
    Math.max(0, ...report.members.map(({ revision }) => revision ?? 0));
  const [kept] = nodes.toSorted((a, b) => revisionOf(b) - revisionOf(a));
  return nodes.filter(
    ({ report }) => report.etcd.data !== 'none' && report.cluster.id !== kept?.report.cluster.id,
  );
}

function nodesNamed(
  names: readonly string[] | undefined,
  { node, nodes }: RemedyContext,
): readonly Node[] {
  if (names === undefined) return [node];
  return nodes.filter(({ report }) => names.includes(report.node.name));
}

function namesOf(nodes: readonly Node[]): string {
  return nodes.map(({ machine }) => machine.name).join(', ');
}
