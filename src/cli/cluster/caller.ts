import { hostname } from 'node:os';
import type { HostEnvironment } from '../../base/config/host-environment.ts';
import { sanitize, truncateText } from '../../base/errors/sanitize.ts';

/** Identifies the caller as `ann@db1`. Under sudo, it names the original user instead of root. */
export function callerOf({ env, userName }: HostEnvironment): string {
  return truncateText(sanitize(`${env['SUDO_USER'] || userName}@${hostname()}`), 200);
}
