import { option } from '../../../machines/advice/wording.ts';
import { utcSeconds } from '../../../machines/backup/snapshot-id.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { say } from '../errors/say.ts';
import { parseStoreUrl, type StoreLocation } from './store-url.ts';

/** Tells whether a backup store URL asks for the past. The URL need not be valid. */
export function hasAsOf(url: string | undefined): url is string {
  return url?.includes('?as-of=') === true;
}

/** Throws `E2D_BAD_CONFIG` for the past of a backup store, where the current one is needed. */
export function refuseAsOf(url: string | undefined): void {
  if (hasAsOf(url)) throw readOnlyError(parseStoreUrl(url).place);
}

export function readOnlyError(place: string): E2dError {
  return new E2dError(
    `The backup store ${place} is read-only, and no node can have it as its own.`,
    {
      code: 'E2D_BAD_CONFIG',
      remedy:
        say`To restore a cluster from that time, use the URL in ${option('restore-from')} ` +
        '(see docs/backup/stolen-credentials.md). Remove as-of only if you trust what the ' +
        'backup store holds now.',
    },
  );
}

/** A future time, usually from a wrong time zone, would include the damage that it is to avoid. */
export function refuseFuture(location: StoreLocation, nowMs: number): void {
  if (location.kind !== 's3' || (location.asOfMs ?? 0) <= nowMs) return;
  throw new E2dError(`The time in ${location.place} is in the future.`, {
    code: 'E2D_BAD_CONFIG',
    remedy: `Check its time zone. It is now ${utcSeconds(nowMs)}.`,
  });
}
