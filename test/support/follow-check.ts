import { execFileSync } from 'node:child_process';
import { expect } from 'vitest';
import { etcdToolPath } from './keyspace.ts';
import { runCommand, testedE2d } from './test-node.ts';

/** Returns the steps that `e2d etcd check` has printed for one choice. */
export function stepsAfter(condition: string, output: string): readonly string[] {
  const block = output.split('\n\n').find((text) => text.startsWith(`${condition}, run:\n`));
  const [, ...lines] = (block ?? expect.unreachable(output)).split('\n');
  return lines.filter((line) => line.startsWith('  ')).map((line) => line.trim());
}

/** Runs the steps as printed, and answers each question with yes. `manually` gets the comments. */
export async function followSteps(
  steps: readonly string[],
  manually: (comment: string, lastOutput: string) => Promise<unknown> = async () => undefined,
): Promise<void> {
  let lastOutput = '';
  for (const step of steps) {
    if (step.startsWith('#')) {
      await manually(step, lastOutput);
      continue;
    }
    const split = execFileSync('sh', ['-c', `printf '%s\\0' ${step}`]).toString();
    const [program, ...args] = split.split('\0').slice(0, -1);
    const command = program === 'e2d' ? testedE2d : [etcdToolPath('etcdctl')];
    const yes = args.includes('replace') || args.includes('restore-keys') ? ['--yes'] : [];
    const { code, stdout, stderr } = await runCommand([...command, ...args, ...yes]);
    lastOutput = stdout + stderr;
    expect(code, `${step}\n${lastOutput}`).toBe(0);
  }
}
