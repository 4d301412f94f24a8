import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { readSmallFile } from '../../adapters/etcd/data-dir/small-file.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import type { SplitChoiceStore } from './host.ts';

const choiceSchema = z.object({ ownId: z.string(), readyId: z.string() });

/** An unreadable file counts as no choice, because a member with data must start anyway. */
export function splitChoiceFile(
  stateDir: string,
  warn: (message: string) => void,
): SplitChoiceStore {
  const path = join(stateDir, 'split.json');
  let kept = '';
  let writing: Promise<void> = Promise.resolve();
  return {
    async read(ownId) {
      await writing;
      kept = await readSmallFile(path).catch(() => '');
      const choice = choiceSchema.safeParse(jsonOrNull(kept)).data;
      return choice?.ownId === ownId ? choice.readyId : null;
    },
    keep(ownId, readyId) {
      const text = readyId === null ? '' : `${JSON.stringify({ ownId, readyId })}\n`;
      if (text === kept) return;
      kept = text;
      writing = writing
        .then(() => (text === '' ? rm(path, { force: true }) : writeFileAtomically(path, text)))
        .catch((error) => warn(`Cannot record which cluster is ready: ${textOf(error)}.`));
    },
  };
}
