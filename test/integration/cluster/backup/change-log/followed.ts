import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import type { StoredRevision } from '../../../../../machines/backup/change-log-segments.ts';
import type { CoverageRecord } from '../../../../../machines/backup/coverage-records.ts';
import type { FollowedChanges } from '../../../../../machines/backup/snapshot-facts.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import type { EtcdEndpoint } from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { openFileStore } from '../../../../../src/adapters/object-stores/directory/store.ts';
import type { ObjectStore } from '../../../../../src/adapters/object-stores/object-store.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { ContinuousBackup } from '../../../../../src/cluster/backup/change-log/continuous-backup.ts';
import { segmentFilesIn } from '../../../../../src/cluster/backup/change-log/segment-files.ts';
import { listChangeLog } from '../../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { readChangeLog } from '../../../../../src/cluster/backup/change-log/segments/read-change-log.ts';
import { DigestReader } from '../../../../../src/cluster/backup/digests/digest-reader.ts';
import { sealProof } from '../../../../../src/cluster/backup/digests/sealed-proof.ts';
import { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';
import type { Catalogue } from '../../../../../src/cluster/backup/listing/read-catalogue.ts';
import { type EtcdCluster, startEtcdCluster } from '../../../../support/etcd-launcher.ts';
import { waitUntil } from '../../../../support/wait-until.ts';
import { longTimeoutEndpoint } from './patient-endpoint.ts';

const { signal } = new AbortController();
export const key = new SnapshotKey(Buffer.alloc(32, 5));

/** One etcd whose changes after a given revision go to a backup store on disk. */
export class FollowedEtcd {
  readonly #directory: string;
  readonly #nodes: FollowingNode[] = [];
  readonly cluster: EtcdCluster;
  readonly endpoint: EtcdEndpoint;
  readonly client: Etcd3;
  readonly objects: ObjectStore;
  /** The record of the full snapshot. The tests do not need its data. */
  record: SnapshotRecord;

  private constructor(directory: string, cluster: EtcdCluster, store: string) {
    const { clientUrl } = cluster.member(0);
    this.#directory = directory;
    this.cluster = cluster;
    this.endpoint = longTimeoutEndpoint(clientUrl);
    this.client = new Etcd3({
      hosts: clientUrl,
      grpcOptions: { 'grpc.max_receive_message_length': -1 },
    });
    this.objects = openFileStore(store).objects;
    const known = { id: 'full', lineage: 'line', takenAt: new Date().toISOString() };
    const sizes = { stored: { sizeBytes: 1 }, content: { sizeBytes: 1 } };
    this.record = { ...known, ...sizes, revision: 1, encryptionKeyId: key.id } as SnapshotRecord;
  }

  static async start(directory: string): Promise<FollowedEtcd> {
    const store = await mkdtemp(join(directory, 'store-'));
    const etcd = new FollowedEtcd(directory, await startEtcdCluster(1), store);
    await etcd.recordDigest();
    return etcd;
  }

  /** Gives the snapshot's record the digest that etcd has at its revision. */
  async recordDigest(): Promise<void> {
    const { id, revision } = this.record;
    const wanted = { from: revision, upTo: revision, signal };
    const keys = await new DigestReader({ clock: systemClock }).read(this.endpoint, wanted);
    this.record = { ...this.record, digests: sealProof(keys.range(revision, revision), id, key) };
  }

  /** Starts watching and storing changes, as another node would. */
  async node({
    objects = this.objects,
    delayMs = 50,
    endpoint = this.endpoint,
  } = {}): Promise<FollowingNode> {
    const stateDir = await mkdtemp(join(this.#directory, 'state-'));
    const node = new FollowingNode({ ...this, objects, delayMs, endpoint, stateDir });
    this.#nodes.push(node);
    return node;
  }

  async put(name: string, value = name): Promise<void> {
    await this.endpoint.put(name, value);
  }

  /** Waits until etcd's latest revision is stored, and returns all stored revisions. */
  async stored(): Promise<readonly StoredRevision[]> {
    const { revision } = await this.endpoint.status();
    const list = () => listChangeLog(this.objects, this.record, { keys: [key], signal });
    await waitUntil(async () => (await list()).end.revision >= revision, {
      what: `revision ${revision} is stored`,
      withinMs: 30_000,
      everyMs: 20,
    });
    const changeLog = await list();
    const found: StoredRevision[] = [];
    for await (const run of readChangeLog(this.objects, changeLog, { signal })) found.push(...run);
    return found;
  }

  async records(kind: CoverageRecord['kind']): Promise<readonly CoverageRecord[]> {
    const { coverage } = await listChangeLog(this.objects, this.record, { keys: [key], signal });
    return coverage.filter((one) => one.kind === kind);
  }

  /** Stops all nodes, and continues as if a snapshot had been taken now. */
  async newSnapshot(id: string): Promise<void> {
    this.stopNodes();
    const usersMark = (await this.endpoint.usersMark()) ?? '';
    const takenAt = new Date().toISOString();
    const { revision } = await this.endpoint.status();
    this.record = { ...this.record, id, takenAt, revision, usersMark };
    await this.recordDigest();
  }

  stopNodes(): void {
    for (const node of this.#nodes) node.stop();
  }

  async stop(): Promise<void> {
    this.stopNodes();
    this.client.close();
    this.endpoint.close();
    await this.cluster.stop();
  }
}

interface NodeOptions {
  readonly endpoint: EtcdEndpoint;
  readonly record: SnapshotRecord;
  readonly objects: ObjectStore;
  readonly stateDir: string;
  readonly delayMs: number;
}

export class FollowingNode {
  readonly keeper: ContinuousBackup;
  readonly updates: FollowedChanges[] = [];
  readonly problems: string[] = [];
  readonly #abort = new AbortController();
  #storing: Promise<unknown> | null = null;
  readonly #subscription: { unsubscribe(): void };

  constructor({ objects, endpoint, record, stateDir, delayMs }: NodeOptions) {
    const entries = [{ kind: 'e2d', id: record.id, storedBytes: 1, record }];
    const catalogue = { store: { objects }, list: async () => ({ entries }) } as unknown;
    const open = async () => ({ catalogue: catalogue as Catalogue, keys: [key] });
    const onProblem = (message: string) => this.problems.push(message);
    const run = { id: crypto.randomUUID(), witnessed: new Set<string>() };
    this.keeper = new ContinuousBackup({
      clock: systemClock,
      files: segmentFilesIn(stateDir),
      config: { backupDelayMs: delayMs, isCompacting: false },
      reader: new DigestReader({ clock: systemClock, runOf: () => run }),
      open,
      onProblem,
    });
    this.#subscription = this.keeper
      .follow({ snapshotId: record.id, endpoint })
      .subscribe((update) => {
        this.updates.push(update);
        this.#store();
      });
  }

  /** Uploads as the chart does: one upload at a time, with a retry after a failure. */
  #store(): void {
    if (this.#storing !== null || !this.updates.at(-1)?.waits || this.#abort.signal.aborted) return;
    this.#storing = this.keeper.store(this.#abort.signal).then(
      () => {
        this.#storing = null;
      },
      (error: unknown) => {
        this.problems.push(String(error));
        this.#storing = null;
        setTimeout(() => this.#store(), 50).unref();
      },
    );
  }

  /** Stops the node. Changes that it has not uploaded yet are lost with it. */
  stop(): void {
    this.#subscription.unsubscribe();
    this.#abort.abort();
  }
}
