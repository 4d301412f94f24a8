import { parse } from 'yaml';
import { z } from 'zod';
import type { RestorePlan } from '../../../../../machines/backup/planner/types.ts';
import type { SnapshotRecord } from '../../../../../machines/backup/snapshot-record.ts';
import { refusalToError } from '../../../../../src/cluster/backup/change-log/follow-plan.ts';
import { parseRestoreRequest } from '../../../../../src/cluster/backup/change-log/point-names.ts';
import { restoreTestKey } from '../../../../../src/cluster/backup/listing/layout.ts';
import { BackupFixture, second } from '../../../../support/built-backup.ts';
import { buildRestoreTest } from '../../../cluster/backup/listing/build-entries.ts';

const [text, number, flag] = [z.string(), z.number(), z.boolean()];
const optionsOf = <Shape extends z.ZodRawShape>(shape: Shape) => z.strictObject(shape).partial();

const snapshotOptions = optionsOf({
  at: number,
  lineage: text,
  ordinal: number,
  raftTerm: number,
  usersMark: text,
  encryptionKeyId: text,
  trigger: z.literal('after-restore'),
  parent: z.strictObject({ lineage: text, snapshotId: text, revision: number }),
  contradiction: z.strictObject({
    snapshotId: text,
    hasMajority: flag,
    isRevert: flag,
    isDisputed: flag,
  }),
});

const planOptions = optionsOf({
  from: text,
  lineages: z.array(text),
  isLineageCertain: flag,
  mayFallBack: flag,
  unusable: z.record(text, text),
  lastSeen: z.strictObject({
    id: text,
    lineage: text,
    revision: number,
    isChosen: z.literal(true).optional(),
  }),
});

/** One backup store, which the commands of a transcript fill and query. */
class Scenario {
  readonly #store = new BackupFixture();
  readonly #snapshots = new Map<string, SnapshotRecord>();

  /** Returns the output of a command. README.md in `transcripts/` lists the commands. */
  async run(line: string): Promise<readonly string[]> {
    const [, command = '', yaml = '{}'] = /^(.*?)(?: (\{.*))?$/.exec(line) ?? [];
    const [verb = '', ...args] = command.split(' ');
    const options: unknown = parse(this.#withIds(yaml));
    if (verb === 'plan') return (await this.#plan(args, options)).map((one) => this.#named(one));
    await this.#change(verb, args, options);
    return [];
  }

  async #change(verb: string, [name = '', ...args]: readonly string[], options: unknown) {
    const store = this.#store;
    const [first = Number.NaN, next = Number.NaN, last = Number.NaN] = args.map(Number);
    if (verb === 'snapshot') {
      const { at = first, ...fields } = snapshotOptions.parse(options);
      const overrides = { ...withoutUndefined(fields), takenAtMs: second(at) };
      return this.#snapshots.set(name, store.snapshot(first, overrides));
    }
    if (verb === 'put') return store.objects.put(this.#withIds(name), args.join(' '));
    if (verb === 'lose') return store.lose(this.#withIds(name));
    const record = this.#snapshot(name);
    switch (verb) {
      case 'log':
        return store.log(record, first);
      case 'catch-up': {
        const seen = { fromMs: second(first), toMs: second(next) };
        return store.segment(record, [{ value: 'late', seen }]);
      }
      case 'record': {
        const kind = z.enum(['idle', 'users', 'gap', 'unverified', 'diverged']).parse(args[0]);
        return store.record(record, { kind, atMs: second(next), upTo: last });
      }
      case 'lose-segment':
        return store.lose(store.segmentKey(record, first));
      case 'foreign-segment': {
        const marks = `-${'f0'.repeat(8)}-${'f1'.repeat(8)}`;
        const key = store.segmentKey(record, first).replace(/(-[0-9a-f]{16}){2}/, marks);
        return store.objects.put(key, 'theirs');
      }
      case 'fail-restore-test': {
        const result = JSON.stringify(buildRestoreTest('failed'));
        return store.objects.put(restoreTestKey(record.id, second(-1_200)), result);
      }
      default:
        throw new Error(`There is no command "${verb}".`);
    }
  }

  async #plan([kind = '', value]: readonly string[], options: unknown): Promise<readonly string[]> {
    const { from, unusable = {}, ...known } = planOptions.parse(options);
    const reader = await this.#store.reader();
    const point =
      kind === 'revision'
        ? ({ kind, revision: Number(value) } as const)
        : kind === 'time'
          ? ({ kind, timeMs: second(Number(value)) } as const)
          : parseRestoreRequest(this.#withIds(kind), reader.listing.entries);
    const request = { ...point, ...(from && { from }) };
    const outcome = await reader.plan(request, {
      lineages: [],
      etcdVersion: '3.6.14',
      unusable: new Map(Object.entries(unusable)),
      ...withoutUndefined(known),
    });
    const listed = [...reader.contents.listedFrom].flatMap(([lineage, id]) =>
      id === '' ? [] : `listed only the logs of ${lineage} from ${id} on`,
    );
    if (outcome.kind === 'plan') return [...describePlan(outcome), ...listed];
    const { code, message, remedy } = refusalToError(outcome, { request });
    return [`refuse ${code}: ${message}`, `remedy: ${remedy}`, ...listed];
  }

  #snapshot(name: string): SnapshotRecord {
    const record = this.#snapshots.get(name);
    if (record === undefined) throw new Error(`There is no snapshot ${name}.`);
    return record;
  }

  #withIds(line: string): string {
    return line.replace(/\$\w+/g, (name) => this.#snapshot(name).id);
  }

  #named(line: string): string {
    return [...this.#snapshots].reduce((done, [name, { id }]) => done.split(id).join(name), line);
  }
}

/** Zod's type allows `undefined` for a missing key, but its result never has that value. */
function withoutUndefined<Options extends object>(options: Options) {
  return options as { [Key in keyof Options]: Exclude<Options[Key], undefined> };
}

function describePlan({ entry, revision, ranges, skipped, warnings }: RestorePlan): string[] {
  const changes = ranges.map(({ snapshotId, first, last }) => `${first}-${last} of ${snapshotId}`);
  const point = revision === null ? 'the snapshot as it is' : `revision ${revision}`;
  return [
    `restore ${point}: ${[entry.id, ...changes].join(' + ')}`,
    ...skipped.map(({ id }) => `may lack the writes of ${id}`),
    ...warnings.map((warning) => `warning: ${warning}`),
  ];
}

/** Runs the commands of a transcript, and returns it with the output that they have now. */
export async function regenerate(transcript: string): Promise<string> {
  let scenario = new Scenario();
  const lines: string[] = [];
  for (const line of transcript.split('\n').filter((one) => !one.startsWith(' '))) {
    lines.push(line);
    if (line.startsWith('# ')) scenario = new Scenario();
    else if (line !== '') lines.push(...(await scenario.run(line)).map((one) => `    ${one}`));
  }
  return lines.join('\n');
}
