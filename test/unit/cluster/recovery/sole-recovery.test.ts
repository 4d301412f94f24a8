import { expect, test, vi } from 'vitest';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { Catalogue } from '../../../../src/cluster/backup/listing/read-catalogue.ts';
import {
  checkSoleRecovery,
  type SoleRecoveryOptions,
} from '../../../../src/cluster/recovery/sole-recovery.ts';
import { MemoryStore } from '../../../support/memory-store.ts';

const { signal } = new AbortController();
const refusalFor = (name: string) => ({
  code: 'E2D_RESTORE_REFUSED',
  remedy: expect.stringContaining(`ignore ${name}`),
});

function setUp() {
  const store = new MemoryStore();
  const warn = vi.fn();
  const recover = vi.fn(async () => undefined);
  const check = (name: string, changes: Partial<SoleRecoveryOptions> = {}) =>
    checkSoleRecovery({
      lineage: 'oak',
      node: { name, clientUrl: `http://${name}:2379` },
      ignored: null,
      commandIgnoring: (rival) => `ignore ${rival}`,
      withObjects: (work) => work(store),
      warn,
      signal,
      ...changes,
    });
  const endWith = async (name: string, code: string) => {
    const error = new E2dError('The command ended.', { code });
    const run = await check(name);
    await expect(run(() => Promise.reject(error))).rejects.toBe(error);
  };
  return { store, warn, recover, check, endWith };
}

test('S15: of two recoveries that passed the check, only one runs', async () => {
  const { store, check, recover } = setUp();
  const runners = [await check('a'), await check('b')];
  expect(store.keys).toEqual([]);
  const results = await Promise.allSettled(runners.map((run) => run(recover)));
  expect(results).toMatchObject([{ status: 'fulfilled' }, { reason: refusalFor('a') }]);
  expect(recover).toHaveBeenCalledOnce();
});

test('S15: an unfinished recovery blocks other nodes until an operator names it', async () => {
  const { check, endWith, recover } = setUp();
  await endWith('a', 'E2D_RESTORE_UNFINISHED');
  // The node refuses a repeated command because it is still recovering.
  await endWith('a', 'E2D_RESTORE_REFUSED');
  for (const ignored of [null, 'c'])
    await expect(check('b', { ignored })).rejects.toMatchObject(refusalFor('a'));
  await (await check('b', { lineage: 'elm' }))(recover);
  await (await check('b', { ignored: 'a' }))(recover);
  expect(recover).toHaveBeenCalledTimes(2);
});

test('an ended recovery blocks nothing, even if objects cannot be deleted', async () => {
  const { store, check, endWith, recover, warn } = setUp();
  store.fail('remove', 'E2D_STORE_LOCKED');
  await endWith('a', 'E2D_RESTORE_FAILED');
  await endWith('b', 'E2D_RESTORE_REFUSED');
  await (await check('c'))(recover);
  expect(warn).not.toHaveBeenCalled();
  await (await check('a'))(recover);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('http://c:2379')]]);
  const listing = await new Catalogue(store.open()).list({ signal });
  expect(listing).toMatchObject({ names: [], problems: [], unknown: [] });
});

test('S28: a damaged claim can be overridden', async () => {
  const { store, check, recover } = setUp();
  store.put('e2d.recovery/oak/00000001/claim.json', '{');
  await expect(check('a')).rejects.toMatchObject(refusalFor('unknown'));
  await (await check('a', { ignored: 'unknown' }))(recover);
  expect(recover).toHaveBeenCalledOnce();
});

test.each([
  ['list', 'E2D_STORE_UNREACHABLE'],
  ['create', 'E2D_STORE_DENIED'],
] as const)('S19: recovers with a warning if the store fails to %s', async (operation, code) => {
  const { store, check, recover, warn } = setUp();
  store.fail(operation, code);
  await (await check('a'))(recover);
  expect(recover).toHaveBeenCalledOnce();
  expect(warn).toHaveBeenCalledOnce();
});
