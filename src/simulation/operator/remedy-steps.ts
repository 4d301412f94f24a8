import type { Remedy } from '../../../machines/remedy.ts';
import { type E2dError, textWithRemedy } from '../../errors/e2d-error.ts';
import type { World } from '../world.ts';
import { changeGossipKey, moveDataAside, raiseRemovalLimit, replaceMachine } from './actions.ts';
import { listedBackups, pointsIn } from './choose-backup.ts';
import { RestoreFailed, runE2d } from './commands.ts';
import { resetNodes } from './reset.ts';
import { type Node, risks, type Step } from './step.ts';
import { certificateSteps, enableTlsStep } from './tls-steps.ts';

interface Scene {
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
  const scene = { node, nodes, world };
  const steps = (node.report.waitingFor?.remedies ?? []).map((remedy) =>
    remedy.kind === 'command' ? commandSteps(remedy, scene) : actionSteps(remedy, scene),
  );
  return (await Promise.all(steps)).flat();
}

function commandSteps({ args, on }: Extract<Remedy, { kind: 'command' }>, scene: Scene): Step[] {
  const targets = nodesNamed(on, scene);
  if (args[0] !== 'reset') {
    const risk = args.includes('--source') ? risks.picked : risks.proposed;
    return targets.map((node) => commandStep(args, risk, { ...scene, node }));
  }
  const text = `e2d reset on ${namesOf(targets)}`;
  return [{ text, risk: risks.reset, take: () => resetNodes(scene.world, targets) }];
}

function commandStep(args: readonly string[], risk: number, scene: Scene): Step {
  const { machine } = scene.node;
  return {
    text: `e2d ${args.join(' ')} on ${machine.name}`,
    risk,
    take: () => runE2d(scene.world, machine, args),
    instead: (error) => suggestedSteps(error, { args, risk }, scene),
  };
}

/** Reads an error, which may name another node to run the command on, or another source. */
async function suggestedSteps(
  error: E2dError,
  { args, risk }: { readonly args: readonly string[]; readonly risk: number },
  scene: Scene,
): Promise<readonly Step[]> {
  const refusal = textWithRemedy(error);
  const [, name = ''] = /Run "e2d recover" on ([^\s;,.]+)/.exec(refusal) ?? [];
  const elsewhere = nodesNamed([name], scene).map((node) =>
    commandStep(['recover'], risk, { ...scene, node }),
  );
  const atLeast = (least: number) => Math.max(risk, least);
  const ownData = refusal.includes('--source this-node')
    ? [commandStep(['recover', '--source', 'this-node'], atLeast(risks.picked), scene)]
    : [];
  // All nodes read the same backup, so a failed restore is not worth repeating on the others first.
  const isOnlyWay = error instanceof RestoreFailed && args[0] === 'restore';
  const pointRisk = isOnlyWay ? risks.next : atLeast(risks.suggested);
  const points = pointsIn(refusal).map((point) =>
    commandStep(withSource(args[0], point), pointRisk, scene),
  );
  if (!(error instanceof RestoreFailed)) return [...elsewhere, ...points, ...ownData];
  const others = error.otherSources.map((source) =>
    commandStep(['recover', '--source', source], atLeast(risks.picked), scene),
  );
  const failing = { ...scene.node, report: error.report };
  return [...points, ...others, ...(await stepsFor(failing, scene.nodes, scene.world))];
}

function withSource(command: string | undefined, point: readonly string[]): readonly string[] {
  return command === 'recover' ? ['recover', '--source', ...point] : ['restore', ...point];
}

/** Returns no step for an action that is impossible, such as bringing back a destroyed disk. */
async function actionSteps(
  { action, flags, on }: Extract<Remedy, { kind: 'action' }>,
  scene: Scene,
): Promise<readonly Step[]> {
  const { node, world } = scene;
  switch (action) {
    case 'start-members':
      return startSteps(world);
    case 'change-flags':
      return flagSteps(flags ?? [], scene);
    case 'enable-tls':
      return nodesNamed(on, scene).map((one) => enableTlsStep(world, one));
    case 'replace-certificates':
      return certificateSteps(world, nodesNamed(on, scene));
    case 'move-data-aside':
      return [moveStep(nodesNamed(on, scene), world)];
    case 'choose-cluster':
      return [moveStep(outvoted(scene.nodes), world)];
    case 'choose-backup': {
      const named = pointsIn(node.report.waitingFor?.sentence ?? '');
      const listed = await listedBackups(node);
      return [
        ...named.map((point) => commandStep(['restore', ...point], risks.suggested, scene)),
        ...listed.map((point) => commandStep(['restore', point], risks.picked, scene)),
      ];
    }
    case 'replace-backup-store': {
      const take = () => resetNodes(world, scene.nodes, () => world.store?.replaceWithEmpty());
      return [
        { text: 'reset all nodes, with a new backup store', risk: risks.abandonBackup, take },
      ];
    }
    default:
      return [];
  }
}

/** The operator knows that the cluster size is right, and which machines belong to the cluster. */
function flagSteps([flag, value]: readonly string[], { node, world }: Scene): readonly Step[] {
  const { machine, report } = node;
  if (flag === '--max-removals-per-hour') {
    const take = async () => raiseRemovalLimit(machine, Number(value));
    return [{ text: `restart ${machine.name} with ${flag} ${value}`, risk: risks.none, take }];
  }
  const strangers = report.peers
    .map(({ peerUrl }) => new URL(peerUrl).hostname)
    .filter((host) => world.machines.every(({ address }) => address !== host));
  if (strangers.length === 0) return [];
  const take = async () => changeGossipKey(world, strangers);
  return [{ text: 'restart all nodes with a new gossip key', risk: risks.none, take }];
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
function outvoted(nodes: readonly Node[]): readonly Node[] {
  const revisionOf = ({ report }: Node) =>
    Math.max(0, ...report.members.map(({ revision }) => revision ?? 0));
  const [kept] = nodes.toSorted((a, b) => revisionOf(b) - revisionOf(a));
  return nodes.filter(
    ({ report }) => report.etcd.data !== 'none' && report.cluster.id !== kept?.report.cluster.id,
  );
}

function nodesNamed(names: readonly string[] | undefined, { node, nodes }: Scene): readonly Node[] {
  if (names === undefined) return [node];
  return nodes.filter(({ report }) => names.includes(report.node.name));
}

function namesOf(nodes: readonly Node[]): string {
  return nodes.map(({ machine }) => machine.name).join(', ');
}
