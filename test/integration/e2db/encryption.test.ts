import { randomBytes } from 'node:crypto';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  above,
  type EncryptionKeys,
  integer,
  open,
  startsWith,
  table,
  text,
} from '../../../src/e2db/index.ts';
import { toBytes } from '../../../src/e2db/keys.ts';
import { openStore } from '../../../src/e2db/store.ts';
import { allPairs } from '../../support/e2db-audit.ts';
import { oneEtcd } from '../../support/one-etcd.ts';

const { url, namespace } = oneEtcd();

const patients = table(
  {
    id: text().primary(),
    email: text().encrypted().unique(),
    ward: integer().encrypted().index(),
    note: text().encrypted().optional(),
    name: text(),
  },
  { indexes: [['ward', 'name']] },
);
const secret = { email: 'ada@example.org', ward: 987_654_321, note: 'very ill, very secret' };
const ada = { id: 'a', name: 'Ada', ...secret };
const [k1, k2] = [randomBytes(32), randomBytes(32)];

async function openPatients(ns: string, encryption: EncryptionKeys) {
  const db = await open({ etcd: url(), namespace: ns, tables: { patients }, encryption });
  onTestFinished(() => db.close());
  return db;
}

const first = { use: 'k1', keys: { k1 } };

describe('encrypted columns', () => {
  test('never reach etcd in plain text, with any write method', async () => {
    const ns = namespace();
    const db = await openPatients(ns, first);
    const input = { ...ada };
    expect(await db.patients.insert(input)).toEqual(ada);
    expect(input).toEqual(ada);
    await db.patients.update('a', { name: 'Ada L.' });
    await db.patients.upsert({ ...ada, name: 'Countess' });
    await db.tx((t) => t.patients.update('a', { ward: ada.ward }));
    await db.patients.find({ name: 'Countess' }).update({ name: 'Ada' });
    expect(await db.patients.find().all()).toEqual([ada]);
    const pairs = await allPairs(url(), ns);
    const all = Buffer.concat(pairs.flatMap(({ key, value }) => [toBytes(key), value]));
    for (const plain of Object.values(secret).map(String)) {
      for (const form of ['utf8', 'hex', 'base64'] as const) {
        const written = Buffer.from(plain).toString(form);
        expect(all.includes(written.replaceAll('=', '').slice(0, -2)), written).toBe(false);
      }
    }
  });

  test('support only equality queries', async () => {
    const db = await openPatients(namespace(), first);
    await db.patients.insert(ada);
    await db.patients.insert({ ...ada, id: 'b', email: 'b@example.org' });
    const { email, ward } = secret;
    expect(await db.patients.find({ email }).all()).toEqual([ada]);
    expect(db.patients.find({ email }).explain()).toBe('reads patients by the index email');
    expect(await db.patients.find({ ward, name: 'Ada' }).count()).toBe(2);
    expect(db.patients.find({ ward, name: startsWith('A') }).explain()).toContain('ward+name');
    const again = db.patients.insert({ ...ada, id: 'c' });
    await expect(again).rejects.toThrow('patients already has a row with the same email.');
    await expect(db.patients.find({ ward: above(1) }).all()).rejects.toThrow('ward is encrypted');
    await expect(db.patients.find({ email: startsWith('a') }).all()).rejects.toThrow('encrypted');
    await expect(
      db.patients
        .find()
        .orderBy('ward' as never)
        .all(),
    ).rejects.toThrow('it is encrypted');
    expect(() => table({ id: text().primary().encrypted() })).toThrow('cannot be encrypted');
  });

  test('detect a value that was modified or moved from another row or column', async () => {
    const ns = namespace();
    const db = await openPatients(ns, first);
    await db.patients.insert(ada);
    await db.patients.insert({ ...ada, id: 'b', email: 'b@example.org', ward: 1, note: 'well' });
    const pairs = await allPairs(url(), ns);
    const rowOf = (id: string) =>
      pairs.find(({ key }) => new RegExp(`/row/patients[.]\\d+/${id}$`).test(key));
    const [one, other] = [rowOf('a'), rowOf('b')].map((pair) => JSON.parse(String(pair?.value)));
    const store = openStore(url(), 5_000);
    onTestFinished(() => store.close());
    const flipped = Buffer.from(other.note.sealed, 'base64');
    flipped[0] = ~flipped.readUInt8(0);
    const forged = [
      { ...other, note: one.note },
      { ...other, note: other.email },
      { ...other, note: 'in the clear' },
      { ...other, note: { ...other.note, sealed: flipped.toString('base64') } },
    ];
    for (const value of forged.map((row) => JSON.stringify(row))) {
      await store.transact({ checks: [], success: [{ put: rowOf('b')?.key ?? '', value }] });
      const code = await db.patients.get('b').then(String, (problem) => problem.code);
      expect(['encryption', 'damaged']).toContain(code);
    }
  });

  test('can be rotated to a new key by a program that has both keys', async () => {
    const ns = namespace();
    const old = await openPatients(ns, first);
    await old.patients.insert(ada);
    const both = { k1, k2 };
    const db = await openPatients(ns, { use: 'k2', keys: both });
    await db.patients.insert({ ...ada, id: 'b', email: 'b@example.org' });
    const again = db.patients.insert({ ...ada, id: 'c' });
    await expect(again).rejects.toMatchObject({ code: 'exists' });
    expect(await db.encryptAnew()).toBe(1);
    expect(await db.encryptAnew()).toBe(0);
    const later = await openPatients(ns, { use: 'k2', keys: { k2 } });
    expect(await later.patients.find({ email: ada.email }).all()).toEqual([ada]);
    await expect(old.patients.get('a')).rejects.toThrow('key k2 was not provided');
    await expect(openPatients(ns, first)).rejects.toThrow('key k2 was not provided');
  });

  test('are also rotated in large tables that the program does not declare', async () => {
    const ns = namespace();
    const tables = { letters: table({ id: integer().primary(), body: text().encrypted() }) };
    const openLetters = async (encryption: EncryptionKeys) => {
      const db = await open({ etcd: url(), namespace: ns, tables, encryption });
      onTestFinished(() => db.close());
      return db;
    };
    const body = 'x'.repeat(40_000);
    const letters = Array.from({ length: 50 }, (_, id) => ({ id, body }));
    await (await openLetters(first)).letters.insertMany(letters);
    const db = await openPatients(ns, { use: 'k2', keys: { k1, k2 } });
    expect(await db.encryptAnew()).toBe(50);
    const later = await openLetters({ use: 'k2', keys: { k2 } });
    expect(await later.letters.find().all()).toEqual(letters);
  });

  test('require a 32-byte key', async () => {
    const none = open({ etcd: url(), namespace: namespace(), tables: { patients } });
    await expect(none).rejects.toThrow(
      'patients.email is encrypted, but no encryption keys were provided.',
    );
    const short = { use: 'k', keys: { k: new Uint8Array(16) } };
    await expect(openPatients(namespace(), short)).rejects.toThrow('must be 32 bytes long');
  });
});
