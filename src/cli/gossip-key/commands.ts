import { file } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import type { Command } from '../command.ts';
import { json, nodeSelectionFlags, reword, timeout } from '../common-flags.ts';

const output = option(file, {
  help: 'file to create, which must not exist; - prints the key',
  default: 'gossip.key',
});

/** The `e2d gossip-key` subcommands, in help order. */
export const gossipKeyCommands: readonly Command[] = [
  {
    words: ['gossip-key', 'generate'],
    summary: 'generate a random gossip key in a file that only its owner can read',
    flags: { output },
    examples: [
      {
        does: 'Create the first key, then copy it to every node',
        line: 'e2d gossip-key generate --output /etc/e2d/gossip.key',
      },
      {
        does: 'Append a second key to start a key rotation',
        line: 'e2d gossip-key generate --output - >> /etc/e2d/gossip.key',
      },
    ],
    load: () => import('./generate.ts'),
  },
  {
    words: ['gossip-key', 'derive'],
    summary: 'derive the gossip key from a CA key',
    flags: {
      ...reword({ 'ca-key': 'CA private key (PEM) to derive the key from' }),
      ...nodeSelectionFlags,
      output,
    },
    examples: [
      { does: 'Write the key to ./gossip.key', line: 'e2d gossip-key derive --ca-key ca.key' },
    ],
    load: () => import('./derive.ts'),
  },
  {
    words: ['gossip-key', 'list'],
    summary: 'list the IDs of the gossip keys that the local node accepts',
    flags: {
      ...nodeSelectionFlags,
      json,
      timeout,
    },
    examples: [
      { does: 'Check whether this node has loaded a new key', line: 'e2d gossip-key list' },
    ],
    load: () => import('./list.ts'),
  },
];
