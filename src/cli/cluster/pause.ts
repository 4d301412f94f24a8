import { setTimeout as wait } from 'node:timers/promises';
import { describePauseAuthor } from '../../../machines/membership/refuse-paused.ts';
import type { CallOptions, EtcdEndpoint, KeyValue } from '../../adapters/etcd/client/endpoint.ts';
import { lockKey } from '../../adapters/etcd/e2d-keys/keys.ts';
import {
  type BeginPauseResult,
  beginPause,
  type PauseRequest,
} from '../../adapters/etcd/e2d-keys/pause.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { badConfig } from '../../base/config/bad-config.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { parseHolder } from '../../cluster/membership/membership-lock.ts';
import type { Invocation } from '../command.ts';
import { formatAge } from '../output/amounts.ts';
import { commandFlag, helpOf, refuseBadFlags } from '../own-flags.ts';
import { callerOf } from './caller.ts';
import { inCluster } from './cluster-session.ts';

/** The membership lock is held for at most a minute. */
const waitMs = { atMost: 90_000, betweenChecks: 500 };

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const requested = pauseFromFlags(invocation);
  const { terminal } = invocation;
  return inCluster(invocation, async ({ etcd, bounds, session }) => {
    const request = { ...requested, by: callerOf(session.environment), at: systemClock.wallTime() };
    const result = await beginPause(etcd, request, bounds);
    terminal.out(sanitize(describePause(request, result)).concat('\n'));
    if (result.lock === null) return 0;
    const { node, change } = parseHolder(result.lock.value);
    terminal.err(
      sanitize(
        `Waiting for ${node} to finish an operation that started before the pause: ${change}.`,
      ).concat('\n'),
    );
    const isFinished = await waitForLockRelease(etcd, result.lock, bounds);
    terminal.err(
      isFinished
        ? 'The operation has finished. e2d will make no further changes.\n'
        : 'The operation may still be running. Check "e2d status" before you start ' +
            'maintenance.\n',
    );
    return isFinished ? 0 : 1;
  });
}

function pauseFromFlags(invocation: Invocation): Pick<PauseRequest, 'lastsMs' | 'why'> {
  const lastsMs = commandFlag('for', invocation) as number | undefined;
  const why = commandFlag('why', invocation) as string | undefined;
  if (lastsMs !== undefined && why !== undefined) return { lastsMs, why };
  const problems = [
    ...(lastsMs === undefined
      ? ['--for is required: the maximum duration of the pause, such as 2h.']
      : []),
    ...(why === undefined
      ? ['--why is required: the reason for the pause, such as "moving racks".']
      : []),
  ];
  throw badConfig({ problems, warnings: [] }, helpOf(invocation.command));
}

function describePause({ lastsMs }: PauseRequest, { replaced }: BeginPauseResult): string {
  const paused =
    `The cluster is paused for ${formatAge(lastsMs)}. e2d makes no changes until then, or ` +
    'until you run "e2d cluster resume".';
  if (replaced === null) return paused;
  const left = replaced.leftMs === null ? '' : `, which had ${formatAge(replaced.leftMs)} left`;
  return `${paused} This replaces the pause ${describePauseAuthor(replaced)}${left}.`;
}

/**
 * Waits until the membership lock is released. A node that took it before the pause does not know
 * about the pause. It may still change or restart a member, even the one queried here.
 */
async function waitForLockRelease(
  etcd: EtcdEndpoint,
  { leaseId }: KeyValue,
  bounds: CallOptions & { readonly signal: AbortSignal },
): Promise<boolean> {
  const untilMs = systemClock.nowMs() + waitMs.atMost;
  while (systemClock.nowMs() < untilMs) {
    const isHeld = await etcd.get(lockKey, bounds).then(
      (lock) => lock?.leaseId === leaseId,
      () => true,
    );
    if (!isHeld) return true;
    await wait(waitMs.betweenChecks, undefined, { signal: bounds.signal });
  }
  return false;
}
