import { isListedAsEncrypted } from '../../../machines/backup/encryption.ts';
import { externalLineages, hasLineage, snapshotsOf } from '../../../machines/backup/graph/graph.ts';
import {
  type Dispute,
  openDispute,
  snapshotsOfCluster,
} from '../../../machines/backup/graph/open-dispute.ts';
import {
  acceptedLossKey,
  keysAtTime,
  lostBefore,
  openLoss,
} from '../../../machines/backup/graph/open-loss.ts';
import {
  type KeyListing,
  nameOfRetiredKey,
  snapshotsWithoutKey,
} from '../../../machines/backup/key-change.ts';
import type { SnapshotEntry } from '../../../machines/backup/snapshot-entry.ts';
import { isE2dEntry, takenAtMs } from '../../../machines/backup/snapshot-order.ts';
import { largest } from '../../../machines/plain-data.ts';
import { endOfHistory, pointArgument } from '../../../machines/suggested-command.ts';
import type { ObjectStore } from '../../adapters/object-stores/object-store.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { snapshotKeyError } from '../../base/errors/format-errors.ts';
import { settleDispute } from '../../cluster/backup/disputes/verdict-store.ts';
import { findEntry } from '../../cluster/backup/listing/find.ts';
import { createSignedMarker, type Signer } from '../../cluster/backup/listing/signed-markers.ts';
import { withLocalBackup } from '../backup/local-backup.ts';
import type { Invocation } from '../command.ts';
import { refreshStatus } from '../etcd/examine-members.ts';
import { commandFlag, isOn, usageError } from '../own-flags.ts';
import { requireAgreement } from './check-acceptance.ts';
import { inStore, printWarnings } from './session.ts';

const confirmations = ['accept', 'retire-key'];
const checks = ['all', 'restore', 'max-age', 'lineage'];

interface ListedStore extends Signer, KeyListing {
  readonly objects: ObjectStore;
}

type Approve = (dispute: Dispute) => Promise<void>;

export function isConfirmation({ flags }: Invocation): boolean {
  return flags.given.some(({ option }) => confirmations.includes(option));
}

/** S28: the decision goes to the backup store, so all nodes see it, also while etcd is down. */
export async function storeConfirmation(invocation: Invocation): Promise<number> {
  const { flags, argument, command, terminal } = invocation;
  const given = flags.given.filter(({ option }) => [...confirmations, ...checks].includes(option));
  if (given.length > 1 || argument !== undefined)
    throw usageError('Pass one --accept or --retire-key, and nothing to verify.', invocation);
  const keyId = commandFlag('retire-key', invocation) as string | undefined;
  // S20: the value is not repeated, because it may be the key itself.
  if (keyId !== undefined && !/^[0-9a-f]{16}$/.test(keyId))
    throw usageError('--retire-key takes the 16 hexadecimal digits that status shows.', invocation);
  const writing: Invocation = {
    ...(await withLocalBackup(invocation)),
    command: { ...command, needsCurrentStore: true },
  };
  return inStore(writing, async (session) => {
    const { snapshots, signal } = session;
    const { catalogue, keys } = snapshots;
    const { entries, problems, retiredKeys = [] } = await catalogue.list({ signal });
    printWarnings(problems, invocation);
    const store = { objects: catalogue.store.objects, entries, retiredKeys, keys, signal };
    const approve = (dispute: Dispute) => requireAgreement(dispute, session, writing);
    const sentence = await (keyId === undefined
      ? accept(commandFlag('accept', invocation) as string, store, approve)
      : retireKey(keyId, store));
    await refreshStatus({ session });
    terminal.out(
      `${isOn('json', invocation) ? JSON.stringify({ sentence }, null, 2) : sentence}\n`,
    );
    return 0;
  });
}

/** A lineage names a cluster that has lost its data, and a snapshot names a disputed history. */
function accept(name: string, store: ListedStore, approve: Approve): Promise<string> {
  return hasLineage(store.entries, name)
    ? acceptLoss(name, store)
    : acceptHistory(name, store, approve);
}

/** S40: gives up the data that etcd lost before this lineage. A script can repeat it. */
async function acceptLoss(lineage: string, { objects, entries, ...signer }: ListedStore) {
  requireKeyOf(snapshotsOf(entries, lineage).slice(0, 1), signer);
  const loss = openLoss(entries, lineage);
  if (loss === undefined) {
    const [later] = externalLineages(entries).flatMap(({ name }) => {
      const lost = lostBefore(entries, name);
      return lost.some((one) => one.lineage === lineage) ? [name] : [];
    });
    if (later === undefined) return `Lineage ${lineage} has no lost data to give up.`;
    throw new E2dError(`Lineage ${lineage} is the one whose data etcd has lost.`, {
      code: 'E2D_SNAPSHOT_UNKNOWN',
      remedy: `To give up its data, pass the lineage of the new cluster, which is ${later}.`,
    });
  }
  for (const lost of loss.lost) await createSignedMarker(objects, acceptedLossKey(lost), signer);
  return [
    `Accepted the new cluster, which had ${keysAtTime(loss)}. Status shows this within a minute.`,
    ...loss.lost.map(
      (lost) =>
        `The lost cluster had ${keysAtTime(lost)}. It can be restored as ${lost.restorePoint} ` +
        'until retention removes it.',
    ),
  ].join('\n');
}

/**
 * S38: ends a dispute in favor of etcd's current data. Replacing members can add a history to the
 * dispute, so the start of any of its later histories names it.
 */
async function acceptHistory(id: string, store: ListedStore, approve: Approve) {
  const { objects, entries, ...signer } = store;
  const entry = findEntry(entries, id);
  // S28: this command may count a marker that the nodes ignore, because it is not signed.
  const reopened = entries.map((one) => (one === entry ? { ...one, isSettled: false } : one));
  const dispute = entry.kind === 'e2d' ? openDispute(reopened, entry.record.lineage) : undefined;
  const { contradiction } = entry.kind === 'e2d' ? entry.record : {};
  if (!contradiction?.isDisputed || dispute?.snapshotId !== contradiction.snapshotId) {
    const loss = entry.kind === 'e2d' && openLoss(entries, entry.record.lineage);
    throw new E2dError(`Snapshot ${entry.id} does not start a disputed history.`, {
      code: 'E2D_SNAPSHOT_UNKNOWN',
      remedy: dispute
        ? `The disputed history starts with snapshot ${dispute.since.id}.`
        : loss
          ? `To accept that etcd has lost its data, pass the lineage ${loss.lineage} instead.`
          : 'Its backup is not disputed, so there is nothing to accept.',
    });
  }
  requireKeyOf(snapshotsOfCluster(entries, dispute.since.record.lineage).slice(0, 1), signer);
  await approve(dispute);
  await settleDispute(objects, dispute, signer);
  const earlier = pointArgument(endOfHistory(dispute.snapshotId));
  const outcome =
    isE2dEntry(entry) && entry.isSettled
      ? 'This dispute has already ended in favor of the latest history.'
      : 'Accepted the latest history, which ends the dispute. Every node shows this within a minute.';
  return `${outcome}\nThe earlier one can be restored as ${earlier} until it expires.`;
}

/** S34: confirms a change of the encryption key. */
async function retireKey(keyId: string, store: ListedStore) {
  const { objects, entries, ...signer } = store;
  const ofKey = entries
    .filter(isListedAsEncrypted)
    .filter(({ record }) => record.encryptionKeyId === keyId);
  if (ofKey.length === 0) {
    throw new E2dError(`No snapshot in ${objects.place} is encrypted with key ${keyId}.`, {
      code: 'E2D_SNAPSHOT_UNKNOWN',
      remedy: 'Run "e2d status" to see the ID of the missing key.',
    });
  }
  refuseCurrentKey(keyId, store);
  const name = nameOfRetiredKey({ keyId, upToMs: largest(ofKey.map(takenAtMs)) });
  const retired = new Set<SnapshotEntry>(ofKey);
  requireKeyOf(
    entries.filter((entry) => !retired.has(entry)),
    signer,
  );
  await createSignedMarker(objects, name, signer);
  return (
    `Retired key ${keyId}. Status shows this within a minute.\n` +
    `Snapshots that cannot be restored without it: ${ofKey.length}. They expire as usual.`
  );
}

/** S34: a check that lacks the current key would pass, although it cannot restore the backup. */
function refuseCurrentKey(keyId: string, listing: KeyListing): void {
  const lineage = listing.entries.find(isE2dEntry)?.record.lineage ?? '';
  const [newest] = snapshotsOfCluster(listing.entries, lineage);
  if (newest?.record.encryptionKeyId !== keyId) return;
  const older = snapshotsWithoutKey(listing, [keyId]).map(({ record }) => record.encryptionKeyId);
  const choices = [...new Set(older)].join(' or ');
  throw new E2dError(
    `Cannot retire key ${keyId}: it encrypts the newest snapshot, ${newest.id} (rule S34).`,
    {
      code: 'E2D_BAD_CONFIG',
      remedy:
        (choices && `Pass the ID of the missing key. Older snapshots need ${choices}. `) +
        `If you have replaced key ${keyId}, first run "e2d snapshot save" with the new key.`,
    },
  );
}

/** S34: the nodes that write these snapshots would ignore a confirmation without their key. */
function requireKeyOf(snapshots: readonly SnapshotEntry[], { keys }: Signer): void {
  const used = snapshots.filter(isListedAsEncrypted).map(({ record }) => record.encryptionKeyId);
  if (used.length === 0 || keys.some(({ id }) => used.includes(id))) return;
  throw snapshotKeyError(
    `Cannot sign the confirmation: the backup is encrypted with key ${used[0]}, which this ` +
      'command lacks.',
  );
}
