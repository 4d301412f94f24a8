import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import {
  type InspectedValue,
  isMarkedForDeletion,
} from '../../adapters/kubernetes/object-summary.ts';
import { resources } from '../../adapters/kubernetes/resources.ts';
import {
  addNeed,
  isRecreatedUnseen,
  isWritten,
  type PlannedKey,
  type RestoreOptions,
  refuseUnlessForced,
  valueAfter,
} from './key-plan.ts';
import { liveSummaries, type Read } from './read-once.ts';
import { printableKey } from './selector.ts';

/**
 * S39: Kubernetes destroys the data of a volume whose claim is gone, unless its policy is `Retain`.
 * This check comes last, because any other one can refuse the claim.
 */
export async function checkVolumes(
  keys: readonly PlannedKey[],
  cluster: Pick<RawKeys, 'read'>,
  options: RestoreOptions,
): Promise<void> {
  const { root } = options.selector;
  const under = (resource: string) =>
    keys.filter(({ key }) => key.startsWith(`${root}/${resource}/`));
  const readLive = liveSummaries(cluster);
  const claims = new Map(under(resources.claims).map((claim) => [claim.key, claim]));
  for (const claim of [...claims.values()].filter(isWritten))
    await keepNewVolume(claim, readLive, options);
  for (const volume of under(resources.volumes).filter(isWritten)) {
    const refuse = (message: string) =>
      refuseUnlessForced(volume, { reason: 'claim-missing', message }, options);
    const { object, encryptionKey } = volume.stored;
    if (encryptionKey !== undefined) refuse(encryptedMessage);
    const { claimRef, persistentVolumeReclaimPolicy: policy = 'Retain' } = object?.spec ?? {};
    if (!claimRef?.uid || policy === 'Retain') continue;
    const key = `${root}/${resources.claims}/${claimRef.namespace}/${claimRef.name}`;
    const claim = claims.get(key);
    if (!keepsBound(claim ? valueAfter(claim) : await readLive(key), claimRef.uid)) {
      refuse(
        `Its reclaim policy is ${policy}, and its claim is gone, so Kubernetes would destroy its ` +
          `data. Restore it together with ${printableKey(key)}.`,
      );
      continue;
    }
    if (claim !== undefined && isWritten(claim)) addNeed(volume, claim);
    // The controller looks for the claim of a released volume only in its cache, which lags.
    if (!['Released', 'Failed'].includes(object?.status?.phase ?? '')) continue;
    if (isRetained(volume.live))
      refuseUnlessForced(volume, { reason: 'volume-in-use', message: retainedMessage }, options);
    else refuse(releasedMessage);
    if (claim?.verdict.action === 'create' && volume.live === undefined)
      refuseUnlessForced(claim, { reason: 'volume-in-use', message: lostMessage }, options);
  }
}

/** A claim that was created again has a new volume, which the old claim would release. */
async function keepNewVolume(
  claim: PlannedKey,
  readLive: Read<InspectedValue | undefined>,
  options: RestoreOptions,
): Promise<void> {
  if (claim.live?.encryptionKey !== undefined && isRecreatedUnseen(claim))
    refuseUnlessForced(claim, { reason: 'volume-in-use', message: unseenVolumeMessage }, options);
  const live = claim.live?.object;
  const name = live?.spec?.volumeName;
  if (!name || live.metadata.uid === claim.stored.object?.metadata.uid) return;
  const volume = await readLive(`${options.selector.root}/${resources.volumes}/${name}`);
  if (volume === undefined || volume.object?.spec?.persistentVolumeReclaimPolicy === 'Retain')
    return;
  const message =
    `It was created again, and Kubernetes would destroy the data of its new volume, ${name}. ` +
    "Set that volume's reclaim policy to Retain first.";
  refuseUnlessForced(claim, { reason: 'volume-in-use', message }, options);
}

const encryptedMessage =
  'It is encrypted, so e2d cannot see its claim or its reclaim policy. Without the claim, ' +
  'Kubernetes may destroy its data. Restore the claim first, and then pass --force for only this key.';
const unseenVolumeMessage =
  'It was created again, and is encrypted, so e2d cannot see its new volume. Kubernetes destroys ' +
  "that volume's data, unless its reclaim policy is Retain. Check that, and pass --force for only this key.";
const lostMessage =
  'Its volume cannot be restored, so the claim would become Lost. Pods that mount it stay Pending ' +
  'until you create a new claim. A StatefulSet creates one itself, and starts with an empty volume.';
const retainedMessage =
  'It is released now, so its old reclaim policy would make Kubernetes destroy its data. Repeat ' +
  'this command when it is bound again.';
const releasedMessage =
  'It was already released, so Kubernetes has destroyed its data or would do so. If the data ' +
  'still exists, restore the volume from a point in time when it was bound.';

/** Tells whether Kubernetes keeps the data of a volume, also without its claim. */
export function isRetained(volume: InspectedValue | undefined): boolean {
  const policy = volume?.object?.spec?.persistentVolumeReclaimPolicy;
  return policy === 'Retain' && !isMarkedForDeletion(volume);
}

function keepsBound(claim: InspectedValue | undefined, uid: string): boolean {
  return claim?.object?.metadata.uid === uid && !isMarkedForDeletion(claim);
}
