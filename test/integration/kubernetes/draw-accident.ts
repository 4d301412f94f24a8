import { SeededRandom } from '../../../src/tools/simulation/seeded-random.ts';
import { type Action, type Field, type Kind, metadataFields } from './accident-kinds.ts';

export type Values = ReadonlyMap<Field, unknown>;

export interface Accident {
  readonly seed: number;
  readonly kind: Kind;
  readonly action: Action;
  /** How a deletion treats the dependents. */
  readonly cascade: 'Background' | 'Foreground' | 'Orphan';
  readonly initial: Values;
  /** What the action changes, and what a colleague changes afterwards. */
  readonly wrong: Values;
  readonly later: Values;
  readonly command: 'undo' | 'undo --overwrite' | 'restore-keys --overwrite';
  /** How the command names the action. */
  readonly by: 'revisions' | 'ID' | 'ID and selection';
}

const allActions = [
  'edit',
  'edit',
  'edit',
  'replace',
  'replace',
  'delete',
  'delete',
  'hold',
] as const;

export function drawAccident(seed: number, all: readonly Kind[]): Accident {
  const random = new SeededRandom(seed);
  const pick = (values: readonly unknown[]) => values[random.integer(0, values.length - 1)];
  const kind = all[seed % all.length]!;
  const fields = [...kind.fields, ...metadataFields];
  const action = random.pick(kind.actions ?? allActions);
  const initial = new Map(
    fields.map((one) => [
      one,
      one.changes && one.changes !== 'never' ? one.values[0] : pick(one.values),
    ]),
  );
  const change = (from: Values, count: number, candidates: readonly Field[]): Values =>
    new Map(
      Array.from({ length: count }, () => {
        const one = random.pick(candidates);
        return [one, pick(one.values.filter((value) => value !== from.get(one)))];
      }),
    );
  const exists = action === 'edit' || action === 'replace';
  const changeable = fields.filter(({ changes }) => changes !== 'never' || action === 'replace');
  const wrong = change(initial, exists ? random.integer(1, 3) : 0, changeable);
  const later = change(
    new Map([...initial, ...wrong]),
    exists ? random.integer(0, 2) : 0,
    fields.filter(({ changes }) => !changes),
  );
  const command = random.chance(0.75)
    ? 'undo'
    : random.pick(['undo --overwrite', 'restore-keys --overwrite'] as const);
  const cascade =
    action === 'delete'
      ? random.pick(['Background', 'Foreground', 'Orphan'] as const)
      : 'Background';
  const isListed = command.startsWith('undo') && !(kind.isRoutine && action === 'edit');
  // Deletions outside a namespace have no writer, so those of other seeds can join the action.
  const byId = kind.isClusterScoped || random.chance(0.3) ? 'ID and selection' : 'ID';
  const by = isListed && random.chance(0.7) ? byId : 'revisions';
  return { seed, kind, action, cascade, initial, wrong, later, command, by };
}

export function describeAccident(accident: Accident): string {
  const { seed, kind, action, cascade, initial, wrong, later, command, by } = accident;
  const text = (values: Values) =>
    JSON.stringify([...values].map(([one, value]) => [one.path, initial.get(one), value]));
  const how = action === 'delete' ? cascade : `${text(wrong)}, later ${text(later)}`;
  return `Seed ${seed}: ${action} ${kind.manifest.kind} ${how}, ${command} by ${by}`;
}

/** Returns the values that the object must have in the end, or null if e2d must refuse. */
export function expectedValues(accident: Accident): Values | null {
  const { kind, action, initial, wrong, later, command } = accident;
  if (kind.refuses?.includes(action)) return null;
  if (kind.needsUid && action === 'replace') return command === 'undo' ? null : initial;
  if ([...wrong.keys()].some(({ changes }) => changes && changes !== 'once')) return null;
  if (command !== 'undo') return initial;
  const isConflict = ([one, value]: readonly [Field, unknown]) =>
    wrong.has(one) && value !== initial.get(one);
  return [...later].some(isConflict) ? null : new Map([...initial, ...later]);
}
