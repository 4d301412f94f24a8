import { options } from '../../base/config/options.ts';
import type { Command } from '../command.ts';
import { json } from '../common-flags.ts';

export const configCheckCommand: Command = {
  words: ['config', 'check'],
  summary: 'check the options of "e2d run" without starting anything, and print the settings',
  flags: { json, ...options },
  examples: [
    { does: 'Check /etc/e2d.yaml; exit with 2 if it has errors', line: 'e2d config check' },
    { does: 'Check another file', line: 'e2d config check --config new.yaml --json' },
  ],
  load: () => import('./check.ts'),
};
