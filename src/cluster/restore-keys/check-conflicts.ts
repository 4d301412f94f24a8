import type { RawKeys } from '../../adapters/etcd/client/raw-keys.ts';
import { decodeExactly, isEncrypted } from '../../adapters/kubernetes/decode.ts';
import {
  describeFinalizers,
  type InspectedValue,
  inspectValue,
  isKubernetesValue,
  isMarkedForDeletion,
  type ObjectSummary,
} from '../../adapters/kubernetes/object-summary.ts';
import { versionsOf } from '../../adapters/kubernetes/one-way-edits.ts';
import { resources } from '../../adapters/kubernetes/resources.ts';
import {
  namespaceKey,
  type ObjectKey,
  parseObjectKey,
} from '../../adapters/kubernetes/storage-key.ts';
import {
  definitionKey,
  isDefaultAccount,
  undoRules,
} from '../../adapters/kubernetes/undo-rules.ts';
import { readAdvice } from './advice.ts';
import { isRetained } from './check-volumes.ts';
import {
  addNeed,
  addWarning,
  cancelsDeletion,
  isWritten,
  type PlannedKey,
  type RestoreOptions,
  refuseUnlessForced,
  valueAfter,
} from './key-plan.ts';
import { liveSummaries, readOnce } from './read-once.ts';
import { printableKey } from './selector.ts';

interface Check extends RestoreOptions {
  /** The planned keys under `root`. No check looks up any other key. */
  readonly planned: ReadonlyMap<string, PlannedKey>;
  readonly cluster: Pick<RawKeys, 'read' | 'scan'>;
  readonly root: string;
  /** Reads a key from the running cluster, once. */
  liveValue(key: string): Promise<InspectedValue | undefined>;
  /** The versions of a definition after the restore. Null if it is encrypted. */
  versions(key: string): Promise<readonly unknown[] | null>;
}

type PlannedObject = ObjectKey & { readonly planned: PlannedKey };

/**
 * Makes the API server's checks, because a write to etcd bypasses them. It refuses
 * the objects that conflict with the running cluster, and adds warnings to others.
 */
export async function checkConflicts(
  keys: readonly PlannedKey[],
  cluster: Check['cluster'],
  options: RestoreOptions,
): Promise<void> {
  const { root } = options.selector;
  const planned = new Map<string, PlannedKey>();
  for (const plannedKey of keys)
    if (plannedKey.key.startsWith(`${root}/`)) planned.set(plannedKey.key, plannedKey);
  const written = keys.filter(
    (plannedKey) => isKubernetesValue(plannedKey.stored) && isWritten(plannedKey),
  );
  const versions = readOnce((key) => versionsAfterRestore(key, { planned, cluster }));
  const check = { ...options, planned, cluster, root, liveValue: liveSummaries(cluster), versions };
  const objects = () =>
    written.filter(isWritten).flatMap((plannedKey) => {
      const parsed = parseObjectKey(plannedKey.key, root);
      return parsed === null ? [] : [{ ...parsed, planned: plannedKey }];
    });
  for (const plannedKey of written) {
    if (plannedKey.stored.hides !== undefined)
      addWarning(plannedKey, uncheckedWarnings[plannedKey.stored.hides]);
  }
  await checkEncryptionKeys(written, check);
  await checkUnencrypted(objects(), check);
  for (const object of objects()) await checkNamespace(object, check);
  await checkServices(
    objects().filter(({ resource }) => resource === resources.services),
    check,
  );
  for (const object of objects()) {
    if (object.resource === resources.claims) await checkClaim(object, check);
    else if (object.resource === resources.volumes) addWarning(object.planned, volumeWarning);
    else if (object.resource === resources.jobs) checkJob(object);
    else await checkDefinition(object, check);
  }
}

const uncheckedWarnings = {
  'kms-key':
    'It does not record which KMS key encrypted it, so e2d cannot check that key. If the KMS ' +
    'plugin no longer has it, listing this resource fails in all namespaces.',
  everything:
    'e2d cannot decode it, so it cannot check its owners, its conflicts, or whether it is marked ' +
    'for deletion.',
};

function valueAfterRestore(key: string, { planned, liveValue }: Check) {
  const plannedKey = planned.get(key);
  return plannedKey === undefined ? liveValue(key) : valueAfter(plannedKey);
}

/** One value that the API server cannot decrypt makes every list of its resource fail. */
async function checkEncryptionKeys(keys: readonly PlannedKey[], check: Check): Promise<void> {
  const encrypted = keys.filter(({ stored }) => stored.encryptionKey !== undefined);
  const unseen = new Set(encrypted.map(({ stored }) => stored.encryptionKey));
  // Values of the same resource are most likely to use the key, and far fewer than all values.
  const prefixes = encrypted.map(({ key }) => {
    const parsed = parseObjectKey(key, check.root);
    return parsed === null ? null : `${parsed.root}/${parsed.resource}/`;
  });
  const roots = encrypted.map(({ key }) => {
    const root = parseObjectKey(key, check.root)?.root;
    return root === undefined ? key.slice(0, key.indexOf('/', 1) + 1) : `${root}/`;
  });
  for (const prefix of new Set([...prefixes, ...roots, `${check.root}/`])) {
    if (prefix === null) continue;
    if (unseen.size === 0) return;
    for await (const [, { value }] of check.cluster.scan(prefix)) {
      if (!isEncrypted(value)) continue;
      unseen.delete((await inspectValue(value)).encryptionKey);
      if (unseen.size === 0) return;
    }
  }
  for (const planned of encrypted.filter(({ stored }) => unseen.has(stored.encryptionKey))) {
    const message =
      `It is encrypted with the key ${planned.stored.encryptionKey}, which no live value uses. ` +
      'If the API server cannot decrypt it, listing this resource fails in all namespaces.';
    refuseUnlessForced(planned, { reason: 'encryption-key-unknown', message }, check);
  }
}

/** S39: without the provider `identity`, the API server cannot read an unencrypted value either. */
async function checkUnencrypted(objects: readonly PlannedObject[], check: Check): Promise<void> {
  const liveStates = new Map<string, LiveEncryption>();
  for (const { root, resource, planned } of objects) {
    if (planned.stored.encryptionKey !== undefined) continue;
    const prefix = `${root}/${resource}/`;
    const state = liveStates.get(prefix) ?? (await encryptionUnder(prefix, check));
    liveStates.set(prefix, state);
    const risk =
      'If the API server no longer has the provider "identity", listing this resource fails in ' +
      'all namespaces.';
    if (state === 'encrypted') {
      const message = `It is not encrypted, but all live values of its resource are. ${risk}`;
      refuseUnlessForced(planned, { reason: 'encryption-key-unknown', message }, check);
    } else if (state === 'empty' && undoRules.oftenEncrypted.some((one) => one === resource)) {
      const unknown = 'no live value shows whether its resource is encrypted now';
      addWarning(planned, `It is not encrypted, and ${unknown}. ${risk}`);
    }
  }
}

type LiveEncryption = 'empty' | 'encrypted' | 'some-plain';

async function encryptionUnder(prefix: string, { cluster }: Check): Promise<LiveEncryption> {
  let state: LiveEncryption = 'empty';
  for await (const [, { value }] of cluster.scan(prefix)) {
    if (!isEncrypted(value)) return 'some-plain';
    state = 'encrypted';
  }
  return state;
}

const accountWarning =
  'Kubernetes creates a new default account as soon as the deletion is cancelled. If the old one ' +
  'had settings, such as imagePullSecrets, restore only this key afterwards, with --overwrite.';

async function checkNamespace(object: PlannedObject, check: Check): Promise<void> {
  const { resource, name, planned } = object;
  const namespace = resource === resources.namespaces ? name : object.namespace;
  if (namespace === null) return;
  const key = namespaceKey(namespace, check.root);
  if (key === planned.key && planned.stored.object === undefined && planned.stored.version > 1) {
    addWarning(
      planned,
      'It is encrypted, so e2d cannot see whether it is marked for deletion. If it is, Kubernetes ' +
        'deletes everything in it again. Then pass an earlier --at.',
    );
  }
  const [live, ofNamespace] = [await check.liveValue(key), check.planned.get(key)];
  if (ofNamespace !== undefined && cancelsDeletion(ofNamespace)) {
    if (ofNamespace !== planned) addNeed(planned, ofNamespace);
    if (isDefaultAccount(object) && planned.live === undefined) {
      planned.verdict = { action: 'skip', reason: 'recreated' };
      addWarning(planned, accountWarning);
    }
  } else if (isMarkedForDeletion(live)) {
    const message =
      `Kubernetes is still deleting the namespace ${namespace}.${describeFinalizers(live)} To ` +
      `cancel that now, run "e2d undo", or first restore only ${printableKey(key)} with --overwrite.`;
    refuseUnlessForced(planned, { reason: 'namespace-terminating', message }, check);
  } else if ((await valueAfterRestore(key, check)) === undefined) {
    const message = `The namespace ${namespace} does not exist. Create or restore it first.`;
    refuseUnlessForced(planned, { reason: 'namespace-missing', message }, check);
  }
}

async function checkServices(services: readonly PlannedObject[], check: Check): Promise<void> {
  if (services.length === 0) return;
  const usedBy = new Map<string, string>();
  for await (const [key, { value }] of check.cluster.scan(`${check.root}/${resources.services}/`)) {
    const plannedKey = check.planned.get(key);
    if (plannedKey !== undefined && isWritten(plannedKey)) continue;
    const { namespace, name } = parseObjectKey(key, check.root) ?? {};
    const { object } = await inspectValue(value);
    for (const address of addressesOf(object)) usedBy.set(address, `${namespace}/${name}`);
  }
  for (const { planned } of services) {
    const { object } = planned.stored;
    const addresses = addressesOf(object);
    const conflicts = addresses.filter((address) => usedBy.has(address));
    if (conflicts.length > 0) {
      const uses = conflicts.map(
        (address) => `Service ${usedBy.get(address)} now uses its ${address}.`,
      );
      const verb = planned.live === undefined ? 'create' : 'correct';
      const message = `${uses.join(' ')} Change that Service, or ${verb} this one with kubectl.`;
      refuseUnlessForced(planned, { reason: 'address-in-use', message }, check);
    } else if (object === undefined) {
      addWarning(planned, 'e2d cannot read it, so its cluster IP and node ports were not checked.');
    } else if (nodePortsOf(object).length > 0) {
      addWarning(
        planned,
        'The API server reserves its node ports again within 3 minutes. Until then, a new ' +
          'Service could take them.',
      );
    }
    if (object?.spec?.type === 'LoadBalancer')
      addWarning(planned, 'Its load balancer may be created again, with a new address.');
  }
}

function addressesOf(service: ObjectSummary | undefined): readonly string[] {
  const { clusterIP, clusterIPs = [] } = service?.spec ?? {};
  const ips = [clusterIP, ...clusterIPs].filter((ip) => ip && ip !== 'None');
  const addresses = ips.map((ip) => `cluster IP ${ip}`);
  return [...new Set(addresses.concat(nodePortsOf(service).map((port) => `node port ${port}`)))];
}

function nodePortsOf(service: ObjectSummary | undefined) {
  const { ports = [], healthCheckNodePort } = service?.spec ?? {};
  return [healthCheckNodePort, ...ports.map(({ nodePort }) => nodePort)].filter(Boolean);
}

const volumeWarning =
  "The backup does not have the volume's contents. Check that they still exist.";

function checkJob({ planned }: PlannedObject): void {
  if (planned.live !== undefined && !cancelsDeletion(planned)) return;
  if (planned.stored.object?.status?.isFinished) return;
  addWarning(planned, 'Unless the Job had finished, it will run again.');
}

async function checkClaim(claim: PlannedObject, check: Check): Promise<void> {
  const { planned } = claim;
  const { object } = planned.stored;
  const name = object?.spec?.volumeName;
  if (object === undefined) {
    addWarning(planned, `e2d cannot read it, so its volume was not checked. ${volumeWarning}`);
  }
  if (!name) return;
  const key = `${check.root}/${resources.volumes}/${name}`;
  const volume = await valueAfterRestore(key, check);
  const { spec, status } = volume?.object ?? {};
  const { uid, namespace, name: claimName } = spec?.claimRef ?? {};
  // A reference without a UID reserves the volume for a claim by name.
  const isReserved = claimName && (namespace !== claim.namespace || claimName !== claim.name);
  if (uid ? uid !== object?.metadata.uid : isReserved) {
    const message = `Its volume ${name} now belongs to another claim, ${namespace}/${claimName}.`;
    refuseUnlessForced(planned, { reason: 'volume-in-use', message }, check);
    return;
  }
  const isReleased = status?.phase === 'Released' || status?.phase === 'Failed';
  // Only --force takes the policy Retain from a released volume.
  const isKept = isRetained(volume) || (!check.force && isRetained(await check.liveValue(key)));
  const willBeDeleted = isReleased && !isKept;
  if (volume === undefined || willBeDeleted || isMarkedForDeletion(volume)) {
    addWarning(
      planned,
      `Its volume ${name} ${volume === undefined ? 'was' : 'is being'} deleted, and the backup ` +
        "does not have the volume's contents. Without the volume, the claim becomes Lost.",
    );
  } else {
    const binding = isReleased ? `Its volume ${name} was released, and will be bound again. ` : '';
    addWarning(planned, `${binding}${volumeWarning}`);
  }
}

async function checkDefinition({ resource, planned }: PlannedObject, check: Check): Promise<void> {
  const key = definitionKey(resource, check.root);
  if (key === undefined) return;
  const name = `CustomResourceDefinition ${key.split('/').at(-1)}`;
  const definition = await valueAfterRestore(key, check);
  if (definition === undefined || isMarkedForDeletion(definition))
    addWarning(planned, `Kubernetes serves it only after you install the ${name}.`);
  // S39: one object in a version that its definition lacks makes every list of its kind fail.
  const version = planned.stored.object?.apiVersion.split('/').at(-1);
  const versions = await check.versions(key);
  if (version === undefined || versions === null || versions.includes(version)) return;
  const message =
    `It is stored in version ${version}, which the ${name} lacks, so its kind could no longer be ` +
    `listed. ${readAdvice(planned, check)}, and apply it in a current version.`;
  refuseUnlessForced(planned, { reason: 'version-missing', message }, check);
}

async function versionsAfterRestore(
  key: string,
  { planned, cluster }: Pick<Check, 'planned' | 'cluster'>,
) {
  const ofPlan = planned.get(key);
  const isRestored = ofPlan !== undefined && isWritten(ofPlan) && ofPlan.patch === undefined;
  const source = isRestored ? ofPlan.stored : (await cluster.read([key])).get(key);
  const definition = source && (await decodeExactly(source.value));
  return definition ? versionsOf(definition) : null;
}
