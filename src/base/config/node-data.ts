import { join } from 'node:path';
import type { HostEnvironment } from './host-environment.ts';
import type { Paths } from './paths.ts';

/** Tells whether a node has data or an identity. What cannot be read counts as present (S1). */
export function hasNodeData(paths: Paths, environment: HostEnvironment): boolean {
  return (
    mayExist(join(paths.stateDir, 'identity.json'), environment) || hasEtcdData(paths, environment)
  );
}

export function hasEtcdData({ dataDir }: Paths, environment: HostEnvironment): boolean {
  return mayExist(join(dataDir, 'member'), environment);
}

function mayExist(path: string, { readFile }: HostEnvironment): boolean {
  try {
    return readFile(path) !== undefined;
  } catch (problem) {
    return (problem as NodeJS.ErrnoException).code !== 'ENOENT';
  }
}
