import { progressLines } from '../../src/adapters/etcd/binaries/progress-lines.ts';
import { obtain } from '../matrix/versions.ts';
import { etcdVersions } from './etcd-versions.ts';

const obtainTimeoutMs = 20 * 60_000;

/**
 * Global setup of the fault tests: gets each version of etcd from Debian, or builds it with Go.
 * A missing version fails the run, so that its tests are never skipped unnoticed.
 */
export default async function prepareEtcdVersions(): Promise<void> {
  const write = (text: string) => process.stderr.write(text);
  const onProgress = progressLines({ isTerminal: process.stderr.isTTY, write });
  for (const version of etcdVersions) {
    const signal = AbortSignal.timeout(obtainTimeoutMs);
    const found = await obtain(version, { signal, onProgress });
    if (found.binaries === null) {
      throw new Error(`The fault tests need etcd ${version}: ${found.reasons.join('; ')}`);
    }
  }
}
