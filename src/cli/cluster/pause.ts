import { setTimeout as wait } from 'node:timers/promises';
import { byWhom } from '../../../machines/membership/refuse-paused.ts';
import { systemClock } from '../../clock/clock.ts';
import { badConfig } from '../../config/bad-config.ts';
import { harmless } from '../../errors/shown.ts';
import type { CallOptions, EtcdEndpoint, KeyValue } from '../../etcd/client/endpoint.ts';
import { lockKey } from '../../etcd/membership/keys.ts';
import { parseHolder } from '../../etcd/membership/membership-lock.ts';
import { type BegunPause, beginPause, type PauseOrder } from '../../etcd/membership/pause.ts';
import type { Invocation } from '../command.ts';
import { formatAge } from '../output/amounts.ts';
import { helpOf, ownFlag, refuseBadFlags } from '../own-flags.ts';
import { callerOf } from './caller.ts';
import { inCluster } from './through-quorum.ts';

/** The membership lock is held for at most a minute. */
const waitMs = { atMost: 90_000, betweenLooks: 500 };

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const asked = askedFor(invocation);
  const { terminal } = invocation;
  return inCluster(invocation, async ({ etcd, bounds, session }) => {
    const order = { ...asked, by: callerOf(session.environment), at: systemClock.wallTime() };
    const begun = await beginPause(etcd, order, bounds);
    terminal.out(harmless(sentenceOn(order, begun)).concat('\n'));
    if (begun.lock === null) return 0;
    const { node, change } = parseHolder(begun.lock.value);
    terminal.err(
      harmless(
        `Waiting for ${node} to finish an operation that started before the pause: ${change}.`,
      ).concat('\n'),
    );
    const isOver = await isReleased(etcd, begun.lock, bounds);
    terminal.err(
      isOver
        ? 'The operation has finished. e2d will make no further changes.\n'
        : 'The operation may still be running. Check "e2d status" before you start ' +
            'maintenance.\n',
    );
    return isOver ? 0 : 1;
  });
}

function askedFor(invocation: Invocation): Pick<PauseOrder, 'lastsMs' | 'why'> {
  const lastsMs = ownFlag('for', invocation) as number | undefined;
  const why = ownFlag('why', invocation) as string | undefined;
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

function sentenceOn({ lastsMs }: PauseOrder, { replaced }: BegunPause): string {
  const paused =
    `The cluster is paused for ${formatAge(lastsMs)}. e2d makes no changes until then, or ` +
    'until you run "e2d cluster resume".';
  if (replaced === null) return paused;
  const left = replaced.leftMs === null ? '' : `, which had ${formatAge(replaced.leftMs)} left`;
  return `${paused} This replaces the pause ${byWhom(replaced)}${left}.`;
}

/**
 * Waits until the membership lock is released. A node that took it before the pause does not know
 * about the pause. It may still change or restart a member, even the one queried here.
 */
async function isReleased(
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
    await wait(waitMs.betweenLooks, undefined, { signal: bounds.signal });
  }
  return false;
}
