import type { EtcdSettings } from '../../../machines/desired-state.ts';
import { flagsOfEnvironment, parseExtraArguments } from './extra-arguments.ts';

/** See `EtcdArgumentsInput`. */
interface Extra {
  readonly extraArgs: readonly string[];
  readonly passEnv: readonly string[];
}

const quotaFlag = 'quota-backend-bytes';

/**
 * Merges a node's own etcd arguments and variables with the cluster-wide settings, which take
 * precedence. The exception is a higher local quota: a full database cannot store a settings
 * request, so this is the only way to raise its quota.
 */
export function withClusterSettings(own: Extra, shared: EtcdSettings['flags'] = {}): Extra {
  const ownQuota = quotaIn(own.extraArgs);
  const isHigher = ownQuota > Number(shared[quotaFlag] ?? Number.POSITIVE_INFINITY);
  const effective = Object.entries(shared).filter(([flag]) => flag !== quotaFlag || !isHigher);
  const given = effective.map(([flag, value]) => `--${flag}=${value}`);
  const isShared = (name: string) =>
    flagsOfEnvironment([name]).some((flag) => effective.some(([one]) => one === flag));
  return {
    extraArgs: [...own.extraArgs, ...given],
    passEnv: own.passEnv.filter((name) => !isShared(name)),
  };
}

function quotaIn(args: readonly string[]): number {
  const given = parseExtraArguments(args).flags.findLast(({ flag }) => flag === quotaFlag);
  return Number(given?.value ?? 0);
}

/**
 * Returns warnings about local options that cluster-wide settings override. The local flag values
 * are omitted, because they may be secrets.
 */
export function overriddenOptionWarnings(
  own: Extra & { readonly version: string | null },
  { flags, version }: Pick<EtcdSettings, 'flags' | 'version'> = { flags: {} },
): readonly string[] {
  const given = parseExtraArguments(own.extraArgs).flags;
  const effective = parseExtraArguments(withClusterSettings(own, flags).extraArgs).flags;
  const warnings = Object.entries(flags).flatMap(([flag, shared]) => {
    const localFlag = given.findLast((one) => one.flag === flag);
    const isApplied = effective.findLast((one) => one.flag === flag)?.value === localFlag?.value;
    if (localFlag === undefined || isApplied) return [];
    return [
      `--${flag} in --etcd-extra-args is ignored and can be removed: the cluster spec sets ` +
        `${flag}=${shared}.`,
    ];
  });
  const isOtherVersion =
    own.version !== null && version && !`${version}.`.startsWith(`${own.version}.`);
  return isOtherVersion
    ? [
        ...warnings,
        `--etcd-version ${own.version} is ignored and can be removed: the cluster spec sets ` +
          `etcd ${version}.`,
      ]
    : warnings;
}
