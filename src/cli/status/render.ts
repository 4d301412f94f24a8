import type { InspectReport } from '../../../machines/inspect-report.ts';
import { adviceText } from '../../../machines/remedy.ts';
import { withoutRegions } from '../../../machines/state-path.ts';
import type {
  CrashReport,
  PeerReport,
  QuotaUsageReport,
  ReasonReport,
  StatusReport,
  WaitReport,
} from '../../../machines/status-report.ts';
import { sanitizeLines } from '../../errors/shown.ts';
import { verdictOf } from '../../node/reports/health.ts';
import { pathText } from '../../node/reports/path-text.ts';
import { styled } from '../../terminal/styled-line.ts';
import { type Screen, screenOf } from '../inspect/screen.ts';
import { formatAge, formatSize } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { snapshotLines } from '../snapshot/outlook.ts';
import { describeQuorum, headline } from './cluster-words.ts';

/** Renders the status: a one-line verdict, then the reasons, the members and the next step. */
export function renderStatus(report: StatusReport, screen = ownScreen()): string {
  const blocks = [
    [headline(report), ...nodeLines(report)],
    memberLines(report),
    peerLines(report.peers),
    snapshotLines(report),
    outlookLines(report),
    warningLines(report),
  ];
  const text = blocks.filter((lines) => lines.length > 0).map((lines) => lines.join('\n'));
  return painted(`${text.join('\n\n')}\n`, report, screen);
}

/** Renders only the verdict, the next step and warnings, for probes and scripts. */
export function renderHealth(report: StatusReport, screen = ownScreen()): string {
  const { waitingFor, next } = report;
  const outlook = waitingFor === null ? [`Next: ${next}`] : waitLines(waitingFor);
  const lines = [headline(report), ...outlook, ...warningLines(report)];
  return painted(`${lines.join('\n')}\n`, report, screen);
}

/** Returns the verdict and the next step in a single line. */
export function oneLineStatus(report: StatusReport): string {
  const { waitingFor, next } = report;
  const [outlook] = waitingFor === null ? [`Next: ${next}`] : waitLines(waitingFor);
  return `${headline(report)}. ${outlook}`;
}

function ownScreen(): Pick<Screen, 'colour'> {
  return screenOf({ stream: process.stdout, env: process.env });
}

const healthColours = { well: '32', degraded: '33', down: '31' } as const;

/** Sanitises text for a terminal, and colours its first line by the cluster's health. */
function painted(text: string, report: StatusReport, { colour }: Pick<Screen, 'colour'>): string {
  const [first = '', ...others] = sanitizeLines(text).split('\n');
  return [styled(first, healthColours[verdictOf(report)], colour), ...others].join('\n');
}

/** Omits a warning that is already shown as the next step. */
function warningLines({ warnings, waitingFor, next }: StatusReport): string[] {
  return warnings
    .filter((warning) => waitingFor !== null || !next.endsWith(warning))
    .map((warning) => `Warning: ${warning}`);
}

function nodeLines(report: StatusReport): string[] {
  const { node, decision, etcd, leader, quorum } = report;
  const path = node.path === null ? '' : `, by ${pathText(node)}`;
  const place = node.address === undefined ? '' : ` at ${node.address}`;
  const facts = [
    etcd.version === null ? '' : ` ${etcd.version}`,
    ` is ${etcdCondition(report)}`,
    etcd.pid === null ? '' : `, pid ${etcd.pid}`,
    etcd.memberId === null ? '' : `, member ${etcd.memberId}`,
  ];
  const isHeardOf = quorum.witnesses.length > 0;
  // The old reason for starting etcd is irrelevant to a current outage.
  const isPast = quorum.state === 'lost' && node.state.startsWith('active.running');
  const leads = leader === null ? (isHeardOf ? '' : '; no leader is known') : `; ${leader} leads`;
  return [
    `Node ${node.name || etcd.clientUrl}${place} is ${inWords(node.state)} for ${formatAge(node.sinceMs)}${path}` +
      ` (e2d ${node.version}, pid ${node.pid})`,
    ...(decision === null || isPast ? [] : [`  because: ${withRule(decision)}`]),
    `etcd${facts.join('')}`,
    ...crashLines(etcd.crashes),
    ...(etcd.room === null ? [] : [describeDatabaseSize(etcd.room)]),
    `Quorum is ${describeQuorum(report)}${leads}`,
  ];
}

/** The state `healthy` only means that etcd answers, which it also does without a leader. */
function etcdCondition({ etcd, members, quorum }: StatusReport): string {
  if (etcd.accessDenied) return 'running and denies e2d access';
  if (etcd.state !== 'healthy') return etcd.state;
  if (quorum.state === 'lost') return 'running without quorum';
  const own = members.find(({ id }) => id === etcd.memberId);
  return own === undefined || own.health === 'healthy' ? 'healthy' : 'running';
}

function crashLines(crashes: CrashReport | undefined): string[] {
  if (!crashes?.last || crashes.recent === 0) return [];
  const { total, last } = crashes;
  return [`Last crash: ${formatAge(last.ageMs)} ago (${total} since e2d started). ${last.reason}`];
}

/** `Database: 25.0 MiB, of which 19.1 MiB are in use; it is full at 8.0 GiB` */
function describeDatabaseSize({ sizeBytes, inUseBytes, quotaBytes }: QuotaUsageReport): string {
  const [size, inUse, quota] = [sizeBytes, inUseBytes, quotaBytes].map(formatSize);
  return `Database: ${size}, of which ${inUse} are in use; it is full at ${quota}`;
}

/** Returns the node's state without the parallel regions, which have their own lines. */
function inWords(state: string): string {
  return withoutRegions(state).replace(/^active\./, '');
}

/**
 * Renders the member table, with its age if it is old, because an idle cluster is polled only
 * occasionally. Empty while the members are unknown.
 */
export function memberLines({
  members,
  membersAgeMs = null,
}: Pick<InspectReport, 'members' | 'membersAgeMs'>): string[] {
  const hasZones = members.some(({ zone }) => zone !== undefined);
  const rows = members.map((member) => [
    member.name === '' ? `(not started, ${member.id})` : member.name,
    member.leader ? 'leader' : member.learner ? 'learner' : 'follower',
    member.health,
    ...(hasZones ? [member.zone ?? '-'] : []),
    known(member.lagEntries, String),
    known(member.revision, String),
    known(member.dbSizeBytes, formatSize),
    member.clientUrl ?? member.peerUrl,
  ]);
  const zone = hasZones ? ['ZONE'] : [];
  const header = ['MEMBER', 'ROLE', 'HEALTH', ...zone, 'LAG', 'REVISION', 'DB SIZE', 'ADDRESS'];
  const spare = ['DB SIZE', 'REVISION', 'LAG', 'ADDRESS'];
  if (rows.length === 0) return [];
  const isOld = membersAgeMs !== null && membersAgeMs >= 10_000;
  const age = isOld ? [`(as the members were ${formatAge(membersAgeMs)} ago)`] : [];
  return [...table(header, rows, spare), ...age];
}

/**
 * Renders the peer table, or nothing without peers. What an unreachable peer last reported is shown
 * in the past tense (S24).
 */
export function peerLines(peers: readonly PeerReport[]): string[] {
  const rows = peers.map(({ name, liveness, status, data, peerUrl }) => {
    const isHere = liveness === 'alive' || liveness === 'suspect';
    const said = [status, data].map((word) => (isHere ? word : `was ${word}`));
    return [name, liveness, ...said, peerUrl];
  });
  const header = ['PEER', 'GOSSIP', 'STATUS', 'DATA', 'ADDRESS'];
  return rows.length === 0 ? [] : table(header, rows, ['ADDRESS', 'DATA']);
}

function outlookLines({ waitingFor, next, safeToStopOne }: StatusReport): string[] {
  const answer = safeToStopOne.safe ? 'Yes' : 'No';
  return [
    ...(waitingFor === null ? [`Next: ${next}`] : waitLines(waitingFor)),
    `Safe to stop one more member? ${answer}: ${safeToStopOne.reason}`,
  ];
}

/** Describes what the node is waiting for. This replaces the next step, which it blocks. */
function waitLines(wait: WaitReport): string[] {
  const advice = adviceText(wait);
  return [
    `Waiting: ${withRule({ rule: wait.rule, reason: wait.sentence })}`,
    ...(advice === null ? [] : [`  What to do: ${advice}`]),
  ];
}

function withRule({ rule, reason }: ReasonReport): string {
  return rule === null ? reason : `${reason} (rule ${rule})`;
}

function known<T>(value: T | null, show: (value: T) => string): string {
  return value === null ? '?' : show(value);
}
