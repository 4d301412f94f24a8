import { expect, test } from 'vitest';
import { DatabaseItself } from '../../../src/e2db/database.ts';
import * as e2db from '../../../src/e2db/index.ts';
import { Lease } from '../../../src/e2db/lease.ts';
import { Query } from '../../../src/e2db/query.ts';
import { Counter } from '../../../src/e2db/sequence.ts';
import { TableHandle } from '../../../src/e2db/table-handle.ts';
import { calls } from '../../support/e2db-calls.ts';

const classes = { DatabaseItself, Lease, Query, Sequence: Counter, TableHandle };

/** Exports and methods that send no request. */
const offline = [
  'Column bigint boolean bytes date integer json list number object serial table text E2dbError',
  'above and atLeast atMost below like matches not oneOf or startsWith',
  'DatabaseItself.close DatabaseItself.sequence TableHandle.find',
  'Query.explain Query.limit Query.orderBy Query.skip',
].flatMap((line) => line.split(' '));

/** A method of the class that the public `Sequence` interface does not have. */
const internal = ['Sequence.advancePast'];

test('the failover test covers every public call of e2db', () => {
  const methods = Object.entries(classes).flatMap(([name, { prototype }]) =>
    Reflect.ownKeys(prototype)
      .filter((key) => key !== 'constructor')
      .map((key) => `${name}.${String(key)}`),
  );
  const tested = Object.keys(calls).map((name) => name.split(' ')[0]);
  const known = new Set([...tested, ...offline, ...internal]);
  const missing = [...Object.keys(e2db), ...methods].filter((name) => !known.has(name));
  expect(missing, 'add these to test/support/e2db-calls.ts').toEqual([]);
});
