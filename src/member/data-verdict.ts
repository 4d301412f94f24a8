import {
  type DataVerdict,
  isOfMost,
  isUndecided,
  judgeData,
} from '../../machines/membership/judge-data.ts';
import type { OwnProbe } from '../../machines/probe-facts.ts';
import type { Host } from '../runtime/host.ts';
import type { NodeResources } from '../runtime/resources.ts';
import { compareMembers } from './compare-members.ts';

/** Comparing reads all keys of all members. */
const againAfterMs = 60_000;
/** After a start without a comparison others may be away: the pause doubles with each look. */
const lateLookAfterMs = 3_000;
const longestPauseMs = 3_600_000;

type Compared = Pick<NodeResources, 'own' | 'endpoints' | 'clock' | 'etcd' | 'hasYetToCompare'> & {
  readonly host: Pick<Host, 'dispute'>;
};

/**
 * Returns a function that adds to each probe whose data differs: while etcd's alarm says that some
 * does, and where our etcd was started before it could compare, until its data is that of most. The
 * members are compared beside the probes, which do not wait for it.
 */
export function dataVerdicts(
  resources: Compared,
): (probe: OwnProbe) => Pick<OwnProbe, 'dataVerdict'> {
  const { own, endpoints, clock, host } = resources;
  let verdict: DataVerdict | null = null;
  let dueMs: number | null = null;
  let lateLooks = 0;
  /** By name: an etcd that is started anew does not tell any more that it was sent a copy. */
  const copies = new Set<string>();
  const compare = async () => {
    // Where nobody can be asked now, the next look may tell.
    const compared = await compareMembers(endpoints, [own.url]).catch(() => null);
    for (const name of (await host.dispute?.read()) ?? []) copies.add(name);
    // The alarm may have ended meanwhile.
    if (dueMs === null) return;
    const members = (compared?.members ?? []).map((one) =>
      copies.has(one.name) ? { ...one, mayBeCopy: true as const } : one,
    );
    const judged = judgeData(members);
    const isOpen = isUndecided(judged);
    if (isOpen && judged.kind === 'differing')
      for (const one of judged.copies ?? []) copies.add(one);
    const name = members.find(({ clientUrl }) => clientUrl === own.url)?.name ?? '';
    const isSound = isOfMost(name, members);
    if (isSound) copies.clear();
    // Where that cannot be written down, it is known until this e2d ends.
    if (isOpen || isSound) await host.dispute?.write(isOpen ? [...copies] : null).catch(() => null);
    if (resources.hasYetToCompare && isSound) {
      resources.hasYetToCompare = false;
      // Where that cannot be written down, the next e2d compares once more.
      await resources.etcd?.noteCompared?.().catch(() => null);
    }
    verdict = compared && judged;
    const atMostMs = isOpen ? againAfterMs : longestPauseMs;
    const latePauseMs = Math.min(lateLookAfterMs * 2 ** lateLooks, atMostMs);
    dueMs = clock.nowMs() + (resources.hasYetToCompare ? latePauseMs : againAfterMs);
    lateLooks += 1;
  };
  return ({ alarms, linearizable }) => {
    const isLate = resources.hasYetToCompare === true && linearizable === 'ok';
    if (!alarms.includes('corrupt') && !isLate) {
      [verdict, dueMs, lateLooks] = [null, null, 0];
    } else if (dueMs === null || clock.nowMs() >= dueMs) {
      dueMs = Number.POSITIVE_INFINITY;
      void compare();
    }
    const differs = verdict?.kind === 'differing' || verdict?.kind === 'disputed';
    return verdict !== null && (differs || !isLate) ? { dataVerdict: verdict } : {};
  };
}
