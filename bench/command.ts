import type { TestNode } from '../test/support/test-node.ts';

/** Runs an e2d command on a node, and throws if it fails. */
export async function runOrThrow(node: TestNode, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await node.run(...args);
  if (code !== 0) throw new Error(`e2d ${args.join(' ')} exited with ${code}: ${stderr}`);
}
