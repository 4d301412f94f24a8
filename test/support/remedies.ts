import { expect } from 'vitest';
import type { Remedy } from '../../machines/remedy.ts';
import type { Output, TestNode } from './test-node.ts';
import { waitUntil } from './wait-until.ts';

/**
 * Waits until the node is in a state and names remedies, and checks that `e2d status` prints each
 * of them. Returns them, the safest first.
 */
export async function awaitRemedies(
  node: TestNode,
  state: string,
  messagePattern = /./,
): Promise<readonly Remedy[]> {
  return waitUntil(
    async () => {
      const { node: own, waitingFor } = await node.report();
      if (!own.state.includes(state) || !messagePattern.test(waitingFor?.sentence ?? ''))
        return null;
      const remedies = waitingFor?.remedies ?? [];
      if (remedies.length === 0) return null;
      const { stdout } = await node.run('status');
      const printed = stdout.replaceAll(` --data-dir ${node.dataDir}`, '');
      const isSingleCommand = remedies.length === 1 && remedies[0]?.kind === 'command';
      expect(printed).toContain('What to do: ');
      for (const { text, args } of remedies) {
        // JSON has a command for another node in backticks, and the terminal in quotes.
        const quoted = text.replaceAll('`', '"');
        expect(printed).toContain(isSingleCommand ? `e2d ${args.join(' ')}` : quoted);
      }
      return remedies;
    },
    {
      what: `${node.host} names a remedy in state ${state}`,
      withinMs: 90_000,
      everyMs: 300,
      explain: () => node.explain(),
    },
  );
}

/** Runs a remedy's command. If it asks for confirmation, runs the command that it then prints. */
export async function runRemedy(node: TestNode, remedy: Remedy | undefined): Promise<Output> {
  if (remedy?.kind !== 'command') throw new Error(`Not a command: ${JSON.stringify(remedy)}`);
  let output = await node.run(...remedy.args);
  const [, confirmed] = /run:? "?e2d (.*--yes[^"\n]*)/.exec(output.stderr) ?? [];
  if (output.code !== 0 && confirmed !== undefined) {
    output = await node.run(...confirmed.replace(` --data-dir ${node.dataDir}`, '').split(' '));
  }
  expect(output, output.stderr).toMatchObject({ code: 0 });
  return output;
}
