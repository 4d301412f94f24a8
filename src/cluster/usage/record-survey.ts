import type { StoredRecord } from '../../adapters/etcd/data-dir/database-records.ts';
import { lastManagersOf } from '../../adapters/kubernetes/likely-writer.ts';

/** Decoding every value would take many times longer than the scan. */
const maxSamples = 200;

/** Collects what the diagnosis needs beyond the size of each key. It keeps no values. */
export class RecordSurvey {
  leasedRecords = 0;
  leasedBytes = 0;
  recordsAfterBackup = 0;
  readonly #samples: { readonly key: string; readonly writer: string | null }[] = [];
  readonly #strideBytes: number;
  readonly #backedUpRevision: number;
  #unsampledBytes = 0;

  constructor(fileBytes: number, backedUpRevision: number) {
    this.#strideBytes = fileBytes / maxSamples;
    this.#backedUpRevision = backedUpRevision;
  }

  add(record: StoredRecord): void {
    if (record.revision > this.#backedUpRevision) this.recordsAfterBackup += 1;
    if (record.hasLease) {
      this.leasedRecords += 1;
      this.leasedBytes += record.storedBytes;
    }
    this.#unsampledBytes += record.storedBytes;
    if (this.#unsampledBytes >= this.#strideBytes) this.#sample(record);
  }

  /** Returns the Kubernetes client that wrote most of the selected keys' bytes, if one did. */
  writerOf(selects: (latin1Key: string) => boolean): string | null {
    const writers = this.#samples.filter(({ key }) => selects(key)).map(({ writer }) => writer);
    const isMost = (name: string | null) =>
      writers.filter((writer) => writer === name).length > writers.length / 2;
    return writers.find(isMost) ?? null;
  }

  #sample({ view, keyStart, keyEnd, valueStart, valueEnd }: StoredRecord): void {
    this.#unsampledBytes %= this.#strideBytes;
    const bytes = Buffer.from(view.buffer, view.byteOffset, view.byteLength);
    const managers = lastManagersOf(bytes.subarray(valueStart, valueEnd));
    const writer = managers && [...new Set(managers.names)].sort().join(' or ');
    this.#samples.push({ key: bytes.toString('latin1', keyStart, keyEnd), writer });
  }
}
