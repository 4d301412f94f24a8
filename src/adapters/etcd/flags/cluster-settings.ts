import { option } from '../../../../machines/advice/wording.ts';
import type { EtcdSettings } from '../../../../machines/desired-state.ts';
import { flagsOfEnvironment, parseExtraArguments } from '../../../base/config/extra-arguments.ts';
import { say } from '../../../base/errors/say.ts';
import { defaultQuotaBytes } from './default-flags.ts';
import { etcdDefaults } from './effective-settings.ts';

/** See `EtcdArgumentsInput`. */
interface ExtraEtcdOptions {
  readonly extraArgs: readonly string[];
  readonly passEnv: readonly string[];
}

const quotaFlag = 'quota-backend-bytes';

/**
 * Merges a node's own etcd arguments and variables with the cluster-wide settings, which take
 * precedence. The exception is a higher local quota: a full database cannot store a settings
 * request, so this is the only way to raise its quota.
 */
export function withClusterSettings(
  local: ExtraEtcdOptions,
  shared: EtcdSettings['flags'] = {},
): ExtraEtcdOptions {
  const ownQuota = quotaIn(local.extraArgs);
  const isHigher = ownQuota > Number(shared[quotaFlag] ?? Number.POSITIVE_INFINITY);
  const effective = Object.entries(shared).filter(([flag]) => flag !== quotaFlag || !isHigher);
  const sharedArgs = effective.map(([flag, value]) => `--${flag}=${value}`);
  const isShared = (name: string) =>
    flagsOfEnvironment([name]).some((flag) => effective.some(([one]) => one === flag));
  return {
    extraArgs: [...local.extraArgs, ...sharedArgs],
    passEnv: local.passEnv.filter((name) => !isShared(name)),
  };
}

/** Returns the quota of the etcd that e2d starts with these arguments and cluster-wide settings. */
export function quotaOf(extraArgs: readonly string[], shared?: EtcdSettings['flags']): number {
  const effective = withClusterSettings({ extraArgs, passEnv: [] }, shared).extraArgs;
  const quota = quotaIn([`--${quotaFlag}=${defaultQuotaBytes}`, ...effective]);
  if (quota < 0) return Number.POSITIVE_INFINITY;
  return quota || Number(etcdDefaults('3.5').get(quotaFlag));
}

function quotaIn(args: readonly string[]): number {
  const quota = parseExtraArguments(args).flags.findLast(({ flag }) => flag === quotaFlag);
  return Number(quota?.value ?? 0);
}

/**
 * Returns warnings about local options that cluster-wide settings override. The local flag values
 * are omitted, because they may be secrets.
 */
export function overriddenOptionWarnings(
  local: ExtraEtcdOptions & { readonly version: string | null },
  { flags, version }: Pick<EtcdSettings, 'flags' | 'version'> = { flags: {} },
): readonly string[] {
  const localFlags = parseExtraArguments(local.extraArgs).flags;
  const effective = parseExtraArguments(withClusterSettings(local, flags).extraArgs).flags;
  const warnings = Object.entries(flags).flatMap(([flag, shared]) => {
    const localFlag = localFlags.findLast((one) => one.flag === flag);
    const isApplied = effective.findLast((one) => one.flag === flag)?.value === localFlag?.value;
    if (localFlag === undefined || isApplied) return [];
    return [
      say`${{ action: 'etcd-flag', name: flag }} is ignored and can be removed: the cluster spec sets ${flag}=${shared}.`,
    ];
  });
  const isOtherVersion =
    local.version !== null && version && !`${version}.`.startsWith(`${local.version}.`);
  return isOtherVersion
    ? [
        ...warnings,
        say`${option('etcd-version')} ${local.version} is ignored and can be removed: the cluster spec sets ` +
          `etcd ${version}.`,
      ]
    : warnings;
}
