import { createSecretKey, type KeyObject } from 'node:crypto';

const KEY_BYTES = new Set([16, 24, 32]);

/**
 * The pool's encryption keys (AES-128, -192 or -256), primary first. Outgoing data uses the primary
 * key, and incoming data may use any. To rotate without downtime: add the new key on every node,
 * then put it first on every node, then remove the old one.
 */
export class Keyring {
  #keys: readonly KeyObject[];

  /** @throws RangeError if there is no key, or a key is not 16, 24 or 32 bytes long. */
  constructor(keys: readonly Uint8Array[]) {
    if (keys.length === 0) throw new RangeError('a keyring needs at least one key');
    this.#keys = [];
    for (const key of keys) this.#add(key);
  }

  get keys(): readonly KeyObject[] {
    return this.#keys;
  }

  get primary(): KeyObject {
    const [primary] = this.#keys;
    if (primary === undefined) throw new Error('a keyring is never empty');
    return primary;
  }

  /**
   * Replaces all keys at once; the first becomes the primary one. Changes nothing when it throws.
   * @throws RangeError as the constructor does.
   */
  replace(keys: readonly Uint8Array[]): void {
    this.#keys = new Keyring(keys).keys;
  }

  /** A duplicate key keeps its original position. */
  #add(bytes: Uint8Array): void {
    const key = keyOf(bytes);
    if (!this.#keys.some((known) => known.equals(key))) this.#keys = [...this.#keys, key];
  }
}

function keyOf(bytes: Uint8Array): KeyObject {
  if (KEY_BYTES.has(bytes.length)) return createSecretKey(bytes);
  throw new RangeError(`a gossip key must have 16, 24 or 32 bytes, not ${bytes.length}`);
}
