import { describe, expect, test } from 'vitest';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import {
  newestIfCurrent,
  newestToContinue,
  storedLineageState,
} from '../../../../../machines/backup/stored-lineage.ts';
import { renderSnapshots } from '../../../../../src/cli/snapshot/render-list.ts';
import { rollbackWarnings } from '../../../../../src/cluster/backup/reports/rollback-warnings.ts';
import {
  SharedStoreWatch,
  writeAliveRecords,
} from '../../../../../src/cluster/backup/shared-store-watch.ts';
import { readLineageEnds } from '../../../../../src/cluster/backup/snapshots/read-lineage-ends.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';
import { nodesAt, parentAt, takenOn } from '../../../../support/shared-store.ts';
import type { RecordOverrides } from '../../../cluster/backup/listing/build-entries.ts';

const { signal } = new AbortController();
const hosts = ['a1', 'a2', 'a3'];
const rollback = { revision: 15, replaces: 'oak', leftBehind: 'a1b2c3' };
const recovery = { snapshotId: 'own', replaces: 'oak' };

class Store extends BackupFixture {
  hasQuorum = true;

  /** Takes a snapshot as a running cluster does. */
  async take(lineage: string, revision: number, overrides: RecordOverrides = {}) {
    const own = { lineage, parent: null, ...takenOn(hosts), ...overrides };
    const endpoint = {
      memberList: async () => own,
      linearizableRead: async () => this.hasQuorum || Promise.reject(new Error('no quorum')),
    } as never;
    const { entries } = await this.list();
    const ends = await readLineageEnds(this.objects, entries, { ...own, endpoint, signal });
    return this.snapshot(revision, { ...own, ...ends });
  }

  /** The clock is reverted too, so this snapshot looks like the oldest. */
  revert() {
    return this.take('oak', 12, { ordinal: 1, takenAtMs: second(1), suffix: 'ffffff' });
  }

  list() {
    return this.view.catalogue.list({ signal });
  }

  alive(lineage: string, other: string, number = 1) {
    return writeAliveRecords(this.objects, [{ lineage, other, number }], { signal });
  }

  async plan(...lineages: string[]) {
    const requester = { lineages, etcdVersion: '3.6.14', nodes: nodesAt(hosts) };
    return (await this.reader()).plan({ kind: 'latest' }, requester);
  }

  async restored(...lineages: string[]) {
    const plan = await this.plan(...lineages);
    return plan.kind === 'plan' ? `${plan.entry.record.lineage}@${plan.revision}` : plan.reason;
  }

  async warnings(nowMs = second(200)) {
    const [listing, watch] = [await this.list(), new SharedStoreWatch({ nowMs: () => 0 })];
    watch.note({ entries: [] }, 'oak');
    watch.note(listing, 'oak');
    const own = rollbackWarnings(listing.entries, { lineage: 'oak', nowMs });
    return [...watch.active.map(({ warning }) => warning), ...own].filter(Boolean);
  }

  /** Tells whether an unchanged cluster skips its snapshot, and whether it continues its log. */
  async reuses(record: SnapshotRecord) {
    const state = storedLineageState(await this.list(), record.lineage);
    const continued = newestToContinue(state, record, { nowMs: 0, withinMs: Infinity });
    return [newestIfCurrent(state, record) !== null, continued !== null];
  }
}

/** Lineage oak reached revision 20. Then elm was restored from it, and reached revision 110. */
async function restoredOnce(how: object, on = hosts) {
  const store = new Store();
  const oak = await store.take('oak', 10);
  await store.log(oak, 20);
  const parent = { ...parentAt(oak), revision: 20, ...how };
  const elm = await store.take('elm', 100, { parent, ...takenOn(on) });
  await store.log(elm, 110);
  return { store, oak, elm, parent };
}

describe.each([
  ['a rollback', rollback],
  ['a recovery', recovery],
  ['an approved restore', { revision: 15, leftBehind: 'a1b2c3' }],
  ['an automatic restore', {}],
])('S35: after %s', (_, how) => {
  test('no operator and no extra snapshot is needed', async () => {
    const { store, elm } = await restoredOnce(how);
    expect(await store.restored()).toBe('elm@110');
    expect(await store.reuses(elm)).toEqual([true, true]);
  });

  test('reverted machines take a snapshot, and then get their whole history', async () => {
    const { store, oak } = await restoredOnce(how);
    expect(await store.reuses(oak)).toEqual([false, false]);
    const since = await store.revert();
    expect(await store.reuses(since)).toEqual([true, true]);
    await store.log(since, 30);
    expect([await store.restored(), await store.restored('oak')]).toEqual(['oak@30', 'oak@30']);
    await store.alive('oak', 'elm');
    expect([await store.restored(), await store.restored('oak')]).toEqual(['oak@30', 'oak@30']);
    expect(await store.restored('elm')).toBe('ambiguous');
  });

  test('later changes alone lead to a question that shows both', async () => {
    const { store, oak, elm, parent } = await restoredOnce(how);
    await store.log(oak, 25);
    expect(await store.restored('oak')).toMatch(/ambiguous|oak@25/);
    const { message } = await store.plan();
    expect(message).toMatch(
      RegExp(`oak .original. ends at revision 25, .*10:30:25Z.*${oak.id}@latest`),
    );
    expect(message).toMatch(
      RegExp(
        `revision ${parent.revision} of lineage oak. ends at revision 110, .*10:31:50Z.*${elm.id}@latest`,
      ),
    );
  });

  test.each(['oak', 'elm'] as const)('the choice of %s is needed only once', async (name) => {
    const { store, ...records } = await restoredOnce(how);
    await store.log(records.oak, 25);
    await store.take('yew', 300, { parent: { ...parentAt(records[name]), leftBehind: 'a1b2c3' } });
    expect(await store.restored()).toBe('yew@300');
  });

  test('a write of the undone lineage cancels the proof', async () => {
    const { store, elm } = await restoredOnce(how);
    await store.revert();
    expect(await store.reuses(elm)).toEqual([false, false]);
    await store.log(elm, 111);
    expect(await store.restored()).toBe('ambiguous');
  });

  test('an answer from the same addresses cancels the proof', async () => {
    const { store } = await restoredOnce(how);
    await store.revert();
    await store.alive('oak', 'elm');
    await store.alive('elm', 'oak', 2);
    expect(await store.restored()).toBe('ambiguous');
  });

  test('the proof covers several restores, and survives retention', async () => {
    const { store, oak, elm } = await restoredOnce(how);
    await store.take('ash', 200, { parent: { ...parentAt(elm), revision: 110 } });
    const since = await store.revert();
    expect([await store.restored(), await store.restored('oak')]).toEqual(['oak@12', 'oak@12']);
    await store.take('yew', 300, { parent: parentAt(since), ...takenOn(['c1']) });
    for (const { id } of [oak, since]) await store.lose(id);
    expect(await store.restored()).toBe('yew@300');
  });

  test('status names the undone lineage until an operator restores', async () => {
    const { store, elm } = await restoredOnce(how);
    const warningsOf = async (lineage: string, nowMs = second(400)) =>
      rollbackWarnings((await store.list()).entries, { lineage, nowMs }).filter(Boolean);
    const yew = await store.take('yew', 300, { parent: parentAt(await store.revert()) });
    expect(await warningsOf('yew')).toEqual([
      expect.stringMatching(`created lineage elm.*"e2d restore ${elm.id}@latest"`),
    ]);
    expect(await warningsOf('yew', second(8 * 86_400))).toEqual([]);
    await store.take('ash', 400, { parent: { ...parentAt(yew), replaces: 'yew' } });
    expect(await warningsOf('ash')).toEqual([]);
  });

  test('status and the list name the rollback, and no copy', async () => {
    const { store, elm } = await restoredOnce(how);
    await store.alive('oak', 'elm');
    expect(await store.warnings()).toEqual([expect.stringMatching(/two histories.*snapshot save/)]);
    expect(await store.restored()).toBe('ambiguous');
    await store.revert();
    expect(await store.warnings()).toEqual([
      expect.stringMatching(`reverted to before the restore.*"e2d restore ${elm.id}@latest"`),
    ]);
    expect(await store.warnings(second(8 * 86_400))).toEqual([]);
    const list = renderSnapshots(await store.list(), { place: '', nowMs: 0 });
    expect(list).toMatch(/elm +yes +restored from oak/);
    expect(list).toMatch(/oak +no +-/);
  });
});

test('S35: machines that can have quorum alongside a recovered cluster prove nothing', async () => {
  const { store } = await restoredOnce(recovery, ['a1']);
  await store.revert();
  expect([await store.restored(), await store.restored('oak')]).toEqual(['ambiguous', 'ambiguous']);
  expect(await store.restored('elm')).toBe('elm@110');
});

test('S35: a cluster without quorum proves nothing', async () => {
  const { store } = await restoredOnce(rollback);
  store.hasQuorum = false;
  await expect(store.revert()).rejects.toThrow('no quorum');
});

test('S35: a second revert returns to the replacement', async () => {
  const { store, parent } = await restoredOnce(rollback);
  await store.revert();
  await store.take('elm', 110, { parent });
  expect([await store.restored(), await store.restored('oak')]).toEqual(['elm@110', 'elm@110']);
});

test('S35: a replacement by an earlier release can be undone too', async () => {
  const store = new Store();
  const parent = { ...parentAt(await store.take('oak', 10)), ...rollback };
  store.snapshot(100, { lineage: 'elm', parent, ...takenOn(hosts) });
  await store.revert();
  expect([await store.restored(), await store.restored('oak')]).toEqual(['oak@12', 'oak@12']);
});

test('S35: a late or deleted snapshot of the replaced lineage needs no operator', async () => {
  const { store, parent } = await restoredOnce(rollback);
  const late = store.snapshot(20, { lineage: 'oak', suffix: 'ffffff' });
  expect(await store.restored()).toBe('elm@110');
  await store.take('elm', 110, { parent });
  await store.lose(late.id);
  expect(await store.restored()).toBe('elm@110');
});

test('S33: a drill of an ended lineage at the same addresses does not win', async () => {
  const { store, oak } = await restoredOnce(rollback);
  await store.take('drill', 300, { parent: { ...parentAt(oak), leftBehind: 'a1b2c3' } });
  expect([await store.restored(), await store.restored('elm')]).toEqual(['ambiguous', 'elm@110']);
});
