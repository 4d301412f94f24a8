import { z } from 'zod';
import type {
  DataClaim,
  NodeStatus,
  PeerLog,
  PinnedSnapshot,
  PlanStage,
  PlanVote,
  Salvage,
} from '../../../machines/facts.ts';
import type { Announcement } from '../../../machines/node/announcement.ts';
import { memoizeText } from '../../../machines/plain-data.ts';
import { namePattern } from '../../base/errors/sanitize.ts';

/** memberlist's size limit for a node's metadata. */
export const metadataLimitBytes = 512;

/** The first field. It distinguishes this format from later ones and from those of other tools. */
const format = 'e2d1';

const statuses = ['surveying', 'planning', 'restoring', 'starting', 'running', 'stopping'] as const;
const claims = ['none', 'readable', 'unreadable', 'lost', 'unknown'] as const;
/**
 * The boolean fields of an announcement, one bit each. Bits that a later version adds are ignored.
 */
const flagFields = [
  'snapshotsFail',
  'storeIsInDoubt',
  'mayBeCopy',
  'needsOperator',
  'withstands',
  'storeIsEmpty',
  'isHeir',
  'wasMember',
  'wasRemoved',
  'hasNoStore',
  'machineIsUnknown',
  'etcdIsNamed',
  'cannotGoBack',
  'certificatesEnd',
  'copiesKeys',
  'readsChanges',
  'claimsShutdown',
  'etcdCrashLoops',
  'hasNothingReadable',
  'listsOtherCluster',
  'yields',
  'isLockedOut',
  'forbidsLearners',
  'certificatesFail',
  'awaitsAuth',
  'uploadsSnapshot',
  'lacksFiles',
  'isDamaged',
  'keepsWriter',
  'writesBackup',
  'backupLags',
] as const;
const stages = ['acknowledged', 'committed', 'launched'] as const;

/** Text without control characters, because it is displayed, logged and passed to etcd. */
const text = z.string().regex(namePattern);
const indexOf = (names: readonly string[]) =>
  z
    .int()
    .min(0)
    .max(names.length - 1);

/** To keep the metadata short, 0 stands for a value that can be derived from other fields. */
const derived = z.literal(0);
const textOrDerived = z.union([text, derived]);

/**
 * The fields are: id, SHA-256 in base64url, revision, the lineage to replace (0: the node's own),
 * whether an operator requested it, what is discarded, the number of revision bumps, and for a
 * copy, its target etcd version and its source revision. Fields that a later version appends are
 * ignored.
 */
const snapshotSchema = z
  .tuple([
    text,
    z.string().regex(/^[\w-]{43}$/),
    z.int().nonnegative(),
    textOrDerived.nullable(),
    z.literal([0, 1]).optional(),
    z.union([text, z.literal(0)]).optional(),
    z.int().nonnegative().optional(),
    text.optional(),
    z.int().nonnegative().optional(),
  ])
  .rest(z.unknown());

/** The id (0: it is the node's lineage), the stage, and the nonce (0: it is in the id). */
const voteSchema = z.union([
  z.tuple([textOrDerived, indexOf(stages)]),
  z.tuple([textOrDerived, indexOf(stages), textOrDerived, z.array(text).max(16)]),
  z.tuple([textOrDerived, indexOf(stages), textOrDerived, z.array(text).max(16), snapshotSchema]),
]);

/** Term and index of the last entry, and whether it is an older copy. */
const logSchema = z.tuple([z.int().nonnegative(), z.int().nonnegative(), z.literal([0, 1])]);

/** Term, index and revision of what is left of damaged data, and whether it is suspect. */
const salvageSchema = z.tuple([
  z.int().nonnegative(),
  z.int().nonnegative(),
  z.int().nonnegative(),
  z.literal([0, 1]),
]);

/** Concatenated fingerprints of eight characters each. */
const fingerprints = z
  .string()
  .regex(/^([0-9a-f]{8}){0,16}$/)
  .optional()
  .catch(undefined);

/** Fields by position; what a later version appends is ignored. */
const announcementSchema = z
  .tuple([
    z.literal(format),
    text.min(1),
    z.union([text.min(1), z.int().positive()]),
    text,
    z.union([text, z.int().positive()]),
    z.int().positive(),
    indexOf(statuses),
    indexOf(claims),
    text.nullable(),
    text.nullable(),
    voteSchema.nullable(),
    z.array(text).max(64),
    text,
    text,
    text.optional(),
    text.optional(),
    z.union([logSchema, derived]).optional(),
    z.int().nonnegative().nullish(),
    z.int().nonnegative().nullish(),
    // This is only for display, so an overlong value must not invalidate the announcement.
    text.optional().catch(undefined),
    fingerprints,
    text.optional().catch(undefined),
    text.optional().catch(undefined),
    text.optional().catch(undefined),
    text.optional().catch(undefined),
    fingerprints,
    text.optional().catch(undefined),
    text.optional().catch(undefined),
    text.optional().catch(undefined),
    // Free disk space, in MiB.
    z
      .int()
      .nonnegative()
      .max(2 ** 32)
      .optional()
      .catch(undefined),
    salvageSchema.optional().catch(undefined),
    z
      .string()
      .regex(/^\P{C}*$/u)
      .optional()
      .catch(undefined),
    text.optional().catch(undefined),
    fingerprints,
    fingerprints,
    text.optional().catch(undefined),
    fingerprints,
  ])
  .rest(z.unknown());

/**
 * Encodes a node's announcement as gossip metadata, in a positional JSON array. If it does not fit,
 * fields are shortened or dropped in this order:
 * - the Kubernetes node, which only a warning needs
 * - the CAs that etcd has loaded, without which the leader may not restart last
 * - the IDs of etcd processes, without which a revert is not ruled out (S35)
 * - the removals from a full database, which other nodes announce too (S14)
 * - the fallback message, the free disk space, the list of unreachable members, the zone
 * - the machine, which then counts as unknown (S2)
 * - the older lineages, the member that lost its data, the backup store URL
 * - the member fingerprints, the snapshot that the node verified and the end of its log
 * - the settings fingerprint, the parent lineage
 *
 * Then the name and client URL are abbreviated, which earlier versions cannot read. Returns null if
 * it is still too long. That is a configuration error, caused by very long names.
 */
export function encodeAnnouncement(announcement: Announcement): Uint8Array | null {
  const droppable = (['hostMark', 'caMark', 'runs', 'removalMarks'] as const).find(
    (field) => announcement[field],
  );
  if (droppable === undefined) return encodeShortened(announcement);
  const { [droppable]: _, ...rest } = announcement;
  // A fallback message is shortened to fill the space that is left.
  const whole =
    announcement.fallback === undefined
      ? encodeIfFits(fieldsOf(announcement, announcement.unreachable.length))
      : null;
  return whole ?? encodeAnnouncement(rest);
}

function encodeShortened(announcement: Announcement): Uint8Array | null {
  const { fallback, ...withoutFallback } = announcement;
  if (fallback !== undefined) {
    return withMessage(announcement, fallback) ?? encodeAnnouncement(withoutFallback);
  }
  // The free disk space is dropped next, because no decision about members depends on it.
  const { diskFreeBytes, ...withoutDisk } = announcement;
  if (diskFreeBytes !== undefined) {
    const whole = encodeIfFits(fieldsOf(announcement, announcement.unreachable.length));
    return whole ?? encodeAnnouncement(withoutDisk);
  }
  for (let kept = announcement.unreachable.length; kept >= 0; kept -= 1) {
    const bytes = encodeIfFits(fieldsOf(announcement, kept));
    if (bytes !== null) return bytes;
  }
  const { zone, ...withoutZone } = announcement;
  if (zone !== undefined) return encodeAnnouncement(withoutZone);
  const { machine, ...withoutMachine } = announcement;
  if (machine !== undefined) {
    return encodeAnnouncement({ ...withoutMachine, machineIsUnknown: true });
  }
  const { kin: ancestors, ...withoutAncestors } = announcement;
  if (ancestors !== undefined) return encodeAnnouncement(withoutAncestors);
  const { lostMember, ...withoutMember } = announcement;
  if (lostMember !== undefined) return encodeAnnouncement(withoutMember);
  const { storeUrl, storeContent, ...withoutUrl } = announcement;
  if (storeUrl !== undefined) return encodeAnnouncement(withoutUrl);
  const { memberMarks, ...withoutFingerprints } = announcement;
  if (memberMarks !== undefined) return encodeAnnouncement(withoutFingerprints);
  const { fit, log, salvage, ...withoutLog } = announcement;
  if ((fit ?? log ?? salvage) !== undefined) return encodeAnnouncement(withoutLog);
  const { settingsMark, ...withoutSettings } = announcement;
  if (settingsMark !== undefined) return encodeAnnouncement(withoutSettings);
  const { parentLineage, ...rest } = announcement;
  return parentLineage === undefined
    ? encodeIfFits(abbreviatedFields(announcement))
    : encodeAnnouncement(rest);
}

/** Encodes as much of the message as fits. Returns null if too little of it would be left. */
function withMessage(announcement: Announcement, message: string): Uint8Array | null {
  const whole = message.replace(/\p{C}+/gu, ' ');
  for (let length = metadataLimitBytes; length >= 64; length -= 16) {
    const cut = `${Array.from(whole).slice(0, length).join('')}...`;
    const fallback = whole.length <= length ? whole : cut;
    const bytes = encodeIfFits(
      fieldsOf({ ...announcement, fallback }, announcement.unreachable.length),
    );
    if (bytes !== null) return bytes;
  }
  return null;
}

/** Returns the fields as metadata, or null if they are too long. */
function encodeIfFits(fields: readonly unknown[]): Uint8Array | null {
  const bytes = new TextEncoder().encode(JSON.stringify(fields));
  return bytes.length <= metadataLimitBytes ? bytes : null;
}

/**
 * Abbreviates fields that can be derived from the peer URL. A name that is a prefix of its host
 * becomes a length, and a client URL on the same host becomes a port.
 */
function abbreviatedFields(announcement: Announcement): readonly unknown[] {
  const { name, peerUrl, clientUrl } = announcement;
  const [formatTag, nodeId, , , , ...rest] = fieldsOf(announcement, 0);
  const port = Number(clientUrl.slice(clientUrl.lastIndexOf(':') + 1));
  const shortName = hostPrefix(peerUrl, name.length) === name ? name.length : name;
  const shortUrl = atPort(peerUrl, port) === clientUrl ? port : clientUrl;
  return [formatTag, nodeId, shortName, peerUrl, shortUrl, ...rest];
}

function hostPrefix(url: string, length: number): string {
  const host = url.slice(url.indexOf('//') + 2);
  return host.slice(0, length);
}

function atPort(url: string, port: number): string {
  return url.replace(/:\d+$/, `:${port}`);
}

function fieldsOf(a: Announcement, unreachableKept: number): unknown[] {
  return [
    format,
    a.nodeId,
    a.name,
    a.peerUrl,
    a.clientUrl,
    a.requiredSize,
    statuses.indexOf(a.status),
    claims.indexOf(a.data),
    a.clusterId,
    a.lineage,
    a.plan === null ? null : voteFields(a.plan, a.lineage),
    a.unreachable.slice(0, unreachableKept),
    a.etcdVersion,
    a.e2dVersion,
    ...appendedFields(a),
  ];
}

/** Returns the optional fields. An absent one gets an empty value if another one follows it. */
function appendedFields(announcement: Announcement): readonly unknown[] {
  const { parentLineage, fit, log, storeUrl, kin, salvage, ...other } = announcement;
  const end = log && [log.term, log.index, log.isOlder ? 1 : 0];
  const bits = flagFields.map((flag, bit) => (announcement[flag] ? 2 ** bit : 0));
  const flagBits = bits.reduce((sum, bit) => sum + bit, 0) || undefined;
  const ancestors = kin?.join('');
  const placement = [other.machine, other.zone, other.storeContent, other.lostMember];
  const tail = [
    ...placement,
    other.memberMarks?.join(''),
    other.settingsMark,
    other.refusedSettings,
    other.etcdFetched,
    other.diskFreeBytes && Math.min(Math.floor(other.diskFreeBytes / 2 ** 20), 2 ** 32),
    salvage && [salvage.term, salvage.index, salvage.revision, salvage.isSuspect ? 1 : 0],
    other.fallback,
    other.sourceMark,
    other.runs?.join(''),
    other.hostMark,
    other.caMark,
    other.removalMarks?.join(''),
  ];
  const fields = [parentLineage, fit, end, log?.revision, flagBits, storeUrl, ancestors, ...tail];
  const empty = ['', '', 0, null, 0, '', '', '', '', '', '', '', '', '', '', '', 0];
  const count = fields.findLastIndex((field) => field !== undefined) + 1;
  return fields.slice(0, count).map((field, at) => field ?? (at < empty.length ? empty[at] : ''));
}

function voteFields({ id, stage, proposal }: PlanVote, lineage: string | null): unknown[] {
  const vote = [id === lineage ? 0 : id, stages.indexOf(stage)];
  if (proposal === undefined) return vote;
  const { nonce, nodeIds, snapshot } = proposal;
  const proposed = [...vote, nonce === nonceIn(id) ? 0 : nonce, nodeIds];
  return snapshot === undefined ? proposed : [...proposed, snapshotFields(snapshot, lineage)];
}

function nonceIn(planId: string): string {
  return planId.slice(0, Math.max(planId.lastIndexOf('-'), 0));
}

function snapshotFields(
  { id, sha256, revision, replaces, isOrdered, leftBehind, jumps, copy }: PinnedSnapshot,
  lineage: string | null,
): unknown[] {
  const hash = Buffer.from(sha256, 'hex').toString('base64url');
  const replaced = replaces === undefined ? null : replaces === lineage ? 0 : replaces;
  const snapshot = [id, hash, revision, replaced];
  if (jumps !== undefined) {
    const copied = copy === undefined ? [] : [copy.etcdVersion, copy.ofRevision];
    return [...snapshot, isOrdered ? 1 : 0, leftBehind ?? 0, jumps, ...copied];
  }
  if (leftBehind !== undefined) return [...snapshot, isOrdered ? 1 : 0, leftBehind];
  return isOrdered ? [...snapshot, 1] : snapshot;
}

/** Decodes an announcement. Null for metadata in any other format. Never throws. */
export function decodeAnnouncement(bytes: Uint8Array): Announcement | null {
  if (bytes.length > metadataLimitBytes) return null;
  try {
    return decodeText(strictUtf8.decode(bytes));
  } catch {
    return null;
  }
}

const strictUtf8 = new TextDecoder('utf-8', { fatal: true });

/** A node often returns to a state that it has announced before. */
const decodeText = memoizeText((text) => announcementIn(JSON.parse(text)));

function announcementIn(fields: unknown): Announcement | null {
  const parsed = announcementSchema.safeParse(fields);
  if (!parsed.success) return null;
  const [, nodeId, nameOrLength, peerUrl, client, requiredSize, status, data, ...rest] =
    parsed.data;
  const name = typeof nameOrLength === 'number' ? hostPrefix(peerUrl, nameOrLength) : nameOrLength;
  if (name === '') return null;
  const [clusterId, lineage, vote, unreachable, etcdVersion, e2dVersion, ...more] = rest;
  const [parentLineage, fit, log, revision, flagBits, storeUrl, kin, ...tail] = more;
  const [
    machine,
    zone,
    storeContent,
    lostMember,
    memberMarks,
    settingsMark,
    refusedSettings,
    etcdFetched,
    diskFreeMiB,
    salvage,
    fallback,
    sourceMark,
    runs,
    hostMark,
    caMark,
    removalMarks,
  ] = tail;
  return {
    nodeId,
    name,
    peerUrl,
    clientUrl: typeof client === 'number' ? atPort(peerUrl, client) : client,
    requiredSize,
    status: statuses[status] as NodeStatus,
    data: claims[data] as DataClaim,
    clusterId,
    lineage,
    ...(parentLineage ? { parentLineage } : {}),
    plan: vote === null ? null : decodeVote(vote, lineage),
    unreachable,
    etcdVersion,
    e2dVersion,
    ...(fit ? { fit } : {}),
    ...(log ? { log: decodeLog(log, revision) } : {}),
    ...(storeUrl ? { storeUrl } : {}),
    ...(kin ? { kin: kin.match(/.{8}/g) ?? [] } : {}),
    ...(memberMarks ? { memberMarks: memberMarks.match(/.{8}/g) ?? [] } : {}),
    ...(removalMarks ? { removalMarks: removalMarks.match(/.{8}/g) ?? [] } : {}),
    ...(machine ? { machine } : {}),
    ...(hostMark ? { hostMark } : {}),
    ...(caMark ? { caMark } : {}),
    ...(zone ? { zone } : {}),
    ...(storeContent ? { storeContent } : {}),
    ...(lostMember ? { lostMember } : {}),
    ...(settingsMark ? { settingsMark } : {}),
    ...(refusedSettings ? { refusedSettings } : {}),
    ...(etcdFetched ? { etcdFetched } : {}),
    ...(diskFreeMiB === undefined ? {} : { diskFreeBytes: diskFreeMiB * 2 ** 20 }),
    ...(salvage ? { salvage: decodeSalvage(salvage) } : {}),
    ...(fallback ? { fallback } : {}),
    ...(sourceMark ? { sourceMark } : {}),
    ...(runs ? { runs: runs.match(/.{8}/g) ?? [] } : {}),
    ...Object.fromEntries(
      // The `&` operator has only 32 bits.
      flagFields
        .filter((_, bit) => Math.floor((flagBits ?? 0) / 2 ** bit) % 2)
        .map((flag) => [flag, true]),
    ),
  };
}

function decodeLog(
  [term, index, isOlder]: z.infer<typeof logSchema>,
  revision: number | null | undefined,
): PeerLog {
  const log = { term, index, isOlder: isOlder === 1 };
  return revision == null ? log : { ...log, revision };
}

function decodeSalvage([term, index, revision, suspect]: z.infer<typeof salvageSchema>): Salvage {
  return { term, index, revision, isSuspect: suspect === 1 };
}

function decodeVote(
  [encodedId, stage, nonce, nodeIds, snapshot]: z.infer<typeof voteSchema>,
  lineage: string | null,
): PlanVote {
  const id = encodedId === 0 ? (lineage ?? '') : encodedId;
  const vote = { id, stage: stages[stage] as PlanStage };
  if (nonce === undefined || nodeIds === undefined) return vote;
  const proposal = { nonce: nonce === 0 ? nonceIn(id) : nonce, nodeIds };
  return snapshot === undefined
    ? { ...vote, proposal }
    : { ...vote, proposal: { ...proposal, snapshot: decodeSnapshot(snapshot, lineage) } };
}

function decodeSnapshot(
  fields: z.infer<typeof snapshotSchema>,
  lineage: string | null,
): PinnedSnapshot {
  const [id, hash, revision, replaced, isRequested, leftBehind, jumps, etcdVersion, ofRevision] =
    fields;
  const replaces = replaced === 0 ? lineage : replaced;
  return {
    id,
    sha256: Buffer.from(hash, 'base64url').toString('hex'),
    revision,
    ...(replaces === null ? {} : { replaces }),
    ...(isRequested ? { isOrdered: true } : {}),
    ...(leftBehind ? { leftBehind } : {}),
    ...(jumps === undefined ? {} : { jumps }),
    ...(etcdVersion === undefined ? {} : { copy: { etcdVersion, ofRevision: ofRevision ?? 0 } }),
  };
}
