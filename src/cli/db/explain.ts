import type { Invocation } from '../command.ts';
import { queryOf, tableNamed, withInspector } from './inspection.ts';

export async function run(invocation: Invocation): Promise<number> {
  return withInspector(invocation, async (inspector) => {
    const query = queryOf(invocation, await tableNamed(invocation, inspector));
    invocation.terminal.out(`It ${query.explain()}.\n`);
  });
}
