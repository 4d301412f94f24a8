import { locateEtcd } from '../../adapters/etcd/binaries/locate.ts';
import { progressLines } from '../../adapters/etcd/binaries/progress-lines.ts';
import type { Invocation } from '../command.ts';
import { etcdSearch } from '../etcd/search.ts';

/** Finds the etcd binaries for a command, and shows the progress if they are downloaded. */
export async function locateEtcdFor(invocation: Invocation, signal: AbortSignal) {
  const { terminal } = invocation;
  const onProgress = progressLines({ isTerminal: terminal.errIsTerminal, write: terminal.err });
  return locateEtcd({ ...(await etcdSearch(invocation, signal)), onProgress });
}
