import { shellWords } from '../../../machines/shell-quote.ts';
import { podOf } from '../../base/config/container.ts';
import type { Environment } from '../../base/config/variables.ts';

/** Returns what to put before a command to run it in this pod, or nothing if the pod is unknown. */
export function execPrefix(env: Environment): string {
  const pod = podOf(env);
  if (pod === null) return '';
  return `${shellWords(['kubectl', '-n', pod.namespace, 'exec', '-it', pod.name, '--'])} `;
}

/** Converts `systemctl stop e2d` to `e2d-container stop`. */
export function containerCommandFor(systemctlCommand: string): string {
  return `e2d-container ${systemctlCommand.split(' ')[1]}`;
}
