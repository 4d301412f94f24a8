import { chmod } from 'node:fs/promises';
import { resolve } from 'node:path';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { metricsText, metricsWhileWaiting } from '../../node/reports/metrics-text.ts';
import { askStatus } from '../client/ask-reports.ts';
import { isTransientControlError } from '../client/control-client.ts';
import { resolveTargetNode } from '../client/target-node.ts';
import type { Invocation } from '../command.ts';
import { commandFlag } from '../own-flags.ts';
import { presentError } from '../present-error.ts';

/** Prints the metrics. If e2d is down, it prints `e2d_up 0` instead of failing. */
export async function run(invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  const { node, timeoutMs, environment } = await resolveTargetNode(invocation);
  const text = await askStatus(node, { timeoutMs }).then(metricsText, (problem: unknown) => {
    if (!isTransientControlError(problem)) throw problem;
    terminal.err(presentError(problem, { verbose: false }));
    return problem.code === 'E2D_NOT_READY' ? metricsWhileWaiting() : metricsText(null);
  });
  const output = commandFlag('output', invocation);
  if (typeof output === 'string') await write(resolve(environment.cwd, output), text);
  else terminal.out(text);
  return 0;
}

/** Writes the file atomically and world-readable, because the collector runs as another user. */
async function write(path: string, text: string): Promise<void> {
  try {
    await writeFileAtomically(path, text);
    await chmod(path, 0o644);
  } catch (cause) {
    throw new E2dError(`Cannot write the metrics to ${path} (${textOf(cause)}).`, {
      code: 'E2D_OUTPUT_FILE',
      remedy: 'Choose a file in a directory that this user can write to.',
      cause,
    });
  }
}
