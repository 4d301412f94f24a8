import type { InspectReport } from '../../../machines/inspect-report.ts';
import { adviceText } from '../../../machines/remedy.ts';
import type {
  MemberReport,
  PeerReport,
  StatusReport,
  WaitReport,
} from '../../../machines/status-report.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import { styled } from '../../base/terminal/styled-line.ts';
import { failsHandshake, verdictOf } from '../../node/reports/health.ts';
import { nextActionOfOlderNode } from '../client/older-nodes.ts';
import { type Screen, screenOf } from '../inspect/screen.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { headline, nodeOfStartingLearner } from './describe-cluster.ts';
import { detailLines, factLines, withRule } from './facts.ts';
import { adviceLabel, withEachCauseOnce } from './repeated-causes.ts';
import { securityLines } from './security-lines.ts';

/** Renders one screen: the verdict, the members, labelled facts, and what needs attention. */
export function renderStatus(report: StatusReport, screen = stdoutScreen()): string {
  const peers = peerLines(report.peers.filter((peer) => !isCoveredByMembers(peer, report)));
  return renderPage(report, [peers, factLines(report)], screen);
}

/** Also shows all peers, the node's state, its protections, and backup and certificate details. */
export function renderVerboseStatus(report: StatusReport, screen = stdoutScreen()): string {
  const blocks = [peerLines(report.peers), factLines(report), detailLines(report)];
  return renderPage(report, [...blocks, securityLines(report.security)], screen);
}

function renderPage(
  report: StatusReport,
  middle: readonly (readonly string[])[],
  screen: Pick<Screen, 'colour'>,
): string {
  const members = report.backupOnly === undefined ? memberLines(report) : [];
  const blocks = [[headline(report)], members, ...middle, attentionLines(report)];
  const shown = blocks.filter((lines) => lines.length > 0).flatMap((lines) => ['', ...lines]);
  return colourByHealth(withEachCauseOnce(shown.slice(1), report), report, screen);
}

/** True if the member table already says what gossip says: the member is fine, or is down. */
function isCoveredByMembers(peer: PeerReport, { members }: StatusReport): boolean {
  const member = members.find(({ peerUrl }) => peerUrl === peer.peerUrl);
  if (member === undefined || (peer.isLockedOut && peer.liveness === 'alive')) return false;
  if (peer.liveness === 'failed' || peer.liveness === 'left') return member.health === 'unhealthy';
  const isRunning = peer.liveness === 'alive' && peer.status === 'running';
  return isRunning && peer.data === 'readable' && member.health !== 'unhealthy';
}

/** Renders only the verdict, the next step and warnings, for probes and scripts. */
export function renderHealth(report: StatusReport, screen = stdoutScreen()): string {
  const lines = [headline(report), ...attentionLines(report)];
  return colourByHealth(withEachCauseOnce(lines, report), report, screen);
}

/** Returns the verdict and the next step in a single line. */
export function oneLineStatus(report: StatusReport): string {
  const { waitingFor, next } = report;
  const [nextStep] = waitingFor === null ? [`Next: ${next}`] : waitLines(waitingFor);
  return `${headline(report)}. ${nextStep}`;
}

/** Renders what `--wait` is waiting for. */
export function renderProgress(report: StatusReport): string {
  const { waitingFor: wait, next } = report;
  const why =
    wait === null
      ? `Next: ${next}`
      : `Cause: ${withRule({ rule: wait.rule, reason: wait.sentence })}`;
  return `${sanitize(headline(report))}\n  ${sanitize(why)}`;
}

function stdoutScreen(): Pick<Screen, 'colour'> {
  return screenOf({ stream: process.stdout, env: process.env });
}

const healthColours = { well: '32', degraded: '33', down: '31' } as const;

/** Sanitises lines for a terminal, and colours the first one by the cluster's health. */
function colourByHealth(
  lines: readonly string[],
  report: StatusReport,
  { colour }: Pick<Screen, 'colour'>,
): string {
  const [first = '', ...others] = lines.map(sanitize);
  return [styled(first, healthColours[verdictOf(report)], colour), ...others, ''].join('\n');
}

/** What the node waits for or does next, and the warnings. Empty if all is well. */
function attentionLines(report: StatusReport): string[] {
  const { waitingFor, warnings } = report;
  const nextStep = waitingFor === null ? nextLines(report) : waitLines(waitingFor);
  return [...nextStep, ...warnings.map((warning) => `Warning: ${warning}`)];
}

function nextLines(report: StatusReport): string[] {
  const { nextAction = nextActionOfOlderNode(report) } = report;
  return nextAction === null ? [] : [`Next: ${nextAction}`];
}

/**
 * Renders the member table, with its age if it is old, because an idle cluster is polled only
 * occasionally. Empty while the members are unknown.
 */
export function memberLines({
  members,
  membersAgeMs = null,
  peers,
}: Pick<InspectReport, 'members' | 'membersAgeMs' | 'peers'>): string[] {
  const hasZones = members.some(({ zone }) => zone !== undefined);
  const rows = members.map((member) => [
    member.name === '' ? `(not started, ${member.id})` : member.name,
    member.leader ? 'leader' : member.learner ? 'learner' : 'follower',
    healthCell(member, peers),
    ...(hasZones ? [member.zone ?? '-'] : []),
    formatOrUnknown(member.lagEntries, String),
    formatOrUnknown(member.revision, String),
    formatOrUnknown(member.dbSizeBytes, formatSize),
    member.clientUrl ?? member.peerUrl,
  ]);
  const zone = hasZones ? ['ZONE'] : [];
  const header = ['MEMBER', 'ROLE', 'HEALTH', ...zone, 'LAG', 'REVISION', 'DB SIZE', 'ADDRESS'];
  const droppableColumns = ['DB SIZE', 'REVISION', 'LAG', 'ADDRESS'];
  if (rows.length === 0) return [];
  const isOld = membersAgeMs !== null && membersAgeMs >= 10_000;
  const age = isOld ? [`(checked ${formatAge(membersAgeMs)} ago)`] : [];
  return [...table(header, rows, droppableColumns), ...age];
}

function healthCell(member: MemberReport, peers: readonly PeerReport[]): string {
  if (failsHandshake(member)) return 'unknown (TLS)';
  const isStarting = member.health === 'unhealthy' && nodeOfStartingLearner(member, peers);
  return isStarting ? 'starting' : member.health;
}

/**
 * Renders the peer table, or nothing without peers. What an unreachable peer last reported is shown
 * in the past tense (S24).
 */
export function peerLines(peers: readonly PeerReport[]): string[] {
  const rows = peers.map(({ name, liveness, status, data, peerUrl, isLockedOut }) => {
    const isReachable = liveness === 'alive' || liveness === 'suspect';
    const phase = status === 'surveying' ? 'checking' : status;
    const activity = isLockedOut ? 'locked out' : phase;
    const reported = [activity, data].map((word) => (isReachable ? word : `was ${word}`));
    return [name, liveness, ...reported, peerUrl];
  });
  const header = ['PEER', 'GOSSIP', 'STATUS', 'DATA', 'ADDRESS'];
  return rows.length === 0 ? [] : table(header, rows, ['ADDRESS', 'DATA']);
}

/** Describes what the node is waiting for. This replaces the next step, which it blocks. */
function waitLines(wait: WaitReport): string[] {
  const advice = adviceText(wait);
  return [
    `Waiting: ${withRule({ rule: wait.rule, reason: wait.sentence })}`,
    ...(advice === null ? [] : [`${adviceLabel}${advice}`]),
  ];
}

function formatOrUnknown<T>(value: T | null, show: (value: T) => string): string {
  return value === null ? '?' : show(value);
}
