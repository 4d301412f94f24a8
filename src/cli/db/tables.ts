import type { InspectedTable } from '../../e2db/inspect.ts';
import type { Invocation } from '../command.ts';
import { table } from '../output/table.ts';
import { isOn } from '../own-flags.ts';
import { withInspector } from './inspection.ts';

export async function run(invocation: Invocation): Promise<number> {
  const { argument, terminal } = invocation;
  return withInspector(invocation, async (inspector) => {
    const namespaces = argument === undefined ? await inspector.namespaces() : [argument];
    const found: (InspectedTable & { readonly rows: number })[] = [];
    for (const namespace of namespaces) {
      for (const one of await inspector.tables(namespace)) {
        found.push({ ...one, rows: await one.find().count() });
      }
    }
    if (isOn('json', invocation))
      terminal.out(`${JSON.stringify(found.map(tableJson), null, 2)}\n`);
    else terminal.out(render(found, argument));
  });
}

function tableJson({
  namespace,
  name,
  rows,
  table: { version, key, columns, indexes },
}: TableInfo) {
  const described = Object.entries(columns).map(([column, { kind, traits }]) => {
    const { optional = false, encrypted = false } = traits;
    return { name: column, type: kind.name, optional, encrypted };
  });
  return { namespace, name, version, rows, key, columns: described, indexes };
}

type TableInfo = InspectedTable & { readonly rows: number };

function render(found: readonly TableInfo[], namespace: string | undefined): string {
  if (found.length === 0) {
    const subject =
      namespace === undefined ? 'There are no e2db' : `The namespace ${namespace} has no`;
    return `${subject} tables in this etcd.\n`;
  }
  const rows = found.map(({ table: { key, columns, indexes, version }, ...one }) => [
    ...[one.namespace, one.name, String(one.rows), String(version)],
    Object.entries(columns)
      .map(([name, { traits }]) => columnLabel(name, name === key, traits.encrypted === true))
      .join(', '),
    indexes.map(({ name, unique }) => (unique ? `${name} (unique)` : name)).join(', '),
  ]);
  const header = ['NAMESPACE', 'TABLE', 'ROWS', 'VERSION', 'COLUMNS', 'INDEXES'];
  return `${table(header, rows, ['INDEXES', 'VERSION', 'COLUMNS']).join('\n')}\n`;
}

function columnLabel(name: string, isKey: boolean, isEncrypted: boolean): string {
  if (isKey) return `${name} (key)`;
  return isEncrypted ? `${name} (encrypted)` : name;
}
