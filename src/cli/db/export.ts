import type { Invocation } from '../command.ts';
import { plainRow, queryOf, tableNamed, withInspector } from './inspection.ts';

export async function run(invocation: Invocation): Promise<number> {
  return withInspector(invocation, async (inspector) => {
    const query = queryOf(invocation, await tableNamed(invocation, inspector));
    for await (const row of query) invocation.terminal.out(`${JSON.stringify(plainRow(row))}\n`);
  });
}
