import { Etcd3, type IOptions, Range } from 'etcd3';
import { firstValueFrom, take, toArray } from 'rxjs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { integer, open, serial, table, text } from '../../../src/e2db/index.ts';
import { waitUntilEtcdHealthy } from '../../support/etcd-launcher.ts';
import { oneEtcd } from '../../support/one-etcd.ts';
import { waitUntil } from '../../support/wait-until.ts';

const { etcd, url, namespace } = oneEtcd();

const people = table({ id: serial(), name: text().unique(), team: text().index(), age: integer() });
const ada = { name: 'Ada', team: 'core', age: 36 };

async function openPeople(ns = namespace(), connection: string | IOptions = url()) {
  const options = { namespace: ns, tables: { people }, patienceMs: 30_000 };
  const db = await open({ etcd: connection, ...options });
  onTestFinished(() => db.close());
  return db;
}

describe('a watch', () => {
  test('reports rows that enter, change in and leave the query', async () => {
    const db = await openPeople();
    await db.people.insert(ada);
    const seen: string[] = [];
    const results: number[] = [];
    const watch = db.people.find({ team: 'core' }).watch();
    const live = db.people.find({ age: 1 }).live();
    const both = watch.subscribe((change) => seen.push(change.type));
    both.add(live.subscribe((rows) => results.push(rows.length)));
    onTestFinished(() => both.unsubscribe());
    const isReady = () => seen.length === 1 && results.length === 1;
    await waitUntil(isReady, { what: 'both watches have started', withinMs: 5_000, everyMs: 5 });
    await db.people.insert({ ...ada, name: 'x', team: 'x' });
    await db.people.update(2, { team: 'core' });
    await db.people.update(1, { age: 1 });
    // A live query merges changes that arrive together.
    await expect.poll(() => results).toEqual([0, 1]);
    await db.people.update(1, { team: 'x' });
    await db.people.delete(2);
    const hasAllChanges = () => seen.length >= 5 && results.length >= 3;
    await waitUntil(hasAllChanges, { what: 'all changes are seen', withinMs: 5_000, everyMs: 5 });
    expect(seen).toEqual(['reset', 'added', 'changed', 'removed', 'removed']);
    expect(results).toEqual([0, 1, 1]);
  });

  test('resumes from a revision, and resets if that revision is unavailable', async () => {
    const db = await openPeople();
    await db.people.insert(ada);
    const [reset] = await firstValueFrom(db.people.find().watch().pipe(take(1), toArray()));
    const since = reset?.revision ?? 0;
    await db.people.update(1, { age: 1 });
    await db.people.update(1, { age: 2 });
    const query = db.people.find();
    const later = await firstValueFrom(query.watch({ since }).pipe(take(3), toArray()));
    expect(later).toMatchObject([{ row: ada }, { row: { age: 1 } }, { row: { age: 2 } }]);
    const client = new Etcd3({ hosts: url() });
    onTestFinished(() => client.close());
    const last = later[2]?.revision ?? 0;
    await client.kv.compact({ revision: last });
    const afterCompaction = await firstValueFrom(query.watch({ since }));
    expect(afterCompaction).toMatchObject({ type: 'reset', rows: [{ age: 2 }] });
    // The change is still in the history, but the row's previous value is compacted.
    const left = await firstValueFrom(db.people.find({ age: 1 }).watch({ since: last }));
    expect(left).toMatchObject({ type: 'reset', rows: [] });
    // An etcd restored from a backup may not have reached that revision.
    const fromFuture = await firstValueFrom(query.watch({ since: last + 1_000_000 }));
    expect(fromFuture).toMatchObject({ type: 'reset', rows: [{ age: 2 }] });
  });

  test('repeats all changes of a transaction when resumed from one of them', async () => {
    const db = await openPeople();
    const query = db.people.find();
    const revisions: number[] = [];
    const subscription = query.watch().subscribe(({ revision }) => revisions.push(revision));
    onTestFinished(() => subscription.unsubscribe());
    // A transaction before the first read would be part of the reset, and not a change.
    await waitUntil(() => revisions.length > 0, { what: 'the watch has started', withinMs: 5_000 });
    await db.tx((t) => t.people.insertMany([ada, { ...ada, name: 'Bob' }]));
    const since = await waitUntil(() => revisions[1], {
      what: 'a change is seen',
      withinMs: 5_000,
    });
    const again = await firstValueFrom(query.watch({ since }).pipe(take(2), toArray()));
    expect(again).toMatchObject([{ row: { name: 'Ada' } }, { row: { name: 'Bob' } }]);
  });

  test('resets when resumed from a revision with another schema version', async () => {
    const ns = namespace();
    const old = await openPeople(ns);
    await old.people.insert(ada);
    const { revision: since } = await firstValueFrom(old.people.find().watch());
    await old.people.delete(1);
    await old.people.insert({ ...ada, name: 'Bob' });
    const next = { people: table(people.columns, { version: 2 }) };
    const db = await open({ etcd: url(), namespace: ns, tables: next });
    onTestFinished(() => db.close());
    const first = await firstValueFrom(db.people.find().watch({ since }));
    expect(first).toMatchObject({ type: 'reset', rows: [{ name: 'Bob' }] });
  });

  test('survives an etcd crash and misses no change', async () => {
    const db = await openPeople();
    const seen: string[] = [];
    const watch = db.people.find().watch();
    const subscription = watch.subscribe((change) => seen.push(change.type));
    onTestFinished(() => subscription.unsubscribe());
    await waitUntil(() => seen.length === 1, {
      what: 'the watch has started',
      withinMs: 5_000,
      everyMs: 5,
    });
    await etcd().kill();
    const insert = db.people.insert(ada);
    etcd().restart();
    await waitUntilEtcdHealthy(etcd());
    await insert;
    await db.people.update(1, { age: 1 });
    const hasAllChanges = () => seen.length === 3;
    await waitUntil(hasAllChanges, { what: 'all changes are seen', withinMs: 20_000, everyMs: 20 });
    expect(seen).toEqual(['reset', 'added', 'changed']);
  });

  test('renews its auth token, and fails when read permission is revoked', async () => {
    const client = new Etcd3({ hosts: url() });
    const range = Range.prefix('/e2db/');
    const role = await client.role('app').create();
    await role.grant({ permission: 'Readwrite', range });
    for (const [user, of] of Object.entries({ root: 'root', app: 'app' })) {
      await (await client.user(user).create('secret')).addRole(of);
    }
    await client.auth.authEnable();
    client.close();
    const hosts = url();
    const auth = { username: 'app', password: 'secret' };
    const ns = namespace();
    const db = await openPeople(ns, { hosts, auth });
    const seen: string[] = [];
    const watch = db.people.find().watch();
    const subscription = watch.subscribe({
      next: ({ type }) => seen.push(type),
      error: ({ code }) => seen.push(code),
    });
    onTestFinished(() => subscription.unsubscribe());
    const waitForEvents = (count: number) =>
      waitUntil(() => seen.length === count, { what: `${count} are seen`, withinMs: 20_000 });
    await waitForEvents(1);
    // etcd keeps auth tokens in memory, so a restart invalidates them.
    await restart();
    await (await openPeople(ns, { hosts, auth })).people.insert(ada);
    await waitForEvents(2);
    const root = new Etcd3({ hosts, auth: { ...auth, username: 'root' } });
    await root.role('app').revoke({ permission: 'Readwrite', range });
    root.close();
    await restart();
    await waitForEvents(3);
    expect(seen).toEqual(['reset', 'added', 'etcd']);
  });

  async function restart(): Promise<void> {
    await etcd().kill();
    etcd().restart();
    await waitUntilEtcdHealthy(etcd());
  }
});
