import { textOf } from '../../base/errors/e2d-error.ts';
import type { Action } from './keys.ts';
import type { Playground } from './playground.ts';
import type { PlaygroundNode } from './playground-node.ts';

/** Performs an action on a node, and reports it or its refusal in the feed. Never rejects. */
export async function performAction(
  playground: Playground,
  node: PlaygroundNode,
  action: Action,
): Promise<void> {
  const blocker = actionBlocker(playground, node, action);
  if (blocker !== null) return playground.addFeedLine('you', blocker);
  const { name } = node;
  const paused = node.processes().paused;
  playground.addFeedLine(
    'you',
    paused && action === 'pause' ? `resume ${name}` : actionMessages[action](name),
  );
  try {
    await injectFault(playground, node, action);
  } catch (error) {
    playground.addFeedLine('you', `failed: ${textOf(error)}`);
  }
}

const actionMessages: Readonly<Record<Action, (name: string) => string>> = {
  'kill-etcd': (name) => `kill etcd on ${name}`,
  'kill-e2d': (name) => `kill e2d on ${name}; etcd keeps running (r restarts e2d)`,
  'power-off': (name) => `power off ${name} (r starts it again)`,
  start: (name) => `start ${name}`,
  pause: (name) => `pause ${name} (p resumes it)`,
  wipe: (name) => `wipe the disk of ${name}, including its identity, and restart it`,
  cut: (name) => `disconnect ${name} from the network (h reconnects it)`,
  heal: (name) => `reconnect ${name} to the network`,
};

function actionBlocker(
  playground: Playground,
  node: PlaygroundNode,
  action: Action,
): string | null {
  const { e2d, etcd, paused } = node.processes();
  const { name } = node;
  switch (action) {
    case 'kill-etcd':
      return etcd ? null : `etcd is not running on ${name}`;
    case 'kill-e2d':
      return e2d ? null : `e2d is not running on ${name}`;
    case 'power-off':
      return e2d || etcd ? null : `${name} is already off`;
    case 'start':
      if (paused) return `${name} is paused: press p to resume it`;
      return e2d ? `e2d is already running on ${name}` : null;
    case 'pause':
      return e2d || etcd ? null : `${name} is off and cannot be paused`;
    case 'wipe':
      return null;
    case 'cut':
      return (
        playground.obstacle ?? (node.isDisconnected ? `${name} is already disconnected` : null)
      );
    case 'heal':
      return node.isDisconnected ? null : `${name} is already connected`;
  }
}

async function injectFault(
  playground: Playground,
  node: PlaygroundNode,
  action: Action,
): Promise<void> {
  switch (action) {
    case 'kill-etcd':
      return node.killEtcd();
    case 'kill-e2d':
      return node.killE2d();
    case 'power-off':
      return node.powerOff();
    case 'start':
      return node.start();
    case 'pause':
      return node.processes().paused ? node.resume() : node.pause();
    case 'wipe':
      await node.loseDisk();
      return node.start();
    case 'cut':
      return playground.cut(node);
    case 'heal':
      return playground.heal(node);
  }
}
