import { truncateText } from '../errors/sanitize.ts';
import { say } from '../errors/say.ts';
import { containerVariables } from './container.ts';
import { optionNames, optionOf, variableOf } from './options.ts';
import { type MutableFindings, type RawOption, withoutLineEnd } from './raw-values.ts';
import { didYouMean, nearest } from './suggest.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** The variables that Kubernetes sets in containers when a service is named e2d. */
const kubernetesVariable = /^E2D_(.+_)?(SERVICE_(HOST|PORT.*)|PORT(_\d+_(TCP|UDP).*)?)$/;

/**
 * Reads the options from `E2D_*` variables. An empty variable counts as unset. An unknown one is a
 * warning. A likely misspelling is a problem, because it leaves the real variable unset, which
 * could be the backup store's URL.
 */
export function fromVariables(env: Environment, findings: MutableFindings): readonly RawOption[] {
  const given: RawOption[] = [];
  const known = new Set<string>();
  const ofContainer = new Set<string>(containerVariables);
  for (const option of optionNames) {
    const spellings = [option, ...(optionOf(option).formerly ?? [])];
    const variables = spellings.map(variableOf);
    for (const variable of variables) known.add(variable);
    const textOf = (variable: string) => withoutLineEnd(env[variable] ?? '');
    const origin = variables.find((variable) => textOf(variable) !== '');
    if (origin === undefined) continue;
    given.push({ option, origin, text: textOf(origin) });
    if (origin !== variables[0])
      findings.warnings.push(
        deprecationWarning(originLabel(origin), originLabel(variableOf(option))),
      );
  }
  for (const variable of Object.keys(env)) {
    if (!variable.startsWith('E2D_') || known.has(variable) || ofContainer.has(variable)) continue;
    const suggestion = kubernetesVariable.test(variable)
      ? ''
      : didYouMean(variable, known, originLabel);
    const message = say`${originLabel(truncateText(variable, 80))} is not a known ${{ action: 'variable' }}`;
    if (suggestion === '') findings.warnings.push(`${message} and is ignored.`);
    else {
      const [problem, effect] = [`${message}.${suggestion}`, 'It is ignored.'];
      const mayHideCluster = /BACKUP_URL|RESTORE_FROM|CLUSTER_SIZE|DATA_DIR|CONFIG/.test(
        nearest(variable, known) ?? '',
      );
      findings.tolerated.push({
        option: variable,
        problem,
        effect,
        mayHideCluster,
        stopsCommands: true,
      });
    }
  }
  return given;
}

/** Names the origin of a value in a message. The Helm chart sets variables from its own values. */
export function originLabel(origin: string): string {
  if (!origin.startsWith('E2D_')) return origin;
  const name = origin.slice('E2D_'.length).toLowerCase().replaceAll('_', '-');
  return say`${{ action: 'option', name, spelling: origin }}`;
}

export function deprecationWarning(old: string, current: string): string {
  return `${old} is deprecated. Use ${current} instead.`;
}
