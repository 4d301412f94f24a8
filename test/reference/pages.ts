import { commandsReference } from './commands-reference.ts';
import { configurationReference } from './configuration-reference.ts';
import { errorCodesReference } from './error-codes-reference.ts';
import { metricsReference } from './metrics-reference.ts';

/** The generated reference pages of the manual, by path. */
export const referencePages: Readonly<Record<string, () => string>> = {
  'docs/reference/commands.md': commandsReference,
  'docs/reference/configuration.md': configurationReference,
  'docs/reference/error-codes.md': errorCodesReference,
  'docs/reference/metrics.md': metricsReference,
};
