import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto';
import type { Proof } from '../../../../machines/backup/digests.ts';
import { corruptError } from '../../../base/errors/format-errors.ts';
import { jsonOrNull } from '../../../base/errors/json-or-null.ts';
import { proofSchema } from '../change-log/segments/event-lines.ts';
import type { SnapshotKey } from '../formats/snapshot-key.ts';

const [nonceBytes, tagBytes] = [12, 16];

/**
 * Encodes a proof for an object that is stored in plain text. With a key, it reveals nothing, and
 * opens only unchanged and under the same name.
 */
export function sealProof(proof: Proof, name: string, key: SnapshotKey | null): string {
  const text = JSON.stringify(proof);
  if (key === null) return text;
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv('aes-256-gcm', keyFor(name, key), nonce);
  const parts = [nonce, cipher.update(text), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat(parts).toString('base64');
}

/** Throws `E2D_SNAPSHOT_CORRUPT` if the proof was changed. */
export function openProof(sealed: string, name: string, key: SnapshotKey | null): Proof {
  try {
    return proofSchema.parse(jsonOrNull(key ? decrypt(sealed, keyFor(name, key)) : sealed));
  } catch (cause) {
    throw corruptError(`the digests of ${name} were changed or damaged`, cause);
  }
}

function decrypt(sealed: string, key: Buffer): string {
  const bytes = Buffer.from(sealed, 'base64');
  const nonce = bytes.subarray(0, nonceBytes);
  const cipher = createDecipheriv('aes-256-gcm', key, nonce, { authTagLength: tagBytes });
  cipher.setAuthTag(bytes.subarray(-tagBytes));
  const text = cipher.update(bytes.subarray(nonceBytes, -tagBytes));
  return Buffer.concat([text, cipher.final()]).toString();
}

function keyFor(name: string, key: SnapshotKey): Buffer {
  return createHmac('sha256', key.bytes).update(`e2d digests of ${name}`).digest();
}
