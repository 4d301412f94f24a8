import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import type { KeptFile } from '../../adapters/x509/replaced-keys.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { sanitizeLines } from '../../base/errors/sanitize.ts';
import type { Invocation } from '../command.ts';
import { nodeSelectionFlags, store } from '../common-flags.ts';
import { helpOf, isOn } from '../own-flags.ts';

const listingTimeoutMs = 15_000;

/** S31: says where replaced keys are kept, which backups need them, and how to use them. */
export async function reportKeptKeys(kept: readonly KeptFile[], invocation: Invocation) {
  const { terminal } = invocation;
  const print = (line: string) =>
    (isOn('json', invocation) ? terminal.err : terminal.out)(sanitizeLines(`${line}\n`));
  for (const { path, keptAs } of kept) print(`Kept the old ${path} as ${keptAs}.`);
  for (const { keptAs } of kept.filter(({ kind, isLeafKey }) => kind === 'key' && !isLeafKey)) {
    const { readKeys } = await import('../../cluster/backup/open-snapshots.ts');
    // A file that is neither a CA key nor a backup key has encrypted no backup.
    const [key] = await readKeys([{ kind: 'either', path: keptAs }]).catch(() => []);
    if (key === undefined) continue;
    const file = shellQuote(keptAs);
    print(await describeBackups(key.id, invocation));
    print(
      `If any backup needs the old key, pass --snapshot-decryption-key-file ${file} to every ` +
        'node and command, and keep the file until that backup is pruned.',
    );
    print(
      'If nodes derive their gossip key from the old CA key, export it with ' +
        `${quotedCommand('gossip-key', 'derive', '--ca-key', keptAs)}.`,
    );
  }
}

/** The key is already safe, so a backup store that cannot be read does not fail the command. */
async function describeBackups(keyId: string, invocation: Invocation): Promise<string> {
  const encrypted = `encrypted with the old key (ID ${keyId})`;
  try {
    const { place, entries, problems } = await listStore(invocation);
    const ids = entries
      .filter((entry) => isE2dEntry(entry) && entry.record.encryptionKeyId === keyId)
      .map(({ id }) => id)
      .toSorted();
    const isComplete = problems.length === 0 && entries.every(isE2dEntry);
    const others = isComplete ? '' : ' Other backups there do not name a key, and may need it.';
    if (ids.length === 0) return `No snapshot in ${place} is known to be ${encrypted}.${others}`;
    const which =
      ids.length > 3 ? `${ids[0]} to ${ids.at(-1)} (${ids.length} snapshots)` : ids.join(', ');
    return `These snapshots in ${place} and their change logs are ${encrypted}: ${which}.${others}`;
  } catch (problem) {
    const isUnset = problem instanceof E2dError && problem.code === 'E2D_BAD_CONFIG';
    const why = isUnset ? 'no usable backup store is configured here' : textOf(problem);
    return (
      `Cannot check which backups are ${encrypted}: ${why.replace(/\.$/, '')}. On a node, ` +
      '"e2d snapshot list" names the snapshots whose key is missing.'
    );
  }
}

async function listStore(invocation: Invocation) {
  // The other flags only share their names with node options, like `pki init --name`.
  const given = invocation.flags.given.filter(
    ({ option }) => option in store || option in nodeSelectionFlags,
  );
  const flags = { ...invocation.flags, given };
  const environment = realHostEnvironment();
  const values = await loadValues({ help: helpOf(invocation.command), flags }, environment);
  const signal = deadline(listingTimeoutMs);
  const { withStore } = await import('../snapshot/session.ts');
  const session = { values, environment, signal };
  return withStore(session, { ...invocation, flags }, async ({ snapshots: { catalogue } }) => ({
    place: catalogue.store.objects.place,
    ...(await catalogue.list({ signal })),
  }));
}
