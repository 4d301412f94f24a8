import type { z } from 'zod';
import type {
  ControlCommand,
  ControlFiles,
} from '../../../machines/control-store/control-files.ts';
import { ObjectReader, type Reading } from '../../backup/catalogue/object-reader.ts';
import type { Bounds, ObjectStore, StoredObject } from '../../backup/store/object-store.ts';
import { storeError } from '../../backup/store/store-error.ts';
import { harmless } from '../../errors/shown.ts';
import {
  type Answer,
  answerSchema,
  clusterSpecSchema,
  commandLineageSchema,
  commandSchema,
  ownerSchema,
} from './control-messages.ts';

export const controlFolder = 'control/';
export const specKey = `${controlFolder}etcd-cluster-spec`;
export const createdKey = `${controlFolder}etcd-cluster-created`;
export const ownerKey = `${controlFolder}e2d.owner.json`;
export const answerKey = `${controlFolder}e2d.answer.json`;
export const commandFile = '_command.json';

/** The maximum number of commands per read. Each is removed once it has been answered. */
const mostCommands = 100;

/** Returns the key of the file in which e2d adds details that the command format cannot hold. */
export function commandLineageKeyOf(commandKey: string): string {
  return commandKey.replace(commandFile, 'e2d.word.json');
}

/** Reads everything in `control/`, or rejects. It never returns a partial result (S1). */
export async function readControl(objects: ObjectStore, bounds: Bounds): Promise<ControlFiles> {
  const found = await objects.list(controlFolder, bounds);
  const closed = found.find(({ problem }) => problem !== undefined);
  if (closed !== undefined) {
    const { key, problem: detail = '' } = closed;
    throw storeError('failed', { place: objects.place, doing: `list "${key}"`, detail });
  }
  const read = <Value>(object: StoredObject, schema: z.ZodType<Value>) =>
    // Use a new reader each time, because a reader caches and these files change.
    new ObjectReader(objects, schema).read(object, bounds);
  const spec = found.find(({ key }) => key === specKey);
  const specRead = spec && (await read(spec, clusterSpecSchema));
  const problems = problemOf(specKey, specRead);
  const owner = found.find(({ key }) => key === ownerKey);
  const ownerRead = owner && (await read(owner, ownerSchema));
  const commands: ControlCommand[] = [];
  const files = found.filter(({ key }) => key.endsWith(`/${commandFile}`));
  for (const object of files.slice(0, mostCommands)) {
    const { key } = object;
    const reading = await read(object, commandSchema);
    for (const problem of problemOf(key, reading)) problems.push(problem);
    if (!reading.ok) continue;
    const { timestamp, restoreBackup } = reading.value;
    const { backup, clusterSpec = null } = restoreBackup;
    const word = found.find((one) => one.key === commandLineageKeyOf(key));
    const wordRead = word && (await read(word, commandLineageSchema));
    const isMeant = wordRead?.ok && wordRead.value.backup === backup;
    const lineage = isMeant ? wordRead.value.lineage : null;
    commands.push({ key, backup, timestamp, clusterSpec, lineage });
  }
  return {
    spec: specRead === undefined ? null : specRead.ok ? specRead.value : 'unreadable',
    owner: ownerRead === undefined ? null : ownerRead.ok ? ownerRead.value.lineage : 'unreadable',
    isMarkedCreated: found.some(({ key, sizeBytes }) => key === createdKey && sizeBytes > 0),
    commands: commands.toSorted(byTime),
    problems,
  };
}

/** Returns e2d's latest response to a command, or null. */
export async function readAnswer(objects: ObjectStore, bounds: Bounds): Promise<Answer | null> {
  const [object] = await objects.list(answerKey, bounds);
  if (object === undefined) return null;
  const reading = await new ObjectReader(objects, answerSchema).read(object, bounds);
  return reading.ok ? reading.value : null;
}

function byTime(a: ControlCommand, b: ControlCommand): number {
  const [one, other] = [BigInt(a.timestamp), BigInt(b.timestamp)];
  if (one === other) return a.key < b.key ? -1 : 1;
  return one < other ? -1 : 1;
}

function problemOf(key: string, reading: Reading<unknown> | undefined): string[] {
  if (reading === undefined || reading.ok) return [];
  const problem = reading.problem.replace('what e2d writes', 'what etcd-manager writes');
  return [harmless(`${key} ${problem}`)];
}
