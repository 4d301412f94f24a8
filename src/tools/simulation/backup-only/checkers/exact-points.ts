import {
  describePointInTime,
  type PointInTime,
} from '../../../../../machines/backup/point-in-time.ts';
import { isE2dEntry } from '../../../../../machines/backup/snapshot-order.ts';
import { textOf } from '../../../../base/errors/e2d-error.ts';
import type { BackupReader } from '../../../../cluster/backup/listing/backup-reader.ts';
import type { Keyspace } from '../../etcd/keyspace.ts';
import { SeededRandom } from '../../seeded-random.ts';
import type { TrueHistory } from '../history.ts';
import { openBackup, requesterOf, restore } from '../stored-backup.ts';
import { type BackupWorld, observeEveryMs } from '../world.ts';
import type { BackupChecker, Report } from './backup-checker.ts';

/** e2d promises times to the second. */
const toleranceMs = 1_000 + observeEveryMs;
const checkEveryMs = 60_000;
const samples = 8;

/** S26: a point that the planner accepts restores exactly what the cluster had then. */
export class ExactPointsChecker implements BackupChecker {
  /** The number of points that were restored and compared. */
  restoredCount = 0;
  readonly #world: BackupWorld;
  readonly #report: Report;
  readonly #random: SeededRandom;

  constructor(world: BackupWorld, report: Report) {
    this.#world = world;
    this.#report = report;
    this.#random = new SeededRandom(world.random.integer(0, 2 ** 31));
  }

  async check(): Promise<void> {
    if (this.#world.time.nowMs() % checkEveryMs === 0) await this.checkSample();
  }

  async checkSample(): Promise<void> {
    const { store } = this.#world;
    if (store.entries.length === 0) return;
    const backup = await openBackup(this.#world);
    const stored = store.entries.filter(isE2dEntry).map(({ record }) => record);
    await this.#checkPoint({ kind: 'latest' }, null, backup);
    for (let left = samples; left > 0; left -= 1) {
      const { lineage, revision } = this.#random.pick(stored);
      const named = this.#random.chance(0.5) ? lineage : null;
      const point = { kind: 'revision', revision: revision + this.#random.integer(0, 30) } as const;
      await this.#checkPoint(point, named, backup);
      await this.#checkPoint({ kind: 'time', timeMs: this.#anyTimeMs() }, named, backup);
      await this.#checkPoint({ kind: 'time', timeMs: this.#timeNearRestoreMs() }, null, backup);
    }
  }

  #anyTimeMs(): number {
    return this.#world.epochMs + this.#random.integer(0, this.#world.time.nowMs());
  }

  #timeNearRestoreMs(): number {
    const clusters = [...this.#world.lineages.values()].flatMap((one) => [...one.clusters]);
    const { startedMs } = this.#random.pick(clusters);
    return this.#world.epochMs + startedMs + this.#random.integer(-20_000, 10_000);
  }

  async #checkPoint(point: PointInTime, named: string | null, backup: BackupReader) {
    const plan = await backup.plan(point, requesterOf(named));
    if (plan.kind === 'refusal' || !isE2dEntry(plan.entry)) return;
    const { lineage } = plan.entry.record;
    const request = `${describePointInTime(point)}, planned in lineage ${lineage},`;
    const keyspace = await restore(plan, backup, this.#world).catch((error: unknown) => {
      this.#report('S26', `${request} cannot be restored: ${textOf(error)}`);
      return null;
    });
    if (keyspace === null) return;
    this.restoredCount += 1;
    const truth = this.#world.lineages.get(lineage);
    const sources = [...(truth?.clusters ?? [])].filter((one) =>
      this.#world.historiesOf(one).some((history) => this.#hadThen(history, point, keyspace)),
    );
    const atMs =
      point.kind === 'time' ? point.timeMs - this.#world.epochMs : Number.POSITIVE_INFINITY;
    if (sources.some(({ startedMs }) => startedMs - toleranceMs <= atMs)) return;
    // In a lineage that continued across a rollback, the history that the cluster kept counts.
    const [first] = truth?.clusters ?? [];
    if (sources.some((one) => one !== first))
      return void this.#world.knownRisks.add('unseen-rollback');
    // S35: an operator may ask for an unverified revision by its number, and is warned of a second
    // history. A member that has skipped writes has one too.
    const histories = [...(truth?.clusters ?? [])].flatMap((one) => this.#world.historiesOf(one));
    if (plan.isDoubtful && point.kind === 'revision' && histories.length > 1) return;
    const result = `revision ${keyspace.revision}, whose keys the cluster did not have then`;
    this.#report('S26', `${request} restores ${result}`);
  }

  #hadThen(history: TrueHistory, point: PointInTime, keyspace: Keyspace): boolean {
    if (point.kind === 'revision' && point.revision !== keyspace.revision) return false;
    const state = history.states.get(keyspace.revision);
    if (state === undefined || !history.has(keyspace)) return false;
    if (point.kind !== 'time') return true;
    const atMs = point.timeMs - this.#world.epochMs;
    return state.sinceMs - toleranceMs <= atMs && atMs <= state.untilMs + toleranceMs;
  }
}
