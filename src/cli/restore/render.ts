import { joinWithAnd } from '../../../machines/in-series.ts';
import type { Fetched, ManualRestore, PresentState } from '../../backup/restore/by-hand.ts';
import type { ManualRestoreReceipt } from '../../backup/restore/receipt.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { howToStart } from '../../errors/how-to-start.ts';
import type { EtcdBinaries } from '../../etcd/binaries/etcd-binaries.ts';
import { expiryLines } from '../../etcd/data-dir/expire-moved-aside.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { linesOf } from '../snapshot/render.ts';
import { formatSeenSpan } from '../snapshot/render-changes.ts';
import type { MemberPlan } from './member-plan.ts';
import { formatRevisionRange } from './receipt.ts';

export interface PreviewParts {
  readonly fetched: Fetched;
  readonly restore: Pick<ManualRestore, 'present' | 'leftOut' | 'leftBehind'>;
  readonly memberPlan: MemberPlan;
  readonly config: Pick<NodeConfig, 'dataDir' | 'urls' | 'requiredSize'>;
  readonly binaries: Pick<EtcdBinaries, 'version'>;
  readonly nowMs: number;
}

/** Describes the snapshot that would be restored, and the data that it would replace. */
export function renderPreview(parts: PreviewParts): string {
  const { fetched, restore, memberPlan, config, binaries, nowMs } = parts;
  const { id, revision, rows, sizeBytes, takenAt, lineage, etcdVersion, members } = fetched.facts;
  const { changesUpTo, warnings } = fetched;
  const { name, token } = memberPlan;
  const age = takenAt === null ? null : formatAge(nowMs - Date.parse(takenAt));
  const range = restore.leftBehind(fetched.facts);
  const leftOut = restore.leftOut(memberPlan.members);
  const facts = linesOf([
    ['snapshot', `${id} in ${fetched.from}`],
    ['taken', age === null ? 'it does not say when' : `${takenAt}, ${age} ago`],
    ...(changesUpTo === null
      ? []
      : [['with changes', `up to ${formatSeenSpan(changesUpTo)}`] as const]),
    ...warnings.map((warning) => ['WARNING', warning] as const),
    ['lineage', lineage ?? 'it does not say'],
    ['contains', `revision ${revision}, ${rows} rows, ${formatSize(sizeBytes)}`],
    ['of members', members.length === 0 ? 'it does not say' : members.join(', ')],
    ['etcd', `taken of ${etcdVersion ?? 'it does not say'}, restored with ${binaries.version}`],
    ['into', config.dataDir],
    ['there now', describeExistingData(restore.present)],
    ...(range === null ? [] : [['left behind', formatRevisionRange(range)] as const]),
    ['this node was', identityInWords(restore.present)],
    ['becomes', `${name} at ${config.urls.peerAdvertise}, of a new lineage from token ${token}`],
    ['with', describeOtherMembers(memberPlan, config.requiredSize)],
    ...(leftOut.length === 0 ? [] : [['without', leftOutInWords(leftOut)] as const]),
  ]);
  return restore.present.data.kind === 'none' ? facts : `${facts}${expiryLines.join('\n')}\n`;
}

function describeExistingData({ data }: PresentState): string {
  if (data.kind === 'none') return 'no data';
  const aside = 'it is moved aside (S3)';
  return data.kind === 'unreadable'
    ? `data that cannot be read (${data.problem}): ${aside}`
    : `data of a member: ${aside}`;
}

function identityInWords({ identity }: PresentState): string {
  if (identity === null) return 'nobody yet';
  const { name, memberId, lineage } = identity;
  const member = memberId === null ? 'no member' : `member ${memberId}`;
  return `${name}, ${member}${lineage === null ? '' : ` of lineage ${lineage}`}`;
}

function describeOtherMembers({ members, name }: MemberPlan, requiredSize: number): string {
  const others = members.filter((member) => member.name !== name);
  if (others.length > 0) return others.map((one) => `${one.name} at ${one.peerUrl}`).join(', ');
  if (requiredSize === 1) return 'nobody: a cluster of one';
  return `nobody yet: ${requiredSize - 1} empty nodes may join it`;
}

function leftOutInWords(members: readonly string[]): string {
  const they = members.length === 1 ? 'it does' : 'they do';
  const why = `${they} not serve now, but may have newer data, which you give up (S2)`;
  return `${joinWithAnd(members)}: ${why}`;
}

/** Describes the restore that was done, and the next step. */
export function renderReceipt(receipt: ManualRestoreReceipt, path: string): string {
  const { snapshot, dataDir, movedTo, plan, node } = receipt;
  const rows = linesOf([
    ['restored', `${snapshot.id} at revision ${snapshot.revision} into ${dataDir}`],
    ['as', `${node}, in the new lineage ${plan.id}`],
    ['old data', movedTo ?? 'there was none'],
    ['receipt', path],
  ]);
  const next =
    plan.members.length === 1
      ? `Start it with ${howToStart}, and the flags of this node.`
      : `Do the same on the other members, then start all with ${howToStart}, and their flags.`;
  return `${rows}${next}\n`;
}
