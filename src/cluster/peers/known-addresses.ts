import { join } from 'node:path';
import { concatMap, type Observable, type Subscription } from 'rxjs';
import { z } from 'zod';
import { readSmallFile } from '../../adapters/etcd/data-dir/small-file.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import type { Log } from '../../base/log/create-log.ts';

/** More than any cluster has, even with the dead nodes that it still remembers. */
const maxAddresses = 100;
const addressesSchema = z.array(z.string().min(1)).max(maxAddresses);

/** Where the addresses are stored, and where problems with that file are logged. */
export interface KnownAddressesDeps {
  readonly stateDir: string;
  readonly log: Pick<Log, 'warn'>;
}

/**
 * Reads the gossip addresses at which this node last saw its peers. `--bootstrap-addrs` names the
 * original machines, which may have been replaced or renumbered since. If the result is empty, the
 * node uses only `--bootstrap-addrs`.
 */
export async function readKnownAddresses({
  stateDir,
  log,
}: KnownAddressesDeps): Promise<readonly string[]> {
  try {
    return addressesSchema.parse(JSON.parse(await readSmallFile(pathIn(stateDir))));
  } catch (error) {
    if (!isMissing(error)) {
      const why = textOf(error);
      log.warn(`Cannot read the last known peer addresses from ${pathIn(stateDir)}: ${why}`);
    }
    return [];
  }
}

/** Writes the latest addresses to the state dir, until the stream ends. */
export function persistKnownAddresses(
  addresses$: Observable<readonly string[]>,
  { stateDir, log }: KnownAddressesDeps,
): Subscription {
  const path = pathIn(stateDir);
  const write = async (addresses: readonly string[]) => {
    const text = `${JSON.stringify(addresses.slice(0, maxAddresses))}\n`;
    await writeFileAtomically(path, text).catch((error: unknown) => {
      log.warn(`Cannot write the peer addresses to ${path}: ${textOf(error)}`);
    });
  };
  return addresses$.pipe(concatMap(write)).subscribe();
}

function isMissing(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT';
}

function pathIn(stateDir: string): string {
  return join(stateDir, 'peers.json');
}
