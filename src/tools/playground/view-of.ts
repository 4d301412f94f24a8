import type { MemberReport, StatusReport } from '../../../machines/status-report.ts';
import { pathText } from '../../node/reports/path-text.ts';
import type { NodeView, PlaygroundView } from './view.ts';

/** The state of the playground as observed, before it is decided which node's report to rely on. */
export interface Observed extends Omit<PlaygroundView, 'nodes' | 'quorum' | 'leader'> {
  readonly nodes: readonly ObservedNode[];
}

export interface ObservedNode extends Pick<NodeView, 'name' | 'processes' | 'isDisconnected'> {
  /** Null while it does not answer. */
  readonly report: StatusReport | null;
}

export function viewOf(observed: Observed): PlaygroundView {
  const trustedReport = pickTrustedReport(observed.nodes);
  const quorum = trustedReport?.quorum.state ?? 'unknown';
  return {
    ...observed,
    nodes: observed.nodes.map((node) => nodeView(node, trustedReport)),
    quorum,
    leader: quorum === 'held' ? (trustedReport?.leader ?? null) : null,
  };
}

/** Picks the report to trust: the leader's, else that of a node with quorum, else any. */
function pickTrustedReport(nodes: readonly ObservedNode[]): StatusReport | null {
  const reachable = nodes.filter(
    ({ isDisconnected, processes }) => !isDisconnected && !processes.paused,
  );
  const reports = reachable.map(({ report }) => report).filter((report) => report !== null);
  const withQuorum = reports.filter(({ quorum }) => quorum.state === 'held');
  return (
    withQuorum.find(({ leader, node }) => leader === node.name) ??
    withQuorum[0] ??
    reports[0] ??
    null
  );
}

function nodeView(
  { report, name, processes, isDisconnected }: ObservedNode,
  trustedReport: StatusReport | null,
): NodeView {
  const member = trustedReport?.members.find((one) => one.name === name);
  const knowsMembers = trustedReport !== null && trustedReport.members.length > 0;
  return {
    name,
    processes,
    isDisconnected,
    role: member === undefined ? (knowsMembers ? 'no member' : 'unknown') : roleOf(member),
    health: member?.health ?? 'unknown',
    own: report && {
      state: report.node.state,
      path: pathText(report.node),
      sinceMs: report.node.sinceMs,
      nextStep: report.next,
    },
  };
}

function roleOf({ leader, learner }: MemberReport): NodeView['role'] {
  if (leader) return 'leader';
  return learner ? 'learner' : 'follower';
}
