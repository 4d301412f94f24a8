import { type HostEnvironment, realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf } from '../own-flags.ts';
import { type NodeAddress, nodeAddressOf } from './remote-node.ts';

/** The node that a command queries, and the timeout for its answer. */
interface TargetNode {
  readonly node: NodeAddress;
  readonly timeoutMs: number;
  readonly environment: HostEnvironment;
}

/**
 * Selects the node from the command's flags and the local configuration. Throws the errors of
 * `loadValues` and `nodeAddressOf`.
 */
export async function resolveTargetNode(invocation: Invocation): Promise<TargetNode> {
  const { command, flags } = invocation;
  const environment = realHostEnvironment();
  const values = await loadValues({ help: helpOf(command), flags }, environment);
  const node = await nodeAddressOf(invocation, values, environment);
  return { node, timeoutMs: Number(commandFlag('timeout', invocation)), environment };
}
