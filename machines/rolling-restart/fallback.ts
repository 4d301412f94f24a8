import type { Platform } from '../advice/platform.ts';
import { sayOn } from '../advice/render.ts';
import type { ClusterDesiredState } from '../desired-state.ts';
import { quotedCommand } from '../suggested-command.ts';

/** Requested settings that failed on this node, so that it returned to the previous ones (S27). */
export interface FailedSettings {
  /** The hash of the settings that failed. */
  readonly mark: string;
  /** Why they failed, as a sentence. */
  readonly reason: string;
}

export interface Fallback extends FailedSettings {
  /** Set once etcd has answered with the previous settings. */
  readonly hasServed?: true;
  /** Why the previous settings failed too. Absent while they have not. */
  readonly failure?: string;
}

/** Describes a fallback in words that follow "etcd on NAME". */
export function describeFallback({ reason, failure }: Fallback): string {
  return failure === undefined
    ? `fell back to the previous binary and settings: ${reason}`
    : `failed after the change: ${withFullStop(reason)} The fallback failed too: ${failure}`;
}

export function withFullStop(text: string): string {
  return text.replace(/\.?$/, '.');
}

/** Tells an operator how to retry or withdraw a request that failed. */
export function withdrawalAdvice(
  {
    settings = { flags: {} },
    wantedSettings = settings,
  }: Pick<ClusterDesiredState, 'settings' | 'wantedSettings'>,
  platform?: Platform,
): string {
  const names = Object.keys({ ...settings.flags, ...wantedSettings.flags });
  const flags = names
    .filter((name) => settings.flags[name] !== wantedSettings.flags[name])
    .flatMap((name) => ['--etcd', `${name}=${settings.flags[name] ?? ''}`]);
  const { version = wantedSettings.version } = settings;
  const previous = sayOn(platform)`${{ action: 'version-request', version: String(version) }}`;
  const commands = [
    ...(version === wantedSettings.version ? [] : [previous]),
    // Requested flags override the Helm chart's values, so only the command withdraws them.
    ...(flags.length === 0 ? [] : [quotedCommand('cluster', 'set', ...flags)]),
  ];
  const retry = 'Fix the cause and repeat the request';
  return commands.length === 0
    ? `${retry}.`
    : `${retry}, or withdraw it with ${commands.join(' and ')}.`;
}
