import { createCipheriv } from 'node:crypto';

/**
 * A checksum that is made for speed, to compare what is read with what was written. It is that of
 * AES-GCM, with a key that is no secret: Node has the processor's own instructions for that one,
 * and takes nearly three times as long for a CRC-32.
 */
export class Checksum {
  readonly #cipher = createCipheriv('aes-128-gcm', Buffer.alloc(16), Buffer.alloc(12));

  add(bytes: Uint8Array): void {
    this.#cipher.setAAD(bytes);
  }

  /** Returns the sum of all bytes, however they were cut. Nothing can be added after that. */
  finish(): string {
    this.#cipher.final();
    return this.#cipher.getAuthTag().toString('hex');
  }
}
