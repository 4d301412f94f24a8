import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openWithStore } from '../../../src/e2db/database.ts';
import {
  above,
  atMost,
  type Filter,
  integer,
  oneOf,
  open,
  or,
  type RowOf,
  startsWith,
  table,
  text,
} from '../../../src/e2db/index.ts';
import { expectConsistentIndexes, interceptedStore, isWrite } from '../../support/e2db-audit.ts';
import { oneEtcd } from '../../support/one-etcd.ts';
import { randomRuns } from '../../support/samples.ts';

const { url, namespace } = oneEtcd();

const columns = {
  id: text().primary(),
  group: text().index(),
  badge: integer().optional().unique(),
  size: integer(),
};
const items = table(columns, { indexes: [['group', 'size']] });
type Item = RowOf<typeof columns>;

/** A minimal in-memory model of the same table. */
class Model {
  readonly rows = new Map<string, Item>();

  all(): Item[] {
    return [...this.rows.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  upsert(row: Item): string {
    const other = this.all().find(({ id, badge }) => id !== row.id && badge === row.badge);
    if (row.badge !== undefined && other !== undefined) return 'exists';
    this.rows.set(row.id, row);
    return 'done';
  }
}

const ids = fc.constantFrom('', 'a', 'b', 'ab', 'a\0', 'c');
const groups = fc.constantFrom('x', 'y', 'xy');
const sizes = fc.integer({ min: -2, max: 12 });
const rowOf = fc
  .record({ id: ids, group: groups, size: sizes, badge: fc.option(fc.nat(3), { nil: undefined }) })
  .map(({ badge, ...row }): Item => (badge === undefined ? row : { ...row, badge }));

const queries: readonly (readonly [Filter<Item>, (row: Item) => boolean])[] = [
  [{}, () => true],
  [{ group: 'x' }, ({ group }) => group === 'x'],
  [{ group: 'x', size: above(3) }, ({ group, size }) => group === 'x' && size > 3],
  [{ size: atMost(9), group: startsWith('x') }, (row) => row.size <= 9 && row.group[0] === 'x'],
  [{ badge: undefined }, ({ badge }) => badge === undefined],
  [{ badge: atMost(2) }, ({ badge }) => badge !== undefined && badge <= 2],
  [{ badge: oneOf([1, 2]) }, ({ badge }) => badge === 1 || badge === 2],
  [{ id: above('a') }, ({ id }) => id > 'a'],
  [or({ id: 'a' }, { group: 'y' }), ({ id, group }) => id === 'a' || group === 'y'],
];

type Step =
  | { readonly do: 'insert' | 'upsert'; readonly row: Item }
  | { readonly do: 'delete' | 'get'; readonly id: string }
  | {
      readonly do: 'find';
      readonly query: number;
      readonly order: keyof Item;
      readonly down: boolean;
    };

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ do: fc.constantFrom('insert' as const, 'upsert' as const), row: rowOf }),
  fc.record({ do: fc.constantFrom('delete' as const, 'get' as const), id: ids }),
  fc.record({
    do: fc.constant('find' as const),
    query: fc.nat(queries.length - 1),
    order: fc.constantFrom('id' as const, 'size' as const, 'group' as const, 'badge' as const),
    down: fc.boolean(),
  }),
);

interface Tables {
  readonly items: Awaited<ReturnType<typeof openItems>>['items'];
}

async function openItems(ns: string) {
  return open({ etcd: url(), namespace: ns, tables: { items } });
}

const codeOf = ({ code }: { readonly code: string }) => code;

/** Applies one step to the table and returns the result as JSON. */
async function applyToTable(db: Tables, one: Step): Promise<string> {
  const result = async () => {
    if ('row' in one) {
      const write = one.do === 'insert' ? db.items.insert(one.row) : db.items.upsert(one.row);
      return write.then(() => 'done', codeOf);
    }
    if ('id' in one) return one.do === 'get' ? db.items.get(one.id) : db.items.delete(one.id);
    const [filter = {}] = queries[one.query] ?? [];
    const found = db.items.find(filter);
    return [
      await found.orderBy(one.order, one.down ? 'descending' : 'ascending').all(),
      await found.count(),
    ];
  };
  return JSON.stringify((await result()) ?? null);
}

function applyToModel(model: Model, one: Step): string {
  const result = () => {
    if ('row' in one) {
      const isTaken = one.do === 'insert' && model.rows.has(one.row.id);
      return isTaken ? 'exists' : model.upsert(one.row);
    }
    if ('id' in one) return one.do === 'get' ? model.rows.get(one.id) : model.rows.delete(one.id);
    const found = model.all().filter(queries[one.query]?.[1] ?? (() => false));
    const sortValue = (row: Item) => row[one.order] ?? Number.NEGATIVE_INFINITY;
    const sorted = found.sort((a, b) => {
      if (sortValue(a) === sortValue(b)) return a.id < b.id ? -1 : 1;
      return sortValue(a) < sortValue(b) ? -1 : 1;
    });
    return [one.down ? sorted.reverse() : sorted, found.length];
  };
  return JSON.stringify(result() ?? null, (_, value) => value);
}

const sortedJson = (text: string) =>
  JSON.stringify(JSON.parse(text), (_, value) =>
    Object(value) === value && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort())
      : value,
  );

test('a table behaves like the in-memory model, and its indexes stay consistent', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 40 }), async (steps) => {
      const ns = namespace();
      const db = await openItems(ns);
      const model = new Model();
      for (const one of steps) {
        expect(sortedJson(await applyToTable(db, one))).toBe(sortedJson(applyToModel(model, one)));
      }
      db.close();
      await expectConsistentIndexes(url(), ns, { items });
    }),
    { numRuns: randomRuns(80) },
  );
});

/** A committed transaction: its revision, its steps and their results. */
interface CommittedTx {
  readonly revision: number;
  readonly steps: readonly Step[];
  readonly seen: readonly string[];
}

/** Runs transactions in sequence, as one program would, and records them. */
async function runTransactions(
  ns: string,
  transactions: readonly (readonly Step[])[],
): Promise<CommittedTx[]> {
  let revision = 0;
  const store = interceptedStore(url(), async (request, next) => {
    const response = await next();
    if (isWrite(request) && response.held) revision = response.revision;
    return response;
  });
  const log = table({ id: text().primary() });
  const db = await openWithStore(store, { namespace: ns, tables: { items, log } });
  const history: CommittedTx[] = [];
  for (const steps of transactions) {
    let seen: string[] = [];
    await db.tx(async (t) => {
      seen = [];
      for (const one of steps) seen.push(sortedJson(await applyToTable(t, one)));
      // Force a write, because a read-only transaction has no revision of its own.
      await t.log.upsert({ id: `${Math.random()}` });
    });
    history.push({ revision, steps, seen });
  }
  db.close();
  return history;
}

describe('concurrent transactions of several programs', () => {
  const cannotFail = (one: Step) =>
    !('row' in one) || (one.do === 'upsert' && one.row.badge === undefined);
  const transaction = fc.array(step.filter(cannotFail), { minLength: 2, maxLength: 6 });
  const program = fc.array(transaction, { minLength: 6, maxLength: 6 });

  test('are serializable', async () => {
    await fc.assert(
      fc.property(fc.array(program, { minLength: 4, maxLength: 4 }), async (programs) => {
        const ns = namespace();
        const histories = await Promise.all(programs.map((one) => runTransactions(ns, one)));
        const all = histories.flat().sort((a, b) => a.revision - b.revision);
        const model = new Model();
        for (const { steps, seen } of all) {
          expect(seen).toEqual(steps.map((one) => sortedJson(applyToModel(model, one))));
        }
        const db = await openItems(ns);
        expect(await db.items.find().orderBy('id').all()).toEqual(model.all());
        db.close();
      }),
      { numRuns: randomRuns(24) },
    );
  });

  test('let only one insert a unique value', async () => {
    const ns = namespace();
    const programs = await Promise.all(Array.from({ length: 5 }, () => openItems(ns)));
    onTestFinished(() => {
      for (const db of programs) db.close();
    });
    const inserts = programs.map((db, at) =>
      db.items.insert({ id: `${at}`, group: 'x', size: 1, badge: 1 }).then(() => 'done', codeOf),
    );
    expect((await Promise.all(inserts)).sort()).toEqual(
      [...Array(4).fill('exists'), 'done'].sort(),
    );
    await expectConsistentIndexes(url(), ns, { items });
  });

  test('lose no increment', async () => {
    const ns = namespace();
    const programs = await Promise.all(Array.from({ length: 4 }, () => openItems(ns)));
    onTestFinished(() => {
      for (const db of programs) db.close();
    });
    const [first] = programs;
    await first?.items.insert({ id: 'a', group: 'x', size: 0 });
    const increment = (db: (typeof programs)[number]) =>
      db.tx(async (t) => {
        const size = (await t.items.get('a'))?.size ?? 0;
        await t.items.update('a', { size: size + 1 });
      });
    await Promise.all(programs.flatMap((db) => [increment(db), increment(db), increment(db)]));
    expect((await first?.items.get('a'))?.size).toBe(12);
  });
});
