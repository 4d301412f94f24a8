import type { ClusterSpec, ControlCommand } from '../../../machines/control-store/control-files.ts';
import type { Bounds, ObjectStore } from '../../backup/store/object-store.ts';
import { textBody } from '../../backup/store/source.ts';
import { isAlreadyExistsError } from '../../backup/store/store-error.ts';
import { type Answer, renderCommand, renderSpec } from './control-messages.ts';
import {
  answerKey,
  commandFile,
  commandLineageKeyOf,
  controlFolder,
  createdKey,
  ownerKey,
  specKey,
} from './read-control.ts';

export function writeSpec(objects: ObjectStore, spec: ClusterSpec, bounds: Bounds): Promise<void> {
  return objects.replace(specKey, renderSpec(spec), bounds);
}

/** Records which cluster applies the control files. */
export function writeOwner(objects: ObjectStore, lineage: string, bounds: Bounds): Promise<void> {
  return objects.replace(ownerKey, ownFile({ lineage }), bounds);
}

function ownFile(content: object): string {
  return JSON.stringify({ version: 1, ...content });
}

/** Marks the cluster as created. Without this marker, etcd-manager would create a new cluster. */
export function markCreated(objects: ObjectStore, now: Date, bounds: Bounds): Promise<void> {
  return objects.replace(createdKey, `{"timestamp":${nanosecondsOf(now)}}`, bounds);
}

/** Appends a command to the queue, and returns it. */
export async function addCommand(
  objects: ObjectStore,
  given: Omit<ControlCommand, 'key' | 'timestamp'> & { readonly now: Date },
  bounds: Bounds,
): Promise<ControlCommand> {
  const { now, ...command } = given;
  const timestamp = nanosecondsOf(now);
  const second = `${now.toISOString().slice(0, 19)}Z`;
  for (let sequence = 0; ; sequence += 1) {
    const key = `${controlFolder}${second}-${String(sequence).padStart(6, '0')}/${commandFile}`;
    try {
      const { lineage, backup } = command;
      // Write this first, so that any reader of the command also sees its lineage.
      if (lineage !== null) {
        await objects.create(
          commandLineageKeyOf(key),
          textBody(ownFile({ lineage, backup })),
          bounds,
        );
      }
      await objects.create(key, textBody(renderCommand({ ...command, timestamp })), bounds);
      return { ...command, key, timestamp };
    } catch (problem) {
      if (!isAlreadyExistsError(problem)) throw problem;
    }
  }
}

/** Removes a command and e2d's accompanying file. */
export async function removeCommand(
  objects: ObjectStore,
  { key }: Pick<ControlCommand, 'key'>,
  bounds: Bounds,
): Promise<void> {
  await objects.remove(key, bounds);
  await objects.remove(commandLineageKeyOf(key), bounds);
}

/** Records the outcome of a command, for operators who have access only to the backup store. */
export function writeAnswer(objects: ObjectStore, answer: Answer, bounds: Bounds): Promise<void> {
  const content = JSON.stringify({ version: 1, ...answer }, null, 2);
  return objects.replace(answerKey, `${content}\n`, bounds);
}

function nanosecondsOf(now: Date): string {
  return `${now.getTime()}000000`;
}
