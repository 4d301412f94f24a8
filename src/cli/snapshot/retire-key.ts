import { isListedAsEncrypted } from '../../../machines/backup/encryption.ts';
import { nameOfRetiredKey } from '../../../machines/backup/key-change.ts';
import { takenAtMs } from '../../../machines/backup/snapshot-order.ts';
import { largest } from '../../../machines/plain-data.ts';
import { jsonBody } from '../../adapters/object-stores/source.ts';
import { isAlreadyExistsError } from '../../adapters/object-stores/store-error.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import type { Invocation } from '../command.ts';
import { usageError } from '../own-flags.ts';
import { inStore, printWarnings } from './session.ts';

/** S34: the confirmation goes to the backup store, where every node and later writer sees it. */
export async function run(invocation: Invocation): Promise<number> {
  const [keyId = ''] = invocation.args;
  // S20: the argument is not repeated, because it may be the key itself.
  if (!/^[0-9a-f]{16}$/.test(keyId))
    throw usageError('KEY_ID must be the 16 hexadecimal digits that status shows.', invocation);
  return inStore(invocation, async ({ snapshots: { catalogue }, signal }) => {
    const { objects } = catalogue.store;
    const { entries, problems } = await catalogue.list({ signal });
    printWarnings(problems, invocation);
    const ofKey = entries
      .filter(isListedAsEncrypted)
      .filter(({ record }) => record.encryptionKeyId === keyId);
    if (ofKey.length === 0) {
      throw new E2dError(`No snapshot in ${objects.place} is encrypted with key ${keyId}.`, {
        code: 'E2D_SNAPSHOT_UNKNOWN',
        remedy: 'Run "e2d status" to see the ID of the missing key.',
      });
    }
    const name = nameOfRetiredKey({ keyId, upToMs: largest(ofKey.map(takenAtMs)) });
    await objects.create(name, jsonBody({}), { signal }).catch((error: unknown) => {
      if (!isAlreadyExistsError(error)) throw error;
    });
    invocation.terminal.out(
      `Retired key ${keyId}. Status shows this within a minute.\n` +
        `Snapshots that cannot be restored without it: ${ofKey.length}. They expire as usual.\n`,
    );
    return 0;
  });
}
