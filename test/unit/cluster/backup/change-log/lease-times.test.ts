import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { lastChangesDeadlineMs } from '../../../../../machines/backup/lifetime.ts';
import { LeaseTimes } from '../../../../../src/cluster/backup/change-log/lease-times.ts';

const { signal } = new AbortController();
const key = Buffer.from('k');
const put = { kind: 'put', key, value: key, createRevision: 1, version: 1 } as const;
const ids = Array.from({ length: 640 }, (_, index) => String(index + 1));
const realLeases = ids.map((id) => ({ id, grantedSeconds: Number(id) }));

/** Writes one revision for each lease. etcd answers all open queries in each round trip. */
async function lookUp({ failedQueries = 0 } = {}) {
  let [queries, roundTrips] = [0, 0];
  let roundTrip: Promise<void> | null = null;
  const times = new LeaseTimes({
    async grantedTime(id) {
      queries += 1;
      const fails = queries <= failedQueries;
      roundTrip ??= nextTurn().then(() => {
        [roundTrip, roundTrips] = [null, roundTrips + 1];
      });
      await roundTrip;
      if (fails) throw new Error('no leader');
      return Number(id);
    },
  });
  const leases = [];
  for (const _ of ['created', 'updated']) {
    times.expect(ids);
    for (const leaseId of ids)
      leases.push(...(await times.firstSeenIn([{ ...put, leaseId }], signal)));
  }
  return { leases, queries, roundTrips };
}

test('each lease is queried once, 64 in a round trip', async () => {
  expect(await lookUp()).toEqual({ leases: realLeases, queries: 640, roundTrips: 10 });
});

test('leases keep their TTLs if all open queries fail', async () => {
  const { leases, queries, roundTrips } = await lookUp({ failedQueries: 64 });
  expect(leases).toEqual(realLeases);
  expect(queries).toBe(640 + 64);
  expect(roundTrips).toBeLessThanOrEqual(12);
});

test('a failed retry costs only its own TTL', async () => {
  const { leases } = await lookUp({ failedQueries: 65 });
  expect(leases.filter(({ grantedSeconds }) => grantedSeconds === null)).toHaveLength(1);
});

test('S30: a query that hangs twice leaves a stop time to store the write', async () => {
  let waitedMs = 0;
  const times = new LeaseTimes({
    async grantedTime(_, { timeoutMs = 2_000 } = {}) {
      waitedMs += timeoutMs;
      throw new Error('deadline exceeded');
    },
  });
  times.expect(['1']);
  const leases = await times.firstSeenIn([{ ...put, leaseId: '1' }], signal);
  expect(leases).toEqual([{ id: '1', grantedSeconds: null }]);
  expect(waitedMs).toBeLessThan(lastChangesDeadlineMs);
});
