import { expect } from 'vitest';
import { z } from 'zod';
import { callE2d } from './call-e2d.ts';

const keysSchema = z
  .array(z.object({ name: z.string() }))
  .transform((keys) => keys.map(({ name }) => name));
const listSchema = z.object({
  actions: z.array(
    z.object({
      id: z.string(),
      likelyWriter: z.string().nullable(),
      summary: z.string(),
      deleted: keysSchema,
      changed: keysSchema,
      created: keysSchema,
    }),
  ),
});

export type ListedAction = z.infer<typeof listSchema>['actions'][number];

/** Returns what `e2d undo` lists, the newest action first. */
export async function listedActions(...flags: readonly string[]): Promise<readonly ListedAction[]> {
  const { exit, out, err } = await callE2d('undo', '--json', ...flags);
  expect(exit, err).toBe(0);
  return listSchema.parse(JSON.parse(out)).actions;
}
