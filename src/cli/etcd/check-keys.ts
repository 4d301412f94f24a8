import type { RestorePlan } from '../../../machines/backup/planner/types.ts';
import type { E2dEntry } from '../../../machines/backup/snapshot-order.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { linkedTo } from '../../base/clock/deadline.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { requirePlan } from '../../cluster/backup/change-log/follow-plan.ts';
import type {
  DifferingKeys,
  Held,
  KeySource,
} from '../../cluster/backup/key-history/differing-keys.ts';
import { printableKey } from '../../cluster/backup/key-history/key-names.ts';
import { BackupReader } from '../../cluster/backup/listing/backup-reader.ts';
import { restoreTargetFor } from '../../cluster/backup/listing/restorable-points.ts';
import type { OpenSnapshots } from '../../cluster/backup/open-snapshots.ts';
import { streamSourceOf } from '../../cluster/backup/snapshots/member-snapshot-source.ts';
import { withProgress } from '../../cluster/backup/snapshots/snapshot-source.ts';
import { openGuardedStream } from '../../cluster/backup/snapshots/stall-guard.ts';
import { recordedDatabase } from '../../cluster/backup/snapshots/verify-database.ts';
import type { ByteProgress } from '../output/byte-progress.ts';
import { table } from '../output/table.ts';
import type { YamlOptions } from '../snapshot/render-yaml.ts';

interface Reading {
  readonly name: string;
  readonly progress: ByteProgress;
  readonly signal: AbortSignal;
}

/** etcd may answer a request from memory while its file is damaged, so this reads the file. */
export async function memberSource(endpoint: EtcdEndpoint, reading: Reading): Promise<KeySource> {
  const { name, progress, signal } = reading;
  return {
    revision: (await endpoint.status({ signal, isPatient: true })).revision,
    async *database() {
      const link = linkedTo(signal);
      try {
        // It must have every write that another member had when its revision was noted.
        await endpoint.linearizableRead({ signal, isPatient: true });
        const guard = { signal: link.signal, cancel: link.abort, timers: systemClock };
        const { totalBytes, chunks } = await openGuardedStream(streamSourceOf(endpoint), guard);
        const what = `Reading ${name}`;
        yield* withProgress(chunks, (doneBytes) => progress.show({ what, doneBytes, totalBytes }));
      } catch (error) {
        throw link.signal.aborted ? link.signal.reason : error;
      } finally {
        link.abort(undefined);
        link.release();
      }
    },
  };
}

/** Reads the history that a snapshot is in, up to its last write. */
export async function historySource(
  { id, record }: E2dEntry,
  snapshots: OpenSnapshots,
  { name, progress, signal }: Reading,
): Promise<KeySource> {
  const backup = await BackupReader.open(snapshots, { signal });
  const seeker = restoreTargetFor(record.lineage, backup);
  const request = { kind: 'latest', from: id } as const;
  const plan: RestorePlan = await requirePlan(backup, { request, seeker, isReadOnly: true });
  const entry = plan.entry as E2dEntry;
  const onProgress = (doneBytes: number) =>
    progress.show({ what: `Reading the ${name}`, doneBytes, totalBytes: entry.storedBytes });
  return {
    revision: plan.revision ?? entry.record.revision,
    database: () => recordedDatabase(entry, snapshots, { signal, onProgress }),
    changes: () => backup.changes(plan.ranges, { inParts: true }),
  };
}

/** The keys that differ, with the names of the members and backups that each column stands for. */
export interface KeyListing extends DifferingKeys {
  readonly columns: readonly (readonly string[])[];
}

/** Names each distinct value of a key with a letter, because even its hash can reveal it. */
function lettersOf(held: readonly Held[]): readonly (string | undefined)[] {
  const marks = held.map((state) => (state === 'later' ? undefined : state?.mark));
  const distinct = [...new Set(marks.filter((mark) => mark !== undefined))];
  return marks.map((mark) => (mark ? String.fromCharCode(65 + distinct.indexOf(mark)) : undefined));
}

export function keysAsJson({ columns, count, renumbered, keys }: KeyListing) {
  const listed = keys.map(({ key, held }) => ({
    key: Buffer.from(key, 'latin1').toString('base64'),
    states: held.map((state, index) =>
      state === null || state === 'later'
        ? { kind: state ?? 'missing' }
        : { kind: 'present', value: lettersOf(held)[index], revision: state.revision },
    ),
  }));
  return { columns, count, renumbered, listed };
}

/** `values` is null unless the operator has asked for them. */
export async function renderKeys(
  { columns, count, renumbered, keys }: KeyListing,
  values: YamlOptions | null,
): Promise<readonly string[]> {
  const others =
    renumbered === 0
      ? []
      : [
          `Keys that have the same value but a different revision: ${renumbered}. Skipped writes cause this.`,
        ];
  if (count === 0) return ['', 'No current key is missing or has another value.', ...others];
  const rows = keys.map(({ key, held }) => [
    printableKey(key),
    ...held.map((state, index) => {
      if (state === null) return 'missing';
      if (state === 'later') return 'written later';
      return `value ${lettersOf(held)[index]}, revision ${state.revision}`;
    }),
  ]);
  return [
    '',
    `Keys that are missing or have different values: ${count}`,
    ...table(['KEY', ...columns.map((names) => names.join(', '))], rows),
    ...(count > keys.length
      ? [`Only ${keys.length} are listed. --verbose lists up to 1,000.`]
      : []),
    ...others,
    ...(values ? await renderValues(keys, values) : ['To see the values, add --values.']),
  ];
}

async function renderValues(keys: DifferingKeys['keys'], options: YamlOptions): Promise<string[]> {
  const { renderYamlDiff } = await import('../snapshot/render-yaml.ts');
  const lines: string[] = [];
  for (const { key, held } of keys) {
    const letters = lettersOf(held);
    const values = held.flatMap((state, index) =>
      state && state !== 'later' && letters.indexOf(letters[index]) === index ? [state.value] : [],
    );
    const [first, ...others] = values;
    const diffs = others.map((after, index) => ({
      title: `- value A, + value ${String.fromCharCode(66 + index)}`,
      before: first,
      after,
    }));
    if (diffs.length === 0) diffs.push({ title: '+ value A', before: undefined, after: first });
    for (const { title, ...sides } of diffs) {
      const diff = await renderYamlDiff(sides, options);
      lines.push(
        '',
        `${printableKey(key)} (${title}):`,
        ...diff.map((line) => `    ${sanitize(line)}`),
      );
    }
  }
  return lines;
}
