import { option } from '../../../../machines/advice/wording.ts';
import { missingKeyIds } from '../../../../machines/backup/key-change.ts';
import type { BackupHealthReport } from '../../../../machines/status-report.ts';
import { quotedCommand } from '../../../../machines/suggested-command.ts';
import { say } from '../../../base/errors/say.ts';
import type { Listing } from '../listing/read-catalogue.ts';
import type { OpenSnapshots } from '../open-snapshots.ts';

type KeyChangeReport = Pick<BackupHealthReport, 'keyChange'>;

/**
 * S34: compares a node's keys with its latest listing. A writer lists before each snapshot, so the
 * first one with a new key never looks healthy. A restart or another node finds the same evidence.
 */
export class KeyChangeWatch {
  readonly #onProblem: (message: string) => void;
  #checked: { readonly listing: Listing; readonly lineage: string } | null = null;
  #report: KeyChangeReport = {};

  constructor(onProblem: (message: string) => void) {
    this.#onProblem = onProblem;
  }

  check(store: OpenSnapshots | null, lineage: string | null): KeyChangeReport {
    const listing = store?.catalogue.lastListing;
    if (!store?.encryptionKey || listing === undefined || lineage === null) return this.#report;
    if (listing === this.#checked?.listing && lineage === this.#checked.lineage)
      return this.#report;
    this.#checked = { listing, lineage };
    const keyId = store.encryptionKey.id;
    const missing = missingKeyIds(listing, lineage, [keyId, ...store.keys.map(({ id }) => id)]);
    const known = keyChangeWarnings(this.#report);
    this.#report = missing.length === 0 ? {} : { keyChange: { keyId, missingKeyIds: missing } };
    for (const warning of keyChangeWarnings(this.#report))
      if (!known.includes(warning)) this.#onProblem(warning);
    return this.#report;
  }
}

export function keyChangeWarnings({ keyChange }: KeyChangeReport = {}): readonly string[] {
  if (keyChange === undefined) return [];
  return keyChange.missingKeyIds.map(
    (missing) =>
      `the encryption key has changed (rule S34): e2d encrypts with key ${keyChange.keyId}, but ` +
      `other backups need key ${missing}, which is not configured. Keep a copy of both keys, and ` +
      say`add the missing one with ${option('snapshot-decryption-key-file')}. If you no longer ` +
      `need it, run ${quotedCommand('snapshot', 'verify', '--retire-key', missing)}`,
  );
}
