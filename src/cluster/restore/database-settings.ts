import type { EtcdSettings } from '../../../machines/desired-state.ts';
import type { ScanBounds } from '../../adapters/etcd/data-dir/bolt-scan.ts';
import { scanRecords } from '../../adapters/etcd/data-dir/database-records.ts';
import { parseClusterRecord } from '../../adapters/etcd/e2d-keys/cluster-record.ts';
import { clusterRecordKey } from '../../adapters/etcd/e2d-keys/keys.ts';

/**
 * Reads the etcd settings from a database's cluster record. That is usually among its oldest keys,
 * so `readKeyAt` would be much slower.
 */
export async function readDatabaseSettings(
  path: string,
  bounds: ScanBounds,
): Promise<EtcdSettings | undefined> {
  let newest = { revision: 0, value: '' };
  await scanRecords(path, bounds, ({ view, keyStart, keyEnd, valueStart, valueEnd, revision }) => {
    if (keyEnd - keyStart !== clusterRecordKey.length || revision < newest.revision) return;
    const bytes = Buffer.from(view.buffer, view.byteOffset, view.byteLength);
    if (bytes.toString('latin1', keyStart, keyEnd) !== clusterRecordKey) return;
    newest = { revision, value: bytes.toString('utf8', valueStart, valueEnd) };
  });
  return parseClusterRecord(newest)?.settings;
}
