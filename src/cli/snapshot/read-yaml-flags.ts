import type { Invocation } from '../command.ts';
import { isOn, refuseBadFlags, usageError } from '../own-flags.ts';
import type { YamlOptions } from './render-yaml.ts';

/** Reads `--yaml` and `--show-secrets`. Returns null without `--yaml`. */
export function readYamlFlags(invocation: Invocation, conflicting: string): YamlOptions | null {
  refuseBadFlags(invocation);
  const showsSecrets = isOn('show-secrets', invocation);
  if (!isOn('yaml', invocation)) {
    if (showsSecrets) throw usageError('--show-secrets requires --yaml.', invocation);
    return null;
  }
  if (isOn(conflicting, invocation)) {
    throw usageError(`--yaml cannot be combined with --${conflicting}.`, invocation);
  }
  return { showsSecrets };
}
