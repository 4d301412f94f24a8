import { setTimeout as pause } from 'node:timers/promises';
import type { StatusReport } from '../../../machines/status-report.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { askStatus } from '../client/ask-reports.ts';
import { resolveTargetNode } from '../client/target-node.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { listenForStop } from '../stop-signals.ts';
import { type EndpointFormat, renderEndpoints, servingMembers } from './render.ts';

const pollIntervalMs = 1_000;

/** Prints the cluster's client endpoints. With `--watch`, prints them again on every change. */
export async function run(invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  const { node, timeoutMs } = await resolveTargetNode(invocation);
  const format = commandFlag('format', invocation) as EndpointFormat;
  const textOf = (report: StatusReport) => renderEndpoints(servingMembers(report), format);
  let lastOutput = textOf(await askStatus(node, { timeoutMs }));
  if (lastOutput === null) throw noEndpointsError();
  terminal.out(lastOutput);
  if (!isOn('watch', invocation)) return 0;
  const { stop, release } = listenForStop();
  try {
    for (;;) {
      await pause(pollIntervalMs, undefined, { signal: stop.graceful }).catch(() => undefined);
      if (stop.graceful.aborted) return 0;
      // While no member answers, clients should keep the endpoints that they have.
      const text = await askStatus(node, { timeoutMs }).then(textOf, () => null);
      if (text === null || text === lastOutput) continue;
      terminal.out(text);
      lastOutput = text;
    }
  } finally {
    release();
  }
}

function noEndpointsError(): E2dError {
  return new E2dError('No member is known to be serving clients.', {
    code: 'E2D_NO_ENDPOINTS',
    remedy: 'Run "e2d status" to see what the cluster is waiting for.',
  });
}
