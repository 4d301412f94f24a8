import { expect, test } from 'vitest';
import { StoreWaits } from '../../../../../src/cluster/backup/reports/store-waits.ts';
import { MemoryStore } from '../../../../support/memory-store.ts';

test('an upload is slow while the backup store takes no data, and is logged once', async () => {
  let nowMs = 0;
  const waits = new StoreWaits({ nowMs: () => nowMs });
  const logged: string[] = [];
  const warningAfter = (seconds: number) => {
    nowMs += seconds * 1_000;
    logged.push(...waits.logEvents().map(({ news }) => news));
    return waits.warning();
  };
  async function* slowBody() {
    for (const text of ['a', 'b']) {
      expect(warningAfter(60)).toBeNull();
      yield Buffer.from(text);
    }
  }
  const store = new MemoryStore();
  store.create = async (_key, body) => {
    for await (const _ of body) {
      expect(warningAfter(9)).toBeNull();
      expect(warningAfter(33)).toContain('42s to write "key"');
    }
    expect(warningAfter(10)).toContain('10s');
    throw new Error('refused');
  };
  const upload = waits.watch(store).create('key', slowBody(), new AbortController());
  await expect(upload).rejects.toThrow('refused');
  expect([warningAfter(60), logged]).toEqual([null, ['store.slow']]);
});

test('a slow answer is reported until a quick one follows, or for 20 s', async () => {
  let nowMs = 0;
  const waits = new StoreWaits({ nowMs: () => nowMs });
  const store = waits.watch(new MemoryStore());
  const answerAfter = (seconds: number) => {
    const listing = store.list('', new AbortController());
    nowMs += seconds * 1_000;
    return listing;
  };
  await answerAfter(12);
  nowMs += 19_000;
  expect(waits.warning()).toContain('12s to list');
  nowMs += 1_000;
  expect(waits.warning()).toBeNull();
  await answerAfter(12);
  await answerAfter(1);
  expect(waits.warning()).toBeNull();
});
