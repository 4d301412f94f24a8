import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { inParallel } from '../../../src/base/clock/in-parallel.ts';
import { SeededRandom } from '../../../src/tools/simulation/seeded-random.ts';
import type { KubernetesObject, Manifest } from '../../support/kubernetes/api-client.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { Operator, read, write } from '../../support/kubernetes/operator.ts';
import {
  definition,
  type Field,
  type Kind,
  kinds,
  metadataFields,
  secretKind,
} from './accident-kinds.ts';

type Values = ReadonlyMap<Field, unknown>;

interface Accident {
  readonly seed: number;
  readonly kind: Kind;
  readonly action: 'edit' | 'replace' | 'delete';
  readonly initial: Values;
  /** What the action changes, and what a colleague changes afterwards. */
  readonly wrong: Values;
  readonly later: Values;
  readonly command: 'undo' | 'undo --overwrite' | 'restore-keys --overwrite';
}

type Result = 'written' | 'patched' | 'refused';

/** Returns the seeds of `TEST_UNDO_SEEDS`, such as `1-500`, or else the given ones. */
export function undoSeeds(usual: readonly number[]): readonly number[] {
  const range = process.env['TEST_UNDO_SEEDS'];
  if (range === undefined) return usual;
  const [first = 1, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
}

/** Causes one random accident for each seed, undoes it, and checks the result through the API server. */
export async function undoRandomAccidents(
  plane: ControlPlane,
  seeds: readonly number[],
  { encryptsSecrets = true } = {},
): Promise<void> {
  const operator = new Operator(plane);
  await plane.api.apply(definition('Database'));
  const counts = { written: 0, patched: 0, refused: 0 };
  const failures: string[] = [];
  const run = async (seed: number) => {
    const accident = draw(seed, encryptsSecrets ? kinds : [secretKind, ...kinds]);
    try {
      const result = await undoAccident(accident, operator);
      counts[result] += 1;
    } catch (error) {
      failures.push(`${describe(accident)}\n${error}`);
      console.error(failures.at(-1));
    }
  };
  await inParallel(seeds, run, { atMost: 8, signal: new AbortController().signal });
  console.log(`Random accidents: ${JSON.stringify(counts)}, and ${failures.length} failed.`);
  expect(failures).toEqual([]);
  if (seeds.length >= kinds.length) expect(counts.refused).toBeLessThan(seeds.length / 3);
}

function draw(seed: number, all: readonly Kind[]): Accident {
  const random = new SeededRandom(seed);
  const pick = (values: readonly unknown[]) => values[random.integer(0, values.length - 1)];
  const kind = all[seed % all.length]!;
  const fields = [...kind.fields, ...metadataFields];
  const action = random.pick(['edit', 'edit', 'edit', 'replace', 'replace', 'delete'] as const);
  const initial = new Map(
    fields.map((one) => [one, one.changes === 'forward' ? one.values[0] : pick(one.values)]),
  );
  const change = (from: Values, count: number, candidates: readonly Field[]): Values =>
    new Map(
      Array.from({ length: count }, () => {
        const one = random.pick(candidates);
        return [one, pick(one.values.filter((value) => value !== from.get(one)))];
      }),
    );
  const exists = action !== 'delete';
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
  return { seed, kind, action, initial, wrong, later, command };
}

function describe({ seed, kind, action, initial, wrong, later, command }: Accident): string {
  const text = (values: Values) =>
    JSON.stringify([...values].map(([one, value]) => [one.path, initial.get(one), value]));
  return `Seed ${seed}: ${action} ${kind.manifest.kind} ${text(wrong)}, later ${text(later)}, ${command}`;
}

/** Returns the values that the object must have in the end, or null if e2d must refuse. */
function expectedValues({ initial, wrong, later, command }: Accident): Values | null {
  if ([...wrong.keys()].some(({ changes }) => changes)) return null;
  if (command !== 'undo') return initial;
  const isConflict = ([one, value]: readonly [Field, unknown]) =>
    wrong.has(one) && value !== initial.get(one);
  return [...later].some(isConflict) ? null : new Map([...initial, ...later]);
}

async function undoAccident(accident: Accident, operator: Operator): Promise<Result> {
  const { seed, kind, action, initial, wrong, later, command } = accident;
  const { plane } = operator;
  const name = `random-${seed}-x`;
  const withValues = <T extends object>(object: T, values: Values) => {
    for (const [{ path }, value] of values) write(object, path, value);
    return object;
  };
  const metadata = kind.directory ? { name } : { name: 'web', namespace: name };
  // A copy through JSON shares no parts.
  const build = (values: Values): Manifest =>
    withValues(JSON.parse(JSON.stringify({ ...kind.manifest, metadata })), values);
  const target = build(initial);
  if (!kind.directory) await plane.createNamespace(name);
  await operator.create(target);
  const original = await settled(target, operator);

  const period = await operator.periodOf(async () => {
    if (action === 'edit') return operator.edit(target, (object) => withValues(object, wrong));
    await plane.api.delete(target);
    await hasOnlyOwnedObjects(name, plane);
    if (action === 'replace') await operator.create(build(new Map([...initial, ...wrong])));
  });
  if (later.size > 0) await operator.edit(target, (object) => withValues(object, later));
  const status = action === 'delete' ? undefined : kind.status;
  if (status) await operator.set(target, ...status);
  const damaged = action === 'delete' ? original : await settled(target, operator);

  const selection = kind.directory
    ? ['--prefix', `/registry/${kind.directory}/${name}`]
    : ['--namespace', name];
  const [word, ...flags] = command.split(' ');
  const args =
    word === 'undo'
      ? ['undo', period, '--patches', '--show-secrets']
      : ['snapshot', 'restore-keys', '--at', period.split('..')[0]!];
  const run = () => operator.e2d(...args, ...flags, ...selection, '--yes');
  const first = await run();
  const patches = word === 'undo' ? first.out : '';
  const output = `${first.err}${first.out}`;
  const expected = expectedValues(accident);
  expect(first.exit, output).toBe(expected === null || patches !== '' ? 1 : 0);
  if (patches !== '') {
    expect(expected, output).not.toBeNull();
    const pasted = await operator.paste(patches);
    expect(pasted.exit, `${output}${pasted.err}`).toBe(0);
    expect((await operator.paste(patches)).err, 'a second run').toMatch(/rejected|invalid/);
    const second = await run();
    expect(second, second.err).toMatchObject({ exit: 0, out: '' });
  }

  const result = await settled(target, operator);
  for (const [{ path }, value] of expected ?? new Map([...initial, ...wrong, ...later])) {
    const found = read(result, ...path);
    expect(
      isDeepStrictEqual(found, value),
      `${JSON.stringify([path, found, value])} ${output}`,
    ).toBe(true);
  }
  expect(result.metadata.uid, output).toBe(damaged.metadata.uid);
  if (status) expect(read(result, ...status[0]), output).toEqual(status[1]);
  if (
    action !== 'delete' &&
    !isDeepStrictEqual(result['spec'], damaged['spec']) &&
    damaged.metadata['generation']
  )
    expect(result.metadata['generation']).toBeGreaterThan(Number(damaged.metadata['generation']));
  const path = await plane.api.pathOf(target);
  expect(
    await plane.api.list(path.replace(/(\/namespaces\/[^/]+)?(\/[^/]+)\/[^/]+$/, '$2')),
  ).not.toEqual([]);
  await hasOnlyOwnedObjects(name, plane);
  await plane.api.delete(kind.directory ? target : `/api/v1/namespaces/${name}`);
  return expected === null ? 'refused' : patches === '' ? 'written' : 'patched';
}

/** Waits until the controller of a workload has seen its latest generation. */
function settled(target: Manifest, operator: Operator): Promise<KubernetesObject> {
  return operator.until(
    target,
    (object) =>
      target.apiVersion !== 'apps/v1' ||
      read(object, 'status', 'observedGeneration') === object.metadata['generation'],
  );
}

const workloads = [
  'deployments',
  'statefulsets',
  'daemonsets',
  'replicasets',
  'controllerrevisions',
];

async function hasOnlyOwnedObjects(namespace: string, plane: ControlPlane): Promise<void> {
  const paths = [
    ...workloads.map((one) => `/apis/apps/v1/namespaces/${namespace}/${one}`),
    ...['pods', 'services'].map((one) => `/api/v1/namespaces/${namespace}/${one}`),
    `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`,
  ];
  await plane.waitUntil(`no object in ${namespace} has a missing owner`, async () => {
    const objects = (await Promise.all(paths.map((path) => plane.api.list(path)))).flat();
    const uids = objects.map(({ metadata }): unknown => metadata.uid);
    const owners = objects.map((one) => read(one, 'metadata', 'ownerReferences', '0', 'uid'));
    return owners.every((uid) => uid === undefined || uids.includes(uid));
  });
}
