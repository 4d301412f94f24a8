import { createCipheriv } from 'node:crypto';

/**
 * A fast checksum for comparing what was read with what was written. It is the AES-GCM tag with a
 * fixed, non-secret key. Node uses hardware instructions for that, and takes nearly three times as
 * long for CRC-32.
 */
export class Checksum {
  readonly #cipher = createCipheriv('aes-128-gcm', Buffer.alloc(16), Buffer.alloc(12));

  add(bytes: Uint8Array): void {
    this.#cipher.setAAD(bytes);
  }

  /**
   * Returns the checksum, which does not depend on chunk boundaries. Do not call `add` afterwards.
   */
  finish(): string {
    this.#cipher.final();
    return this.#cipher.getAuthTag().toString('hex');
  }
}
