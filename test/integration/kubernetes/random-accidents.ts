import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { inParallel } from '../../../src/base/clock/in-parallel.ts';
import { maxPauseMs } from '../../../src/cluster/restore-keys/undo/group-actions.ts';
import { callE2d } from '../../support/call-e2d.ts';
import type { ControlPlane } from '../../support/kubernetes/control-plane.ts';
import { Operator, read } from '../../support/kubernetes/operator.ts';
import { definition, kinds, secretKind } from './accident-kinds.ts';
import { AccidentScene, withValues } from './accident-scene.ts';
import { type Accident, describeAccident, drawAccident, expectedValues } from './draw-accident.ts';

type Result = 'written' | 'patched' | 'refused';

/** Returns the seeds of `TEST_UNDO_SEEDS`, such as `1-500` or `7,12`, or else the given ones. */
export function undoSeeds(usual: readonly number[]): readonly number[] {
  const ranges = process.env['TEST_UNDO_SEEDS']?.split(',');
  if (ranges === undefined) return usual;
  return ranges.flatMap((range) => {
    const [first = 1, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, at) => first + at);
  });
}

/** Causes one random accident for each seed, undoes it, and checks the result through the API server. */
export async function undoRandomAccidents(
  plane: ControlPlane,
  seeds: readonly number[],
  { encryptsSecrets = true } = {},
): Promise<void> {
  await plane.api.apply(definition('Database'));
  const counts = { written: 0, patched: 0, refused: 0, byId: 0 };
  const failures: string[] = [];
  const run = async (seed: number) => {
    const accident = drawAccident(seed, encryptsSecrets ? kinds : [secretKind, ...kinds]);
    try {
      const result = await undoAccident(accident, plane);
      counts[result] += 1;
      counts.byId += Number(accident.by !== 'revisions');
    } catch (error) {
      failures.push(`${describeAccident(accident)}\n${String(error).slice(0, 5_000)}`);
      console.error(failures.at(-1));
    }
  };
  const startedMs = performance.now();
  await inParallel(seeds, run, { atMost: 10, signal: new AbortController().signal });
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  console.log(
    `Random accidents in ${seconds} s: ${JSON.stringify(counts)}, and ${failures.length} failed.`,
  );
  expect(failures).toEqual([]);
  if (seeds.length < kinds.length) return;
  expect(counts.refused).toBeLessThan(seeds.length / 3);
  expect(counts.byId).toBeGreaterThan(seeds.length / 3);
}

async function undoAccident(accident: Accident, plane: ControlPlane): Promise<Result> {
  const { seed, kind, action, initial, wrong, later, command, by } = accident;
  const scene = new AccidentScene(accident, plane);
  const { operator, target } = scene;
  await scene.create();
  const surroundings = await scene.surroundings();
  const original = await scene.settled();

  const period = await scene.cause();
  if (later.size > 0) {
    if (by !== 'revisions') await endAction(plane);
    const colleague = new Operator(plane, `colleague-${seed}`);
    await colleague.edit(target, (object) => withValues(object, later));
  }
  const exists = action === 'edit' || action === 'replace';
  const status = exists ? kind.status : undefined;
  if (status) await operator.set(target, ...status);
  const damaged = exists ? await scene.settled(target, { isBound: false }) : original;

  const [word, ...flags] = command.split(' ');
  const named = by === 'revisions' ? period : await findInList(accident, period, scene);
  const args =
    word === 'undo'
      ? ['undo', named, '--patches', '--show-secrets']
      : ['snapshot', 'restore-keys', '--at', period.split('..')[0]!];
  const run = () =>
    operator.e2d(...args, ...flags, ...(by === 'ID' ? [] : scene.selection), '--yes');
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

  // The garbage collector would soon remove the evidence.
  expect(await scene.orphans(), output).toEqual([]);
  const result = await scene.settled(target, { isBound: expected !== null });
  for (const [{ path }, value] of expected ?? new Map([...initial, ...wrong, ...later])) {
    const found = read(result, ...path);
    expect(
      isDeepStrictEqual(found, value),
      `${JSON.stringify([path, found, value])} ${output}`,
    ).toBe(true);
  }
  const isExchanged = kind.needsUid && expected !== null;
  expect(result.metadata.uid, output).toBe((isExchanged ? original : damaged).metadata.uid);
  if (status) expect(read(result, ...status[0]), output).toEqual(status[1]);
  if (
    exists &&
    !isDeepStrictEqual(result['spec'], damaged['spec']) &&
    damaged.metadata['generation']
  )
    expect(result.metadata['generation']).toBeGreaterThan(Number(damaged.metadata['generation']));
  if (expected !== null) {
    expect(result.metadata.deletionTimestamp, output).toBeUndefined();
    expect(result.metadata['finalizers'], output).toEqual(original.metadata['finalizers']);
    if (target.kind === 'Namespace') expect(result['spec'], output).toEqual(original['spec']);
    expect(await scene.surroundings(), output).toEqual(surroundings);
  }
  await scene.expectListable();
  await scene.remove();
  return expected === null ? 'refused' : patches === '' ? 'written' : 'patched';
}

/** A write without a known writer would join the action if it followed at once. */
async function endAction(plane: ControlPlane): Promise<void> {
  await plane.isBackedUp();
  await pause(maxPauseMs.unknown);
}

const verbs = {
  edit: 'changed',
  replace: '(replaced|deleted)',
  delete: 'deleted',
  hold: 'deleted',
};

/** Returns the ID of the first line of the list, which must name the accident. */
async function findInList(
  { kind, action }: Accident,
  period: string,
  { operator: { plane }, target, selection }: AccidentScene,
): Promise<string> {
  const [since = '', until = ''] = period.split('..');
  // Outside a namespace, the writes of other seeds keep an action from ending.
  const range = ['--since', since, ...(kind.isClusterScoped ? ['--until', until] : [])];
  await plane.isBackedUp();
  const { out, err } = await callE2d('undo', ...range, ...selection, ...plane.storeFlags);
  const [, line = ''] = out.split('\n');
  // The middle of a long name may be cut.
  const name = target.metadata.name.slice(-10);
  expect(line, out + err).toMatch(new RegExp(` ${verbs[action]} .*/\\S*${name}\\b`));
  return line.split(' ')[0]!;
}
