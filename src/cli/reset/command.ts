import { text, toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import type { Command } from '../command.ts';
import { json, nodeSelectionFlags, pick, tls } from '../common-flags.ts';

export const resetCommand: Command = {
  words: ['reset'],
  summary: "remove a stopped node's identity and markers, and move its data aside",
  flags: {
    'dry-run': option(toggle, {
      group: 'Output',
      help: 'run the checks and show what would change',
    }),
    yes: option(toggle, { group: 'Output', help: 'skip the confirmation; needs --lineage' }),
    json,
    lineage: option(text, {
      group: 'Cluster',
      help: 'lineage that this node discards, as --dry-run shows it',
    }),
    ...nodeSelectionFlags,
    ...pick('peer-addr'),
    ...tls,
  },
  examples: [
    { does: 'Show what a reset would remove', line: 'e2d reset --dry-run' },
    { does: 'Reset the node of a test cluster', line: 'e2d reset --data-dir /tmp/e2d/n1' },
    { does: 'In a script', line: 'e2d reset --yes --lineage 8a176e87b228bca3.0-f50f59580f95f6e9' },
  ],
  load: () => import('./reset.ts'),
};
