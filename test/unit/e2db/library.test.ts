import { join } from 'node:path';
import { rolldown } from 'rolldown';
import { expect, expectTypeOf, test } from 'vitest';
import {
  bigint,
  bytes,
  date,
  json,
  type KeyOf,
  list,
  type NewRowOf,
  type OrderedOf,
  object,
  type RowOf,
  serial,
  text,
} from '../../../src/e2db/index.ts';
import { describeTable, table, tableOf } from '../../../src/e2db/table.ts';
import { projectDirectory } from '../../architecture/project-files.ts';

test('the library loads no daemon code and only three packages', async () => {
  const external = [/^@grpc\//, 'etcd3', 'rxjs'];
  const input = join(projectDirectory, 'src/e2db/index.ts');
  const bundled = await rolldown({ input, external, platform: 'node', tsconfig: false });
  const { output } = await bundled.generate({ format: 'esm' });
  const [{ imports, moduleIds }] = output;
  const own = join(projectDirectory, 'src/e2db/');
  expect(output).toHaveLength(1);
  expect(moduleIds.filter((id) => !id.startsWith(own) && !id.startsWith('\0'))).toEqual([]);
  const packages = imports.filter((name) => !name.startsWith('node:')).sort();
  expect(packages).toEqual(['@grpc/grpc-js', 'etcd3', 'rxjs']);
});

const columns = {
  id: serial(),
  name: text().unique(),
  born: date().default(() => new Date(0)),
  size: bigint().optional().encrypted(),
  homes: list(object({ street: text(), photo: bytes().optional() })),
};

test('types follow from the columns', () => {
  type Home = { readonly street: string; readonly photo?: Uint8Array | undefined };
  expectTypeOf<RowOf<typeof columns>>().toEqualTypeOf<{
    readonly id: number;
    readonly name: string;
    readonly born: Date;
    readonly size?: bigint | undefined;
    readonly homes: readonly Home[];
  }>();
  expectTypeOf<NewRowOf<typeof columns>>().toEqualTypeOf<{
    readonly id?: number | undefined;
    readonly name: string;
    readonly born?: Date | undefined;
    readonly size?: bigint | undefined;
    readonly homes: readonly Home[];
  }>();
  expectTypeOf<KeyOf<typeof columns>>().toEqualTypeOf<number>();
  expectTypeOf<OrderedOf<typeof columns>>().toEqualTypeOf<'id' | 'name' | 'born'>();
  const free = { any: json() };
  expectTypeOf<object>().not.toExtend<NewRowOf<typeof free>>();
});

test('modifiers inside a nested column are refused, because they would have no effect', () => {
  // @ts-expect-error
  expect(() => object({ ssn: text().encrypted() })).toThrow('cannot be encrypted');
  // @ts-expect-error
  expect(() => list(text().optional().encrypted())).toThrow('cannot be encrypted');
  // @ts-expect-error
  expect(() => object({ id: serial() })).toThrow('cannot be primary');
  // @ts-expect-error
  expect(() => list(text().unique())).toThrow('cannot be unique');
  // @ts-expect-error
  expect(() => list(text().index())).toThrow('cannot be indexed');
});

test('a table can be rebuilt from its stored description', () => {
  const declared = table(columns, { indexes: [['name', 'born']], version: 3 });
  const stored = JSON.parse(JSON.stringify(describeTable(declared)));
  expect(describeTable(tableOf(stored))).toEqual(stored);
});
