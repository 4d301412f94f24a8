import { join } from 'node:path';
import type { HostEnvironment } from './host-environment.ts';
import type { Paths } from './paths.ts';

/** Tells whether a node has data or an identity. What cannot be read counts as present (S1). */
export function hasNodeData({ dataDir, stateDir }: Paths, { readFile }: HostEnvironment): boolean {
  return [join(stateDir, 'identity.json'), join(dataDir, 'member')].some((path) => {
    try {
      return readFile(path) !== undefined;
    } catch (problem) {
      return (problem as NodeJS.ErrnoException).code !== 'ENOENT';
    }
  });
}
