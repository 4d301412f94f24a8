import { z } from 'zod';
import type { Member, MemberId } from '../../../../machines/facts.ts';
import { withBoltTree } from './bolt-tree.ts';

/** A member as etcd writes it, which may leave out empty fields. */
const memberSchema = z.object({
  name: z.string().default(''),
  peerURLs: z.array(z.string()).default([]),
  clientURLs: z.array(z.string()).default([]),
});

/**
 * Reads the member list from a snapshot or from the database of a stopped member. Rejects if the
 * database is invalid.
 */
export function readDatabaseMembers(path: string): Promise<readonly Omit<Member, 'learner'>[]> {
  return withBoltTree(path, async (tree, root) => {
    const entries = await tree.entriesIn(await tree.bucket(root, 'members'));
    return entries.map(({ key, value }) => {
      const { name, peerURLs, clientURLs } = memberSchema.parse(JSON.parse(value.toString('utf8')));
      return { id: key.toString('latin1'), name, peerUrls: peerURLs, clientUrls: clientURLs };
    });
  });
}

/** Reads the ids of removed members. Rejects as `readDatabaseMembers` does. */
export function readRemovedMembers(path: string): Promise<readonly MemberId[]> {
  return withBoltTree(path, async (tree, root) => {
    const entries = await tree.entriesIn(await tree.bucket(root, 'members_removed'));
    return entries.map(({ key }) => key.toString('latin1'));
  });
}
