import type { Member } from '../../../machines/facts.ts';
import { memberName } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';

/** Finds a member by name. Defaults to this node's own member. Throws `E2D_UNKNOWN_MEMBER`. */
export function selectMember(
  name: string | undefined,
  members: readonly Member[],
  { report }: { readonly report: StatusReport | null },
): Member {
  const ownId = report?.etcd.memberId;
  const member = members.find((one) => (name === undefined ? one.id === ownId : one.name === name));
  if (member !== undefined) return member;
  const names = members.map(memberName).toSorted().join(', ');
  throw new E2dError(
    name === undefined
      ? 'This node is not a member of the cluster.'
      : `The cluster has no member ${JSON.stringify(name)}.`,
    { code: 'E2D_UNKNOWN_MEMBER', remedy: `Choose one of: ${names}.` },
  );
}
