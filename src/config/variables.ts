import { shortened } from '../errors/shown.ts';
import type { Given, OpenFindings } from './given.ts';
import { optionNames, optionOf, variableOf } from './options.ts';
import { didYouMean } from './suggest.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** The variables that Kubernetes sets in containers when a service is named e2d. */
const ofKubernetes = /^E2D_(.+_)?(SERVICE_(HOST|PORT.*)|PORT(_\d+_(TCP|UDP).*)?)$/;

/**
 * Reads the options from `E2D_*` variables. An empty variable counts as unset. An unknown one is a
 * warning. A likely misspelling is an error, because it leaves the real variable unset, which could
 * be the backup store's URL.
 */
export function fromVariables(env: Environment, findings: OpenFindings): readonly Given[] {
  const given: Given[] = [];
  const known = new Set<string>();
  for (const option of optionNames) {
    const spellings = [option, ...(optionOf(option).formerly ?? [])];
    const variables = spellings.map(variableOf);
    for (const variable of variables) known.add(variable);
    const origin = variables.find((variable) => (env[variable] ?? '') !== '');
    if (origin === undefined) continue;
    given.push({ option, origin, text: env[origin] ?? '' });
    if (origin !== variables[0]) findings.warnings.push(renamed(origin, variables[0] ?? ''));
  }
  for (const variable of Object.keys(env)) {
    if (!variable.startsWith('E2D_') || known.has(variable)) continue;
    const meant = ofKubernetes.test(variable) ? '' : didYouMean(variable, known);
    const sentence = `${shortened(variable, 80)} is not a known environment variable`;
    if (meant === '') findings.warnings.push(`${sentence} and is ignored.`);
    else findings.problems.push(`${sentence}.${meant}`);
  }
  return given;
}

export function renamed(old: string, current: string): string {
  return `${old} is deprecated. Use ${current} instead.`;
}
