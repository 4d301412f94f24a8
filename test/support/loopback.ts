import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

const maxAttempts = 100;

/**
 * A block of loopback addresses, from `127.x.y.1` on, that no other test gets while this process
 * runs. Each node can then have its own address with the standard ports.
 */
export class LoopbackBlock {
  readonly #prefix = reserveRandomPrefix();
  #used = 0;

  /** The next unused address of the block. */
  next(): string {
    this.#used += 1;
    return `${this.#prefix}.${this.#used}`;
  }
}

function reserveRandomPrefix(): string {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const prefix = `127.${randomInt(1, 255)}.${randomInt(0, 255)}`;
    if (tryToReserve(prefix)) return prefix;
  }
  throw new Error(`Could not reserve a block of loopback addresses in ${maxAttempts} attempts.`);
}

/**
 * The reservation is an abstract socket. Like the addresses, it belongs to a network namespace, and
 * Linux frees it even if the process is killed.
 */
function tryToReserve(prefix: string): boolean {
  const server = createServer().on('error', () => {});
  return server.listen({ path: `\0e2d-test-${prefix}`, exclusive: true }).unref().listening;
}
