import { z } from 'zod';
import type { MemberRecord } from '../../../../machines/backup/later-members.ts';
import type { SnapshotRecord } from '../../../../machines/backup/snapshot-record.ts';
import type { Bounds, ObjectStore } from '../../../adapters/object-stores/object-store.ts';
import { jsonBody } from '../../../adapters/object-stores/source.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';
import { signatureOf } from './signed-markers.ts';
import { memberSchema } from './snapshot-record.ts';

/** The content of `e2d.members-<raft index>.json`, in the directory of a snapshot. */
export const storedMembersSchema = z.object({
  version: z.literal(1),
  raftIndex: z.int().nonnegative(),
  members: z.array(memberSchema),
  signature: z.string().exactOptional(),
});

export type StoredMembers = Readonly<z.infer<typeof storedMembersSchema>>;

/** These names sort by raft index. */
export function isMembersFile(name: string): boolean {
  return /^e2d\.members-\d{16}\.json$/.test(name);
}

/** `key` is the encryption key of the snapshot. */
export async function storeMemberRecord(
  objects: ObjectStore,
  record: MemberRecord,
  { key, signal }: Bounds & { readonly key: SnapshotKey | null },
): Promise<void> {
  const { base, raftIndex, members } = record;
  const name = `${base.id}/e2d.members-${String(raftIndex).padStart(16, '0')}.json`;
  const signature = key && { signature: signatureOf(signedText(record), key) };
  const body = jsonBody({ version: 1, raftIndex, members, ...signature });
  await objects.create(name, body, { signal });
}

/**
 * S2, S34: a forged list could start a restore while a voter still has its data. Returns null if
 * the snapshot is encrypted, and none of `signers` has signed the list. Without keys, all count.
 */
export function trustedMemberRecord(
  { raftIndex, members, signature }: StoredMembers,
  base: SnapshotRecord,
  signers: readonly SnapshotKey[],
): MemberRecord | null {
  const record = { base, raftIndex, members };
  if (signers.length === 0 || base.encryptionKeyId === null) return record;
  return signers.some((key) => signatureOf(signedText(record), key) === signature) ? record : null;
}

function signedText({ base, raftIndex, members }: MemberRecord): string {
  const rows = members.map((m) => [m.id, m.name, m.peerUrls, m.clientUrls, m.learner, m.machine]);
  return JSON.stringify([base.id, raftIndex, rows]);
}
