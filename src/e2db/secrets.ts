import { createCipheriv, createDecipheriv, createHmac, hkdfSync, randomBytes } from 'node:crypto';
import { E2dbError } from './errors.ts';

/** The keys for encrypted columns. Old keys are still used to decrypt what they encrypted. */
export interface EncryptionKeys {
  /** The ID of the key that encrypts new writes. */
  readonly use: string;
  /** Keys of 32 random bytes, by ID. */
  readonly keys: { readonly [id: string]: Uint8Array };
}

/** An encrypted value in its stored form. */
export interface SealedValue {
  readonly key: string;
  readonly sealed: string;
}

/** The location that a value is bound to. A value moved elsewhere cannot be decrypted. */
export type EncryptionContext = readonly string[];

const nonceBytes = 12;
const tagBytes = 16;

/** Encrypts and decrypts with keys derived from the given ones. */
export class Secrets {
  readonly #currentKeyId: string;
  readonly #keys = new Map<string, Buffer>();
  #lookupKey: Buffer | undefined;

  constructor({ use, keys }: EncryptionKeys) {
    for (const [id, key] of Object.entries(keys)) {
      if (key.byteLength !== 32) {
        throw new E2dbError('encryption', `The encryption key ${id} must be 32 bytes long.`);
      }
      this.#keys.set(id, Buffer.from(hkdfSync('sha256', key, '', 'e2db values', 32)));
    }
    if (!this.#keys.has(use)) throw missingKeyError(use);
    this.#currentKeyId = use;
  }

  /** The ID of the current key. */
  get use(): string {
    return this.#currentKeyId;
  }

  seal(plaintext: string | Buffer, context: EncryptionContext): SealedValue {
    const nonce = randomBytes(nonceBytes);
    const cipher = createCipheriv('aes-256-gcm', this.#key(this.#currentKeyId), nonce);
    cipher.setAAD(associatedData(context, this.#currentKeyId));
    const parts = [nonce, cipher.update(plaintext), cipher.final(), cipher.getAuthTag()];
    return { key: this.#currentKeyId, sealed: Buffer.concat(parts).toString('base64') };
  }

  open({ key, sealed }: SealedValue, context: EncryptionContext): Buffer {
    const bytes = Buffer.from(sealed, 'base64');
    const body = bytes.subarray(nonceBytes, -tagBytes);
    const options = { authTagLength: tagBytes };
    const nonce = bytes.subarray(0, nonceBytes);
    const decipher = createDecipheriv('aes-256-gcm', this.#key(key), nonce, options);
    try {
      decipher.setAAD(associatedData(context, key));
      decipher.setAuthTag(bytes.subarray(-tagBytes));
      return Buffer.concat([decipher.update(body), decipher.final()]);
    } catch (cause) {
      throw new E2dbError(
        'encryption',
        `Cannot decrypt ${context.join(' ')}: the value was changed or moved outside e2db, or ` +
          `the key "${key}" has changed.`,
        cause,
      );
    }
  }

  /** Sets the lookup key, which is random and stored encrypted. */
  useLookupKey(key: Buffer): void {
    this.#lookupKey = key;
  }

  /** Returns the index token for a value. It reveals only whether two values are equal. */
  lookup(value: string, context: EncryptionContext): string {
    if (this.#lookupKey === undefined) throw missingKeyError(this.#currentKeyId);
    const payload = JSON.stringify([...context, value]);
    return createHmac('sha256', this.#lookupKey).update(payload).digest('base64url');
  }

  #key(id: string): Buffer {
    const key = this.#keys.get(id);
    if (key === undefined) throw missingKeyError(id);
    return key;
  }
}

function missingKeyError(id: string): E2dbError {
  return new E2dbError('encryption', `The encryption key ${id} was not provided.`);
}

function associatedData(context: EncryptionContext, key: string): Buffer {
  return Buffer.from(JSON.stringify([...context, key]));
}

export function isSealed(json: unknown): json is SealedValue {
  const value = Object(json) as SealedValue;
  return typeof value.key === 'string' && typeof value.sealed === 'string';
}
