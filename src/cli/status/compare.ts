import { sanitize } from '../../base/errors/sanitize.ts';
import type { MemberComparison, MemberView } from '../../cluster/membership/compare-members.ts';
import { table } from '../output/table.ts';

const header = ['MEMBER', 'CLUSTER', 'LEADER', 'MEMBERS', 'ETCD', 'REVISION', 'ADDRESS'];
const dataHint = 'To compare their keys too, run "e2d etcd check".';

/** Renders the verdict, followed by the members in order of name. */
export function renderComparison(comparison: MemberComparison): string {
  const rows = comparison.members
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
    .map((view) => columns.map((column) => String(view[column] ?? '?')));
  const lines = table(header, rows, ['ADDRESS', 'MEMBERS', 'ETCD']);
  return `${renderVerdict(comparison)}\n${lines.join('\n')}\n\n${dataHint}\n`;
}

/** Renders only whether the members agree, and any differences. */
export function renderVerdict({ members, differences }: MemberComparison): string {
  if (differences.length === 0 && members.length === 1) {
    return 'The only member responds. There is no other to compare it with.\n';
  }
  return differences.length === 0
    ? `All ${members.length} members agree on the cluster ID, leader, members and version.\n`
    : differences.map((message) => `Problem: ${sanitize(message)}.\n`).join('');
}

const columns = [
  'name',
  'clusterId',
  'leader',
  'members',
  'version',
  'revision',
  'clientUrl',
] as const satisfies readonly (keyof MemberView)[];
