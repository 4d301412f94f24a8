import { resolve } from 'node:path';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { writeNewFile } from '../../base/files/new-file.ts';
import type { GossipKey } from '../../cluster/peers/gossip-key.ts';
import type { Invocation } from '../command.ts';
import { commandFlag } from '../own-flags.ts';

/**
 * Writes a key to `--output`, and to standard output only on request. Throws `E2D_OUTPUT_FILE`. It
 * never overwrites a file, because nodes may be using that key.
 */
export async function writeGossipKey(key: GossipKey, invocation: Invocation): Promise<void> {
  const { terminal } = invocation;
  const text = `# gossip key ${key.id}\n${key.bytes.toString('base64')}\n`;
  const output = String(commandFlag('output', invocation));
  if (output === '-') {
    terminal.out(text);
    return;
  }
  const path = resolve(output);
  try {
    await writeNewFile(path, text);
  } catch (cause) {
    throw new E2dError(`Cannot write the gossip key to ${path}: ${textOf(cause)}.`, {
      code: 'E2D_OUTPUT_FILE',
      remedy: 'Choose a file that does not exist yet, in a writable directory.',
      cause,
    });
  }
  terminal.out(`Wrote gossip key ${key.id} to ${path}, readable only by its owner.\n`);
}
