import { createReadStream, readdirSync, readFileSync, truncateSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { openFileStore } from '../../../src/adapters/object-stores/directory/store.ts';
import { readMerged } from '../../../src/cluster/backup/change-log/segments/merged-format.ts';
import { parseMergedName } from '../../../src/cluster/backup/change-log/segments/merged-names.ts';
import { keyFromFile } from '../../../src/cluster/backup/formats/snapshot-key.ts';
import { ShutdownLog } from '../../../src/cluster/backup/listing/shutdown-log.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { readFixture, unpack } from './releases.ts';

describe.each([
  { release: 'f56dfbdd4', merged: ['1 true', '2 true'], firstStop: ['claim'] },
  { release: 'def9c09b5', merged: ['1 true', '2 true'], firstStop: ['claim'] },
  { release: 'b13c2c379', merged: ['1 true', '2 true'], firstStop: ['claim'] },
  { release: 'd58f1403', merged: ['1 true', '2 true'], firstStop: ['claim', 'record'] },
  { release: '1e7bd644', merged: ['1 true', '2 true', '1 false'], firstStop: ['claim', 'record'] },
])('the backup store of $release', ({ release, merged, firstStop }) => {
  const { node, snapshots, ticks } = readFixture(release, 'contents.json');
  let directory: string;
  let store: string;

  beforeEach(() => {
    directory = unpack(release, 'store', temporaryDirectory('compatibility'));
    store = join(directory, 'store');
  });

  /** Only the second lineage is encrypted. */
  async function readMergedObjects() {
    const key = await keyFromFile(join(directory, 'snapshot.key'));
    const names = readdirSync(store, { recursive: true, encoding: 'utf8' });
    return Promise.all(
      names
        .filter((name) => /-(merged|index)-/.test(name))
        .map(async (name) => {
          const path = join(store, name);
          const content = await readMerged(
            createReadStream(path),
            name.includes(node.lineage) ? key : null,
          );
          const originals = content.index.segments.map((one) => join(dirname(path), one.name));
          return { ...parseMergedName(basename(name))!, ...content, originals };
        }),
    );
  }

  // Readers fall back to the original segments, so a restore would not notice an unreadable object.
  test('every merged object and index opens whole', async () => {
    const objects = await readMergedObjects();
    expect(new Set(objects.map(({ level, hasCopies }) => `${level} ${hasCopies}`))).toEqual(
      new Set(merged),
    );
    for (const { level, hasCopies, index, copies, originals } of objects) {
      expect(index.segments.filter(({ isIndexed }) => isIndexed)).toHaveLength(12 ** level);
      expect(index.puts.map(([key]) => key)).toContain('/app/tick');
      expect(copies.map((copy) => Buffer.from(copy).toString('hex'))).toEqual(
        originals.map((path) => (hasCopies ? readFileSync(path, 'hex') : '')),
      );
    }
  });

  test('a lookup finds every write in the copies and indexes', async () => {
    for (const { hasCopies, originals } of await readMergedObjects()) {
      if (hasCopies) for (const path of originals) truncateSync(path, 30);
    }
    const { exit, out, err } = await callE2d(
      ...['snapshot', 'log', '--key', '/app/tick', '--since', '100y', '--json'],
      ...['--snapshot-backup-url', `file://${store}`],
      ...['--snapshot-encryption-key-file', join(directory, 'snapshot.key')],
    );
    expect(exit, err).toBe(0);
    // The line that marks the rollback has no revision.
    const revisionsOf = (lines: { revision?: number }[]) =>
      lines.flatMap(({ revision }) => revision ?? []);
    expect(revisionsOf(JSON.parse(`[${out.trim().split('\n')}]`))).toEqual(revisionsOf(ticks));
  });

  test('S29: the shutdown reports, records and claims open whole', async () => {
    const bounds = { signal: new AbortController().signal };
    const kinds = [];
    for (const lineage of [snapshots[0].lineage, node.lineage]) {
      const log = new ShutdownLog(openFileStore(store).objects, lineage, bounds);
      const shutdown = await log.latest();
      const read: Record<string, unknown> = {
        claim: shutdown.claim,
        record: await log.recordOf(shutdown),
        member: (await log.reportsOf(shutdown))[0],
      };
      for (const [file, { key }] of shutdown.files) {
        const [kind = ''] = file.split(/\W/);
        expect(read[kind]).toMatchObject(JSON.parse(readFileSync(join(store, key), 'utf8')));
        kinds.push(kind);
      }
    }
    expect(kinds).toEqual([...firstStop, 'member', 'record']);
  });
});
