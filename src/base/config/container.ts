import type { Pod } from '../../../machines/advice/platform.ts';
import { platformOf } from '../errors/say.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** The variables of the image and its entry point, `e2d-container`. They are not options. */
export const containerVariables = [
  'E2D_CONTAINER',
  'E2D_CONTAINER_CRASHES',
  'E2D_CONTAINER_HEARTBEAT_FD',
  'E2D_CONTAINER_WATCHDOG_SEC',
] as const;

/** True in e2d's own image. */
export function isInContainer(env: Environment): boolean {
  return env['E2D_CONTAINER'] === 'true';
}

/** Returns the pod that runs e2d's image, if its manifest names it. */
export function podOf(env: Environment): Pod | null {
  const platform = platformOf(env);
  return 'pod' in platform ? platform.pod : null;
}
