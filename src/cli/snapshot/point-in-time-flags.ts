import { parseRestorePointName } from '../../../machines/backup/snapshot-id.ts';
import { age, integer, type Kind } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';

/** An absolute time or an age, in milliseconds. */
export type GivenTime = { readonly atMs: number } | { readonly agoMs: number };

const wallTime = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

export const time: Kind<GivenTime> = {
  allowed: 'a timestamp with a time zone such as 2026-12-22T11:36:00Z, or an age such as 10m',
  placeholder: 'TIME',
  parse(given) {
    if (wallTime.test(given)) {
      const atMs = Date.parse(given);
      return Number.isNaN(atMs) ? undefined : { atMs };
    }
    const agoMs = age.parse(given);
    return agoMs === undefined ? undefined : { agoMs };
  },
};

/** With `from`, the revision is in the history of that snapshot. */
export type GivenPoint =
  GivenTime | { readonly revision: number; readonly from?: string; readonly branch?: string };

/** A point in time as one argument: a revision, `ID@REVISION`, a timestamp or an age. */
export const pointInTime: Kind<GivenPoint> = {
  allowed:
    'a revision, ID@REVISION, a timestamp with a time zone such as 2026-12-22T11:36:00Z, ' +
    'an age such as 10m, or now',
  placeholder: 'POINT',
  parse(given) {
    if (given === 'now' || given === 'latest') return { agoMs: 0 };
    const named = parseRestorePointName(given);
    if (named.branch !== undefined && named.revision !== null)
      return { revision: named.revision, from: named.id, branch: named.branch };
    const [, from, revision] = /^(?:([\w:.-]+)@)?(\d{1,15})$/.exec(given) ?? [];
    if (revision === undefined) return time.parse(given);
    return { revision: Number(revision), ...(from && { from }) };
  },
};

/** With `endOf`, the newest revision in the history of that snapshot. */
export type GivenRestorePoint = GivenPoint | { readonly endOf: string };

/** Like `pointInTime`, and also `ID@latest`. */
export const restorePoint: Kind<GivenRestorePoint> = {
  allowed: `ID@latest, ${pointInTime.allowed}`,
  placeholder: pointInTime.placeholder,
  parse(given) {
    const [, endOf] = /^(.+)@latest$/.exec(given) ?? [];
    return endOf === undefined ? pointInTime.parse(given) : { endOf };
  },
};

/** Like `pointInTime`, but `0` is an age, as `--since` has always read it. */
export const startPoint: Kind<GivenPoint> = {
  ...pointInTime,
  parse: (given) => time.parse(given) ?? pointInTime.parse(given),
};

/** Flags that select a point in time. */
export const pointInTimeFlags = {
  'to-revision': option(integer(1, Number.MAX_SAFE_INTEGER), {
    help: 'restore all writes up to and including this etcd revision',
  }),
  'to-time': option(time, {
    help: "point in time to restore: a timestamp by the nodes' clocks, or an age such as 10m",
  }),
};

export const untilFlag = {
  until: option(pointInTime, {
    help: 'show changes up to this point: a revision, a timestamp, or an age',
    defaultNote: 'the end of the backup',
  }),
};
