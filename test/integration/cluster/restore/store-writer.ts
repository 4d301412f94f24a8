import type { StoredRevision } from '../../../../machines/backup/change-log-segments.ts';
import type { SnapshotReport, StatusReport } from '../../../../machines/status-report.ts';
import { listChangeLog } from '../../../../src/cluster/backup/change-log/segments/change-log-layout.ts';
import { readChangeLog } from '../../../../src/cluster/backup/change-log/segments/read-change-log.ts';
import { storeRecordIn } from '../../../../src/cluster/backup-only/store-record-file.ts';
import type { MachineMarker } from '../../../../src/cluster/disk/machine-marker.ts';
import { BackupProcess } from '../../../support/backup-process.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { MemoryStore } from '../../../support/memory-store.ts';
import type { S3TestStore } from '../../../support/shelf.ts';
import type { TestNode } from '../../../support/test-node.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** `e2d run` or `e2d backup`, with its own backup store. */
export class StoreWriter {
  readonly name: string;
  readonly process: TestNode | BackupProcess;
  readonly server: S3TestStore['server'];
  readonly shelf: S3TestStore['shelf'];

  constructor(process: TestNode | BackupProcess, { server, shelf }: S3TestStore) {
    this.name = process instanceof BackupProcess ? 'e2d backup' : 'e2d run';
    this.process = process;
    this.server = server;
    this.shelf = shelf;
  }

  until<T>(what: string, probe: () => Promise<T | false | null | undefined>): Promise<T> {
    const explain = async () => {
      const { snapshots, warnings } = await this.process.report();
      return `${JSON.stringify({ snapshots, warnings })}\n${this.process.log.slice(-4_000)}`;
    };
    const timing = { withinMs: 60_000, everyMs: 500 };
    return waitUntil(probe, { what: `${this.name}: ${what}`, ...timing, explain });
  }

  reports(what: string, holds: (backup: SnapshotReport, report: StatusReport) => unknown) {
    return this.until(what, async () => {
      const report = await this.process.report();
      return report.snapshots !== null && Boolean(holds(report.snapshots, report)) && report;
    });
  }

  hasStored(revision: number): Promise<StatusReport> {
    return this.reports(
      `revision ${revision} is stored, and nothing fails`,
      ({ state, failures, changes, health }) =>
        state === 'resting' &&
        failures === 0 &&
        changes?.failures === 0 &&
        (health?.restorableRevision ?? 0) >= revision,
    );
  }

  hasLogged(news: string): Promise<unknown> {
    return this.until(news, async () => this.process.log.includes(`"news":"${news}"`));
  }

  remembers(what: string, holds: (store: MachineMarker['store']) => boolean): Promise<unknown> {
    const { process } = this;
    return process instanceof BackupProcess
      ? this.until(what, async () => holds(await storeRecordIn(process.stateDir).read()))
      : process.hasRecorded(what, ({ store }) => holds(store));
  }

  /** The command gets no credentials. */
  async checkStore(): Promise<unknown> {
    const { process } = this;
    const flags =
      process instanceof BackupProcess
        ? ['--state-dir', process.stateDir]
        : ['--data-dir', process.dataDir];
    return JSON.parse((await callE2d('snapshot', 'check-store', '--json', ...flags)).out);
  }

  /** Reads these revisions from all change logs, in order. */
  async changes(from: number, upTo: number): Promise<StoredRevision[]> {
    const objects = new MemoryStore();
    for (const [key, bytes] of await this.shelf.objects()) objects.put(key, bytes);
    const bounds = { keys: [], signal: new AbortController().signal };
    const found = new Map<number, StoredRevision>();
    for (const record of await this.shelf.snapshots()) {
      const log = await listChangeLog(objects, record, bounds);
      for await (const run of readChangeLog(objects, log, bounds))
        for (const change of run) found.set(change.revision, change);
    }
    return [...found.values()]
      .filter(({ revision }) => revision >= from && revision <= upTo)
      .sort((first, second) => first.revision - second.revision);
  }
}
