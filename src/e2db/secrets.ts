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
export type Place = readonly string[];

const nonceBytes = 12;
const tagBytes = 16;

/** Encrypts and decrypts with keys derived from the given ones. */
export class Secrets {
  readonly #use: string;
  readonly #keys = new Map<string, Buffer>();
  #lookupKey: Buffer | undefined;

  constructor({ use, keys }: EncryptionKeys) {
    for (const [id, key] of Object.entries(keys)) {
      if (key.byteLength !== 32) {
        throw new E2dbError('encryption', `The encryption key ${id} must be 32 bytes long.`);
      }
      this.#keys.set(id, Buffer.from(hkdfSync('sha256', key, '', 'e2db values', 32)));
    }
    if (!this.#keys.has(use)) throw missing(use);
    this.#use = use;
  }

  /** The ID of the current key. */
  get use(): string {
    return this.#use;
  }

  seal(plain: string | Buffer, place: Place): SealedValue {
    const nonce = randomBytes(nonceBytes);
    const cipher = createCipheriv('aes-256-gcm', this.#key(this.#use), nonce);
    cipher.setAAD(bound(place, this.#use));
    const parts = [nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()];
    return { key: this.#use, sealed: Buffer.concat(parts).toString('base64') };
  }

  open({ key, sealed }: SealedValue, place: Place): Buffer {
    const bytes = Buffer.from(sealed, 'base64');
    const body = bytes.subarray(nonceBytes, -tagBytes);
    const options = { authTagLength: tagBytes };
    const nonce = bytes.subarray(0, nonceBytes);
    const decipher = createDecipheriv('aes-256-gcm', this.#key(key), nonce, options);
    try {
      decipher.setAAD(bound(place, key));
      decipher.setAuthTag(bytes.subarray(-tagBytes));
      return Buffer.concat([decipher.update(body), decipher.final()]);
    } catch (cause) {
      throw new E2dbError(
        'encryption',
        `Cannot decrypt ${place.join(' ')}: the value was changed or moved outside e2db, or ` +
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
  lookup(value: string, place: Place): string {
    if (this.#lookupKey === undefined) throw missing(this.#use);
    const said = JSON.stringify([...place, value]);
    return createHmac('sha256', this.#lookupKey).update(said).digest('base64url');
  }

  #key(id: string): Buffer {
    const key = this.#keys.get(id);
    if (key === undefined) throw missing(id);
    return key;
  }
}

function missing(id: string): E2dbError {
  return new E2dbError('encryption', `The encryption key ${id} was not provided.`);
}

function bound(place: Place, key: string): Buffer {
  return Buffer.from(JSON.stringify([...place, key]));
}

export function isSealed(json: unknown): json is SealedValue {
  const value = Object(json) as SealedValue;
  return typeof value.key === 'string' && typeof value.sealed === 'string';
}
