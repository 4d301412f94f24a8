import { joinWithAnd } from '../../../machines/phrases.ts';
import type { EtcdBinaries } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { expiryLines } from '../../adapters/etcd/data-dir/expire-moved-aside.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { say } from '../../base/errors/say.ts';
import { describeVerification } from '../../cluster/restore/describe-verification.ts';
import type {
  FetchedRestore,
  LocalState,
  ManualRestore,
} from '../../cluster/restore/manual-restore.ts';
import type { ManualRestoreReceipt } from '../../cluster/restore/receipt.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { linesOf } from '../snapshot/render.ts';
import { formatSeenSpan } from '../snapshot/render-changes.ts';
import type { MemberPlan } from './member-plan.ts';
import { formatRevisionRange, keyCountRows } from './receipt.ts';

/** What the preview of an offline restore needs to know about the snapshot and this node. */
export interface PreviewInput {
  readonly fetched: FetchedRestore;
  readonly restore: Pick<ManualRestore, 'present' | 'leftOut' | 'leftBehind'>;
  readonly memberPlan: MemberPlan;
  readonly config: Pick<NodeConfig, 'dataDir' | 'urls' | 'requiredSize'>;
  readonly binaries: Pick<EtcdBinaries, 'version'>;
  readonly nowMs: number;
}

/** Describes the snapshot that would be restored, and the data that it would replace. */
export function renderPreview(preview: PreviewInput): string {
  const { fetched, restore, memberPlan, config, binaries, nowMs } = preview;
  const { id, revision, rows, sizeBytes, takenAt, lineage, etcdVersion, members } = fetched.facts;
  const { changesUpTo, warnings } = fetched;
  const { name, token } = memberPlan;
  const age = takenAt === null ? null : formatAge(nowMs - Date.parse(takenAt));
  const range = restore.leftBehind(fetched);
  const leftOut = restore.leftOut(memberPlan.members);
  const facts = linesOf([
    ['snapshot', `${id} in ${fetched.from}`],
    ['taken', age === null ? 'unknown' : `${takenAt}, ${age} ago`],
    ...(changesUpTo === null ? [] : [['last change', formatSeenSpan(changesUpTo)] as const]),
    ...warnings.map((warning) => ['WARNING', warning] as const),
    ['lineage', lineage ?? 'unknown'],
    ['will keep', `revision ${revision}, ${rows} rows, ${formatSize(sizeBytes)}`],
    ...keyCountRows(fetched.keys),
    ['digest', describeVerification(fetched.verifiedRevision, revision)],
    ['members', members.length === 0 ? 'unknown' : members.join(', ')],
    [
      'etcd',
      `snapshot from ${etcdVersion ?? 'an unknown version'}, restoring with ${binaries.version}`,
    ],
    ['restore into', config.dataDir],
    ['existing data', describeExistingData(restore.present)],
    ...(range === null ? [] : [['will discard', formatRevisionRange(range)] as const]),
    ['old identity', describeIdentity(restore.present)],
    ['new identity', `${name} at ${config.urls.peerAdvertise}, in a new lineage (token ${token})`],
    ['other members', describeOtherMembers(memberPlan, config.requiredSize)],
    ...(leftOut.length === 0 ? [] : [['left out', describeExcluded(leftOut)] as const]),
  ]);
  return restore.present.data.kind === 'none' ? facts : `${facts}${expiryLines.join('\n')}\n`;
}

function describeExistingData({ data }: LocalState): string {
  if (data.kind === 'none') return 'none';
  const aside = 'will be moved aside (S3)';
  return data.kind === 'unreadable'
    ? `unreadable (${data.problem}); ${aside}`
    : `an etcd member; ${aside}`;
}

function describeIdentity({ identity }: LocalState): string {
  if (identity === null) return 'none';
  const { name, memberId, lineage } = identity;
  const member = memberId === null ? 'not a member' : `member ${memberId}`;
  return `${name}, ${member}${lineage === null ? '' : ` of lineage ${lineage}`}`;
}

function describeOtherMembers({ members, name }: MemberPlan, requiredSize: number): string {
  const others = members.filter((member) => member.name !== name);
  if (others.length > 0) return others.map((peer) => `${peer.name} at ${peer.peerUrl}`).join(', ');
  if (requiredSize === 1) return 'none (single-node cluster)';
  return `none yet; ${requiredSize - 1} more can join with no data`;
}

function describeExcluded(members: readonly string[]): string {
  const they = members.length === 1 ? 'it is' : 'they are';
  const why = `${they} not serving now; any newer data there will be discarded (S2)`;
  return `${joinWithAnd(members)}: ${why}`;
}

/** Describes the restore that was done, and the next step. */
export function renderReceipt(receipt: ManualRestoreReceipt, path: string): string {
  const { snapshot, dataDir, movedTo, plan, node } = receipt;
  const rows = linesOf([
    ['restored', `${snapshot.id} at revision ${snapshot.revision} into ${dataDir}`],
    ...keyCountRows(receipt.keys),
    ['digest', describeVerification(receipt.verifiedRevision ?? null, snapshot.revision)],
    ['member', `${node}, in the new lineage ${plan.id}`],
    ['old data', movedTo ?? 'none'],
    ['receipt', path],
  ]);
  const next =
    plan.members.length === 1
      ? say`Next: start this node with ${{ action: 'how-to-start' }}, using this node's flags.`
      : 'Next: run the same restore on the other members. Then start them all ' +
        say`with ${{ action: 'how-to-start', on: 'each member' }}, each with its own flags.`;
  return `${rows}${next}\n`;
}
