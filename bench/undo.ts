/**
 * Measures the list of `e2d undo` on a synthetic change log of `--minutes N` (60) with 200 writes a
 * second. Of 100 writes, 90 are of Leases, 7 of Pods and 3 of the status of Deployments. A person
 * edits one Deployment a minute.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { StoredRevision } from '../machines/backup/change-log-segments.ts';
import type { SnapshotRecord } from '../machines/backup/snapshot-record.ts';
import { openFileStore } from '../src/adapters/object-stores/directory/store.ts';
import { BusyLog, saveEmptySnapshot } from '../test/support/busy-backup.ts';
import { fileTestStore } from '../test/support/shelf.ts';
import { parsePositive, printTable, type Row } from './compare.ts';
import { measureCommand } from './measure-command.ts';

const [rate, segmentSeconds] = [200, 5];
const minutes = parsePositive(process.argv, '--minutes', 60);

function writeOf(index: number, atMs: number): readonly [key: string, value: string] {
  const isEdit = index % (60 * rate) === 30 * rate + 99;
  const share = index % 100;
  const resource = share < 90 ? 'leases' : share < 97 ? 'pods' : 'deployments';
  const name = isEdit ? `edited-${index}` : `object-${index % 5_000}`;
  const manager = isEdit
    ? { manager: 'kubectl-edit' }
    : { manager: 'agent', subresource: 'status' };
  const managedFields = [{ ...manager, time: new Date(atMs).toISOString() }];
  const fields = Array.from({ length: resource === 'leases' ? 5 : 80 }, (_, at) => [
    `field${at}`,
    `value of ${name}`,
  ]);
  const object = {
    apiVersion: 'v1',
    kind: 'Any',
    metadata: { name, managedFields },
    spec: Object.fromEntries(fields),
    status: { index },
  };
  return [`/registry/${resource}/team/${name}`, JSON.stringify(object)];
}

async function storeLog(record: SnapshotRecord, directory: string): Promise<void> {
  const log = new BusyLog(record, null);
  for (let index = 0; index < minutes * 60 * rate;) {
    const changes: StoredRevision[] = [];
    for (; changes.length < rate * segmentSeconds; index++) {
      const atMs = Date.parse(record.takenAt) + 1_000 + (index * 1_000) / rate;
      const [key, value] = writeOf(index, atMs);
      // The objects existed before the snapshot.
      if (!log.keys.has(key))
        log.keys.set(key, {
          kind: 'put',
          key: Buffer.from(key),
          value: Buffer.of(),
          createRevision: 1,
          version: 1,
        });
      changes.push({ ...log.put(key, value), seen: { fromMs: atMs, toMs: atMs } });
    }
    const [name, bytes] = await log.segment(changes);
    await mkdir(dirname(join(directory, name)), { recursive: true });
    await writeFile(join(directory, name), bytes);
  }
  const problems = await log.compact(openFileStore(directory).objects);
  if (problems.length > 0) throw new Error(problems.join('\n'));
}

const { directory, shelf, remove } = fileTestStore();
try {
  const record = await saveEmptySnapshot(openFileStore(directory), null);
  await storeLog(record, directory);
  const list = async (count: number) => {
    const since = new Date(Date.parse(record.takenAt) + (minutes - count) * 60_000).toISOString();
    const use = await measureCommand([
      'undo',
      '--all',
      '--since',
      since,
      '--state-dir',
      directory,
      ...shelf.access,
    ]);
    const edits = use.stdout.match(/kubectl-edit/g)?.length;
    if (edits !== count) throw new Error(`Listed ${edits} of ${count} edits:\n${use.stdout}`);
    return use;
  };
  const row = (measure: string, value: number, unit: string, limit: number): Row => ({
    ...{ measure, unit, e2d: [value], reference: null },
    ...{ goal: `under ${limit} ${unit}`, met: (measured) => measured < limit },
  });
  const recentMinutes = Math.min(5, minutes);
  const [recent, all] = [await list(recentMinutes), await list(minutes)];
  printTable([
    row(`list the last ${recentMinutes} minutes`, recent.wallS, 's', 10),
    row('its CPU time', recent.cpuS, 's', 10),
    row(`peak resident memory to list ${minutes} minutes`, all.peakMb, 'MB', 400),
    row('its longest silence', all.silenceS, 's', 10),
  ]);
} finally {
  remove();
}
