import type { Invocation } from '../command.ts';
import { table } from '../output/table.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { plainRow, queryOf, tableNamed, withInspector } from './inspection.ts';

export async function run(invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  const limit = Number(commandFlag('limit', invocation));
  return withInspector(invocation, async (inspector) => {
    const found = await tableNamed(invocation, inspector);
    const query = queryOf(invocation, found);
    const rows = (await query.limit(limit).all()).map(plainRow);
    if (isOn('json', invocation)) {
      terminal.out(`${JSON.stringify(rows, null, 2)}\n`);
      return;
    }
    const { key, columns } = found.table;
    const names = [key, ...Object.keys(columns).filter((name) => name !== key)];
    const cells = rows.map((row) => names.map((name) => cell(row[name])));
    const total = rows.length < limit ? rows.length : await query.count();
    terminal.out(`${table(names, cells).join('\n')}\n`);
    if (total > rows.length)
      terminal.err(`Showing ${rows.length} of ${total} rows. Raise --limit to see more.\n`);
  });
}

function cell(value: unknown): string {
  if (value === undefined) return '-';
  if (value instanceof Date) return value.toISOString();
  const isNested =
    Array.isArray(value) || Object.getPrototypeOf(Object(value)) === Object.prototype;
  return isNested ? JSON.stringify(value) : String(value);
}
