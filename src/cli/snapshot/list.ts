import { snapshotsWithoutKey } from '../../../machines/backup/key-change.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { lastLossWarnings } from '../../cluster/backup/reports/data-loss.ts';
import type { Invocation } from '../command.ts';
import { isOn } from '../own-flags.ts';
import { listRanges } from './ranges.ts';
import { missingKeysOf, renderSnapshots } from './render-list.ts';
import { inStore, printWarnings } from './session.ts';

export async function run(invocation: Invocation): Promise<number> {
  return inStore(invocation, async (session) => {
    if (isOn('ranges', invocation)) return listRanges(session, invocation);
    const {
      snapshots: { catalogue, keys },
      signal,
    } = session;
    const { place } = catalogue.store.objects;
    const listing = await catalogue.list({ signal });
    const missingKeys = missingKeysOf(listing.entries, keys);
    const { terminal } = invocation;
    if (isOn('json', invocation)) {
      const { entries, problems, unfinished } = listing;
      const output = {
        place,
        entries,
        problems,
        unfinished: unfinished.map(({ id }) => id),
        ...(missingKeys.length > 0 && { missingKeys }),
      };
      terminal.out(`${JSON.stringify(output, null, 2)}\n`);
      return 0;
    }
    terminal.out(
      renderSnapshots(listing, { place, missingKeys, nowMs: systemClock.wallTime().getTime() }),
    );
    const needed = snapshotsWithoutKey(listing, []).map(({ record }) => record.encryptionKeyId);
    for (const { keyId } of missingKeys.filter((key) => !needed.includes(key.keyId)))
      terminal.out(`Key ${keyId} is retired, so you need it only to restore its snapshots.\n`);
    printWarnings([...listing.problems, ...lastLossWarnings(listing.entries)], invocation);
    return 0;
  });
}
