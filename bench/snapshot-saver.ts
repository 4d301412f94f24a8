/**
 * Saves one snapshot of a running etcd to a backup store, and prints the time and memory used as
 * JSON. It runs as a separate process so that its memory can be measured.
 * Usage: `snapshot-saver ETCD-URL STORE-URL [S3-ENDPOINT] [--compress] [--encrypt]`
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { createEtcdEndpoint } from '../src/adapters/etcd/client/create-endpoint.ts';
import { openStore } from '../src/adapters/object-stores/open-store.ts';
import { SnapshotKey } from '../src/cluster/backup/formats/snapshot-key.ts';
import { snapshotSourceOf } from '../src/cluster/backup/snapshots/member-snapshot-source.ts';
import { saveSnapshot } from '../src/cluster/backup/snapshots/save-snapshot.ts';
import { cpuTimer } from '../test/support/cpu-time.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { compress: { type: 'boolean' }, encrypt: { type: 'boolean' } },
});
const [etcdUrl = '', storeUrl = '', s3Endpoint = null] = positionals;
const accessKey = { id: 'bench', secret: 'bench-secret' };
const noS3 = { roleSessionName: null, spacesKey: null };
const store = await openStore(storeUrl, {
  s3: { ...noS3, endpoint: s3Endpoint, accessKey, region: 'us-east-1' },
});
const endpoint = createEtcdEndpoint(etcdUrl);
const { signal } = new AbortController();
// Load and connect both clients first, as in a running e2d.
await endpoint.status();
await store.objects.list('', { signal });

const before = memoryMb('VmRSS');
// Reset the kernel's peak memory counter.
writeFileSync('/proc/self/clear_refs', '5');
const cpuMs = cpuTimer();
const startedAtMs = performance.now();
const record = await saveSnapshot({
  source: snapshotSourceOf(endpoint),
  store,
  describe: {
    lineage: 'bench',
    parent: null,
    requiredSize: 1,
    e2dVersion: 'bench',
    retention: { allMs: 0, hourlyMs: 0, dailyMs: 0, count: null },
    trigger: 'request',
  },
  compression: values.compress ? 'gzip' : 'none',
  key: values.encrypt ? new SnapshotKey(randomBytes(32)) : null,
  past: { newest: null, isInDoubt: false },
  signal,
  wallTime: () => new Date(),
  randomSuffix: () => randomBytes(3).toString('hex'),
});
const tookMs = performance.now() - startedAtMs;
const extraMb = memoryMb('VmHWM') - before;
console.log(JSON.stringify({ tookMs, cpuMs: cpuMs(), extraMb, bytes: record.stored.sizeBytes }));
store.objects.close();
endpoint.close();

function memoryMb(field: string): number {
  const status = readFileSync('/proc/self/status', 'utf8');
  return Number(new RegExp(`${field}:\\s+(\\d+) kB`).exec(status)?.[1]) / 1_024;
}
