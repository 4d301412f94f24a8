import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import type { StoredEvent, StoredRevision } from '../../machines/backup/change-log-segments.ts';
import type { Proof } from '../../machines/backup/digests.ts';
import type { SnapshotRecord } from '../../machines/backup/snapshot-record.ts';
import { createEtcdEndpoint } from '../../src/adapters/etcd/client/create-endpoint.ts';
import type { ObjectStore, OpenStore } from '../../src/adapters/object-stores/object-store.ts';
import { segmentKey } from '../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { Compactor } from '../../src/cluster/backup/change-log/segments/compactor.ts';
import {
  eventLine,
  jsonLine,
  revisionLine,
} from '../../src/cluster/backup/change-log/segments/event-lines.ts';
import { chunksOf } from '../../src/cluster/backup/change-log/segments/fetch-segments.ts';
import {
  type ChangeLogBase,
  RunningHash,
} from '../../src/cluster/backup/change-log/segments/running-hash.ts';
import { encrypt } from '../../src/cluster/backup/formats/encryption.ts';
import { gzipStored } from '../../src/cluster/backup/formats/gzip.ts';
import type { SnapshotKey } from '../../src/cluster/backup/formats/snapshot-key.ts';
import { snapshotSourceOf } from '../../src/cluster/backup/snapshots/member-snapshot-source.ts';
import {
  type SaveSnapshotOptions,
  saveSnapshot,
} from '../../src/cluster/backup/snapshots/save-snapshot.ts';
import { startEtcdCluster } from './etcd-launcher.ts';

const { signal } = new AbortController();
const resources = ['pods', 'leases', 'events', 'configmaps', 'endpointslices'];

/** Saves a snapshot of a new, empty etcd, and returns its record. */
export async function saveEmptySnapshot(
  store: OpenStore,
  key: SnapshotKey | null,
): Promise<SnapshotRecord> {
  const cluster = await startEtcdCluster(1);
  try {
    return await saveSnapshotOf(cluster.member(0).clientUrl, { store, key, compression: 'none' });
  } finally {
    await cluster.stop();
  }
}

/** Saves a snapshot of a running etcd, and returns its record. */
async function saveSnapshotOf(
  url: string,
  options: Pick<SaveSnapshotOptions, 'store' | 'key' | 'compression'>,
): Promise<SnapshotRecord> {
  const endpoint = createEtcdEndpoint(url);
  try {
    return await saveSnapshotFrom(snapshotSourceOf(endpoint), options);
  } finally {
    endpoint.close();
  }
}

export function saveSnapshotFrom(
  source: SaveSnapshotOptions['source'],
  options: Pick<SaveSnapshotOptions, 'store' | 'key' | 'compression' | 'onScanned'>,
): Promise<SnapshotRecord> {
  return saveSnapshot({
    source,
    ...options,
    describe: {
      lineage: 'busy',
      parent: null,
      requiredSize: 1,
      e2dVersion: 'test',
      retention: { allMs: 0, hourlyMs: 0, dailyMs: 0, count: null },
      trigger: 'request',
    },
    past: { newest: null, isInDoubt: false },
    signal,
    wallTime: () => new Date(),
    randomSuffix: () => '123456',
  });
}

/** Makes up the change log of a busy Kubernetes cluster, without etcd and without files. */
export class BusyLog {
  readonly start: ChangeLogBase;
  /** The keys that exist after the last change. */
  readonly keys = new Map<string, StoredEvent & { readonly kind: 'put' }>();
  readonly #key: SnapshotKey | null;
  readonly #hash: RunningHash;
  #revision: number;
  #nowMs: number;

  constructor({ id, lineage, revision, takenAt }: SnapshotRecord, key: SnapshotKey | null) {
    this.start = { snapshotId: id, lineage, revision };
    this.#key = key;
    this.#hash = RunningHash.from(this.start, key);
    this.#revision = revision;
    this.#nowMs = Date.parse(takenAt) + 1_000;
  }

  put(name: string, value: Uint8Array | string): StoredRevision {
    const { createRevision = this.#revision + 1, version = 0 } = this.keys.get(name) ?? {};
    const bytes = { key: Buffer.from(name, 'latin1'), value: Buffer.from(value) };
    const event = { kind: 'put', ...bytes, createRevision, version: version + 1 } as const;
    this.keys.set(name, event);
    return this.#revisionOf(event);
  }

  delete(name: string): StoredRevision {
    this.keys.delete(name);
    return this.#revisionOf({ kind: 'delete', key: Buffer.from(name, 'latin1') });
  }

  /** Changes one of `keyCount` keys. Values have 300 bytes, of which 64 do not compress. */
  anyChange(keyCount: number): StoredRevision {
    const noise = createHash('sha512').update(String(this.#revision)).digest();
    const at = noise.readUInt32BE() % keyCount;
    const name = `/registry/${resources[at % resources.length]}/team-${at % 47}/object-${at}`;
    if (this.keys.has(name) && noise.readUInt8(4) < 8) return this.delete(name);
    return this.put(name, Buffer.concat([noise, Buffer.alloc(236, 'metadata')]));
  }

  /** Encodes the next segment, as a node would store it. */
  async segment(
    changes: readonly StoredRevision[],
    proof?: Proof,
  ): Promise<readonly [string, Buffer]> {
    const hash = this.#hash;
    const { lineage, snapshotId: snapshot } = this.start;
    const [first, before] = [hash.revision + 1, hash.point.mark];
    let text = jsonLine({ version: 1, lineage, snapshot, first, before: hash.digest });
    for (const change of changes) {
      text += revisionLine(change);
      for (const line of change.events.map(eventLine)) {
        hash.add(change.revision, line);
        text += `${line}\n`;
      }
    }
    hash.seal();
    const events = changes.reduce((sum, change) => sum + change.events.length, 0);
    text += jsonLine({ last: hash.revision, after: hash.digest, events, proof });
    const name = { first, last: hash.revision, before, after: hash.point.mark };
    const key = segmentKey(this.start, { ...name, seenMs: changes.at(-1)?.seen.toMs ?? 0 });
    this.#nowMs += 5_000;
    return [key, await this.#encrypted(gzipSync(text, { level: 3 }))];
  }

  /** Makes every merge that is due, as a node that has just started would. Returns its problems. */
  async compact(objects: ObjectStore, maxMerges = Infinity): Promise<readonly string[]> {
    const problems: string[] = [];
    const onProblem = (message: string) => problems.push(message);
    const parts = { objects, start: this.start, key: this.#key, onStored: () => {}, onProblem };
    await new Compactor(parts).run({ signal, maxMerges });
    return problems;
  }

  #revisionOf(event: StoredEvent): StoredRevision {
    this.#revision += 1;
    const seen = { fromMs: this.#nowMs, toMs: this.#nowMs };
    return { revision: this.#revision, seen, leases: [], events: [event] };
  }

  async #encrypted(packed: Buffer): Promise<Buffer> {
    if (this.#key === null) return packed;
    const encrypted = encrypt(chunksOf([packed]), { key: this.#key, plainBytes: packed.length });
    const parts: Buffer[] = [];
    for await (const chunk of gzipStored(encrypted)) parts.push(Buffer.from(chunk));
    return Buffer.concat(parts);
  }
}
