import type { Moment } from '../../../machines/backup/moment.ts';
import { systemClock } from '../../clock/clock.ts';
import { badConfig } from '../../config/bad-config.ts';
import type { Invocation } from '../command.ts';
import { helpOf, ownFlag } from '../own-flags.ts';
import type { GivenTime } from './moment-flags.ts';

/** The clocks of the nodes may be ahead of this one. */
const clockSlackMs = 5 * 60_000;

/** Returns the time that a flag names, in milliseconds; null when it is not given. */
export function timeOf(name: string, invocation: Invocation): number | null {
  const given = ownFlag(name, invocation) as GivenTime | undefined;
  return given === undefined ? null : wallTimeOf(given);
}

function wallTimeOf(given: GivenTime): number {
  return 'atMs' in given ? given.atMs : systemClock.wallTime().getTime() - given.agoMs;
}

/** Returns the point that a word names. No backup covers the present, so `now` is `latest`. */
export function momentGiven(given: GivenTime | { readonly revision: number }): Moment {
  if ('revision' in given) return { kind: 'revision', revision: given.revision };
  if ('agoMs' in given && given.agoMs === 0) return { kind: 'latest' };
  return { kind: 'time', timeMs: wallTimeOf(given) };
}

/** Returns the moment that the flags name; null when they name none. */
export function momentOf(invocation: Invocation): Moment | null {
  const revision = ownFlag('to-revision', invocation) as number | undefined;
  const timeMs = timeOf('to-time', invocation);
  if (revision !== undefined && timeMs !== null) {
    const problems = ['Give --to-revision or --to-time, not both.'];
    throw badConfig({ problems, warnings: [] }, helpOf(invocation.command));
  }
  if (timeMs !== null && timeMs > systemClock.wallTime().getTime() + clockSlackMs) {
    const problems = [`--to-time ${new Date(timeMs).toISOString()} has not come yet.`];
    throw badConfig({ problems, warnings: [] }, helpOf(invocation.command));
  }
  if (revision !== undefined) return { kind: 'revision', revision };
  return timeMs === null ? null : { kind: 'time', timeMs };
}
