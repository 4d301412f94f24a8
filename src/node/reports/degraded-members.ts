import { isIP } from 'node:net';
import type { NodeContext } from '../../../machines/context.ts';
import type { Member } from '../../../machines/facts.ts';
import { type MemberProblem, problemPhrases } from '../../../machines/member-health.ts';
import { isListedAt, isNodeOfMember } from '../../../machines/quorum.ts';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { quotedCommand } from '../../../machines/suggested-command.ts';
import { hostOf } from '../../base/config/host-of.ts';
import { confirmedProblemOf } from '../../cluster/membership/member-reports.ts';

/** Returns a warning, with its remedy, for each member that answers but is not healthy. */
export function degradedMemberWarnings(context: NodeContext): readonly string[] {
  const { members = [], statuses = {} } = context.observation ?? {};
  return members.flatMap((member) => {
    const problem = confirmedProblemOf(member, statuses);
    if (problem === null) return [];
    return `etcd on ${member.name} ${problemPhrases[problem]}${detailsOf(problem, member, context)}`;
  });
}

function detailsOf(problem: MemberProblem, member: Member, context: NodeContext): string {
  switch (problem) {
    case 'behind':
      return (
        ', and makes no progress. Check its disk, and that large packets from the leader reach ' +
        'it (MTU)'
      );
    case 'not-applying':
      return ". Check its disk and etcd's log, and whether it is being defragmented";
    case 'missing-files':
      return (
        '. Do not stop it: it still has the files open. If only member/snap/db is missing, run ' +
        `${quotedCommand('defrag', member.name)} to write it again. If a directory is missing, ` +
        `etcd exits within 30 s, so run ${quotedCommand('snapshot', 'save')} now. See ` +
        'docs/runbooks/a-member-is-degraded.md, or docs/runbooks/data-is-damaged.md once etcd ' +
        'has exited'
      );
    case 'wrong-peer-url':
      return ` (${member.peerUrls.join(', ')}), so the others cannot connect to it. ${peerUrlRemedy(member, context)}`;
  }
}

/**
 * Warns if this node's member is listed at another address or port than it advertises. NAT may
 * lead that URL to the peer port, so it blocks nothing. A host name may simply be an alias.
 */
export function otherPeerUrlWarning(context: NodeContext): string | null {
  const { identity, settings, observation } = context;
  // e2d backup runs no member.
  if (!URL.canParse(settings.peerUrl)) return null;
  const members = observation?.members ?? [];
  const own = members.find(({ id }) => id === identity.memberId);
  if (own === undefined || members.length === 1 || identity.movedFrom !== undefined) return null;
  const { statuses = {} } = observation ?? {};
  // Without a leader, the command cannot work, and status has other advice.
  if (!statuses[own.id]?.leaderId) return null;
  const mayLeadHere = (url: string) => {
    if (!URL.canParse(url) || new URL(url).port !== new URL(settings.peerUrl).port) return false;
    return [url, settings.peerUrl].some((one) => isIP(hostOf(one)) === 0);
  };
  if (isListedAt(own, settings.peerUrl) || own.peerUrls.some(mayLeadHere)) return null;
  if (confirmedProblemOf(own, statuses) === 'wrong-peer-url') return null;
  return (
    `this node's peer URL is ${settings.peerUrl}, but the member list has ` +
    `${own.peerUrls.join(', ')}, where the others may not reach it. ${peerUrlRemedy(own, context)}`
  );
}

function peerUrlRemedy(member: Member, context: NodeContext): string {
  const alive = context.peers.filter(({ liveness }) => liveness === 'alive');
  const node = [context.settings, ...alive].find((one) => isNodeOfMember(one, member));
  return node === undefined
    ? 'Correct it with etcdctl member update'
    : `Run "etcdctl --endpoints ${shellQuote(context.settings.clientUrl)} member update ` +
        `${member.id} --peer-urls ${shellQuote(node.peerUrl)}", with your TLS and login flags`;
}
