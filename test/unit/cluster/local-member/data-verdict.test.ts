import { expect, test, vi } from 'vitest';
import type { BackupAnswer } from '../../../../machines/membership/compare-data-hashes.ts';
import type { OwnProbe } from '../../../../machines/probe-facts.ts';
import type { DisputeStore } from '../../../../src/cluster/disk/host.ts';
import { corruptWarning } from '../../../../src/cluster/local-member/corrupt-warning.ts';
import { dataVerdicts } from '../../../../src/cluster/local-member/data-verdict.ts';
import { clientUrlOf, member, status } from '../../../support/builders.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';
import { runningEtcd } from '../../node/scripted-host.ts';

const serving = { linearizable: 'ok', alarms: [] } as unknown as OwnProbe;
const late = { code: 'deadline', message: 'no answer' };
const stalled = { ...serving, status: late, linearizable: late, databaseBytes: 3e9 };

/** A node that started without comparing its data. The members respond with these hashes. */
function lateComparison(
  hashes: Record<string, number | null>,
  copies: Record<string, boolean | null> = {},
  dispute = memoryDisputeStore(),
) {
  const members = Object.keys(hashes).map((name) => member(name));
  const hashed: string[] = [];
  const endpoints = members.map(({ name }) =>
    scriptedEndpoint(clientUrlOf(name), {
      memberList: async () => ({ clusterId: 'c1', members }),
      status: async () => ({ ...status(name), alarms: [] }),
      wasSentDatabase: async () => {
        if (copies[name] === null) throw new Error('it does not tell');
        return copies[name] ?? false;
      },
      hashKv: async () => {
        hashed.push(name);
        const hash = hashes[name];
        if (hash == null) throw new Error('it is away');
        return { hash, compactRevision: 1, revision: 900 };
      },
    }),
  );
  let nowMs = 0;
  const recordCompared = vi.fn(async () => undefined);
  const resources = {
    own: scriptedEndpoint(clientUrlOf('a'), {}),
    endpoints: scriptedPool(...endpoints),
    clock: { nowMs: () => nowMs } as never,
    etcd: { ...runningEtcd, recordCompared },
    hasYetToCompare: true,
    voters: members,
    belonging: { lineage: 'oak' } as never,
    host: { dispute, snapshots: null as { examine(): Promise<unknown> } | null },
  };
  const stopped = new AbortController();
  const verdictAt = dataVerdicts(resources, stopped.signal);
  const look = async (afterMs: number, probe = serving) => {
    nowMs += afterMs;
    verdictAt(probe);
    await new Promise((done) => setImmediate(done));
    return { ...verdictAt(probe), goesOn: resources.hasYetToCompare };
  };
  const backupSays = (answer: BackupAnswer) => {
    const isOutvoted = (name: string) =>
      Object.values(hashes).filter((h) => h === hashes[name]).length < 2;
    const memberIds = members.filter(({ name }) => isOutvoted(name)).map(({ id }) => id);
    const intact = memberIds.map((memberId) => ({ memberId, finding: 'intact' }));
    const found = {
      agrees: { judgement: { kind: 'contradicted' }, measurements: intact },
      contradicts: { judgement: { kind: 'damaged', memberIds, isProvisional: false } },
      disputed: { judgement: { kind: 'disputed' }, dispute: {} },
      unknown: { judgement: { kind: 'damaged', memberIds, isProvisional: true } },
    }[answer];
    const examine = vi.fn(async () => ({ measurements: [], ...found }));
    resources.host.snapshots = { examine };
    return examine;
  };
  return {
    look,
    backupSays,
    hashes,
    hashed,
    recordCompared,
    dispute,
    verdictAt,
    stopped,
    resources,
  };
}

test('S2: a late comparison finishes once a majority reports the same hash', async () => {
  const { look, hashes, recordCompared } = lateComparison({ a: 7, b: null, c: null });
  for (let count = 0; count < 20; count += 1) {
    expect(await look(3_600_000), 'nothing was compared').toEqual({ goesOn: true });
  }
  hashes['b'] = 8;
  expect(await look(3_600_000)).toEqual({ dataVerdict: { kind: 'disputed' }, goesOn: true });
  expect(recordCompared).not.toHaveBeenCalled();
  hashes['c'] = 7;
  expect(await look(3_600_000)).toMatchObject({ goesOn: false });
  expect(recordCompared, 'for the next e2d').toHaveBeenCalledOnce();
});

test('S38: a copy that has restarted does not help its sender to condemn a member', async () => {
  const { look, resources } = lateComparison({ a: 7, b: 8, c: 8 });
  resources.endpoints.at(clientUrlOf('b')).databaseRecipients = async () => [member('c').id];
  expect((await look(0)).dataVerdict).toEqual({ kind: 'differing', names: ['a'], copies: ['c'] });
});

test('S38: a dispute is compared again as soon as one of its members has left', async () => {
  const { look, hashes, resources } = lateComparison({ a: 7, b: 8, c: 9 });
  const { voters } = resources;
  await look(0);
  Object.assign(hashes, { b: 7, c: 7 });
  resources.voters = [];
  expect((await look(1)).dataVerdict, 'S36: a probe has failed').toEqual({ kind: 'disputed' });
  resources.voters = voters.slice(0, 2);
  expect(await look(1)).toEqual({ goesOn: false });
});

test('S2: a member that was sent the leader’s database does not count in outvoting another', async () => {
  const hashes = { a: 7, b: 8, c: 8 };
  const outvoted = { kind: 'differing', names: ['a'] };
  expect((await lateComparison(hashes).look(0)).dataVerdict).toEqual(outvoted);
  const five = lateComparison({ ...hashes, d: 8, e: 8 }, { c: true });
  expect((await five.look(0)).dataVerdict).toEqual(outvoted);
  const inconclusive = { dataVerdict: { ...outvoted, copies: ['c'] }, goesOn: true };
  expect(await lateComparison(hashes, { c: null }).look(0), 'untold').toEqual(inconclusive);
  const { look, dispute } = lateComparison(hashes, { c: true });
  expect(await look(0)).toEqual(inconclusive);
  const restarted = lateComparison({ ...hashes }, {}, dispute);
  expect(await restarted.look(0), 'after all have been started anew').toEqual(inconclusive);
  Object.assign(restarted.hashes, { b: 7, c: 7 });
  expect(await restarted.look(60_000)).toEqual({ goesOn: false });
  expect(await dispute.read()).toBeNull();
});

test('S2: a member that was sent the leader’s database does not confirm the leader’s data', async () => {
  const { look } = lateComparison({ a: 8, b: 7, c: 8 }, { c: true });
  expect(await look(0)).toMatchObject({ dataVerdict: { copies: ['c'] }, goesOn: true });
});

test('S2: a member that copies the leader and restarts between two comparisons has no vote', async () => {
  const copies: Record<string, boolean | null> = { c: null };
  const { look, hashes, hashed, dispute } = lateComparison({ a: 7, b: 8, c: null }, copies);
  await look(0);
  await look(1_000);
  expect(await dispute.read(), 'a member that is only down keeps its vote').toEqual([]);
  copies['c'] = true;
  await look(1_000);
  expect(await dispute.read()).toEqual(['c']);
  expect(hashed, 'S36: nothing is hashed again').toEqual(['a', 'b', 'c']);
  [copies['c'], hashes['c']] = [false, 8];
  expect((await look(60_000)).dataVerdict).toMatchObject({ names: ['a'], copies: ['c'] });
});

test.each(['disputed', 'unknown'] as const)(
  'S38: a majority outvotes a member only once the backup contradicts it too: %s',
  async (backup) => {
    const { look, backupSays } = lateComparison({ a: 7, b: 8, c: 8 });
    const outvoted = { kind: 'differing', names: ['a'] };
    backupSays(backup);
    expect((await look(0)).dataVerdict).toEqual({ ...outvoted, backup });
    backupSays('contradicts');
    expect((await look(60_000)).dataVerdict).toEqual(outvoted);
  },
);

test('S38: a member that has matched the backup is not outvoted by a later snapshot', async () => {
  const hashes = { a: 7, b: 8, c: 8 };
  const { look, backupSays, dispute } = lateComparison(hashes);
  backupSays('agrees');
  expect((await look(0)).dataVerdict).toMatchObject({ names: ['a'], backup: 'agrees' });
  const restarted = lateComparison(hashes, {}, dispute);
  restarted.backupSays('contradicts');
  expect((await restarted.look(0)).dataVerdict).toMatchObject({ copies: ['b', 'c'] });
});

test('S38: after the alarm, the majority does not advise replacing a member that matches the backup', async () => {
  const hashes = { a: 8, b: 7, c: 8 };
  const quiet = lateComparison(hashes);
  const asked = quiet.backupSays('agrees');
  await quiet.look(0);
  expect(asked, 'S36: no database is read without a need').not.toHaveBeenCalled();
  const { look, backupSays } = lateComparison(hashes);
  backupSays('agrees');
  const probe = { ...serving, alarms: ['corrupt'] } as const;
  const warning = corruptWarning({ probe: { ...probe, ...(await look(0, probe)) } } as never);
  expect(warning).toContain('the data of b differs from the majority, but it matches the backup');
  expect(warning).not.toContain('node replace b');
});

test('S36: a comparison counts although its hashing fails a probe', async () => {
  const { verdictAt, recordCompared } = lateComparison({ a: 7, b: 7, c: 7 });
  verdictAt(serving);
  expect(verdictAt(stalled)).toEqual({ isComparing: true });
  await new Promise((done) => setImmediate(done));
  expect(recordCompared).toHaveBeenCalledOnce();
});

test('S2: a comparison does not count for the next etcd process', async () => {
  const { look, stopped } = lateComparison({ a: 7, b: 7, c: 7 });
  const looking = look(0);
  stopped.abort();
  expect(await looking).toEqual({ goesOn: true });
});

test('S36: the hashing of another node does not restart a finished comparison', async () => {
  const { look, hashed } = lateComparison({ a: 7, b: 8, c: 9 });
  await look(0);
  await look(1_000, stalled);
  expect((await look(1_000)).dataVerdict).toEqual({ kind: 'disputed' });
  expect(hashed).toEqual(['a', 'b', 'c']);
});

test('S24: a verdict does not outlast a long outage', async () => {
  const { look, verdictAt } = lateComparison({ a: 7, b: 8, c: 8 });
  await look(0);
  await look(60_000, stalled);
  expect(verdictAt(serving)).toEqual({});
});

test('S36: no further member is hashed once the local etcd has stopped', async () => {
  const { look, hashed, stopped } = lateComparison({ a: 7, b: 7, c: 7 });
  const looking = look(0, { ...stalled, alarms: ['corrupt'] });
  stopped.abort();
  await looking;
  expect(hashed).not.toContain('b');
});

function memoryDisputeStore(): DisputeStore {
  let known: readonly string[] | null = null;
  return {
    read: async () => known,
    write: async (copies) => {
      known = copies;
    },
  };
}
