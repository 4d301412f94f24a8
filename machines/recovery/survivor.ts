import type { DataCheck, OwnData } from '../disk-facts.ts';
import type { DataClaim, Peer, Salvage } from '../facts.ts';
import type { LogReport } from '../status-report.ts';
import type { DataCondition } from '../verdict.ts';
import type { Survivor, SurvivorStatus } from './rank-sources.ts';

/** What a node reports about its data, in gossip and in status. */
export interface ReportedData {
  readonly name: string;
  readonly clientUrl: string;
  readonly clusterId: string | null;
  readonly data?: DataClaim | undefined;
  readonly log?: (Omit<LogReport, 'revision'> & { readonly revision?: number | null }) | null;
  /** What is still readable of its damaged data. */
  readonly salvage?: Salvage | undefined;
  readonly hasNothingReadable?: true;
}

/** Returns the finished check of unreadable data, if there is one. */
export function checkOf(data: OwnData): DataCheck | undefined {
  return data.kind === 'unreadable' && typeof data.check === 'object' ? data.check : undefined;
}

export function isBeingChecked(data: OwnData): boolean {
  return data.kind === 'unreadable' && data.check === 'pending';
}

/** Returns what can be read from data that etcd cannot start on. */
export function readablePartOf(check: DataCheck | undefined): Salvage | undefined {
  if (check === undefined || check.damaged === 'database') return undefined;
  return { ...check.end, isSuspect: check.damaged === null };
}

/** Returns what a node reports about its check. Both fields are absent until one has completed. */
export function reportOfCheck(
  check: DataCheck | undefined,
): Pick<Peer, 'salvage' | 'hasNothingReadable'> {
  if (check === undefined) return {};
  const salvage = readablePartOf(check);
  return salvage === undefined ? { hasNothingReadable: true } : { salvage };
}

/** S24: returns the condition that holds for the unreadable data of all these nodes. */
export function conditionOf(
  nodes: readonly Pick<ReportedData, 'salvage' | 'hasNothingReadable'>[],
): DataCondition {
  const hasDefects = nodes.every(
    (one) => one.hasNothingReadable || one.salvage?.isSuspect === false,
  );
  return hasDefects ? 'damaged' : 'unusable';
}

/**
 * S1: tells whether damaged data may hold a readable database that its node does not report. Its
 * check may have failed, its e2d may be older, or the result may not have fitted into gossip.
 */
export function isUnchecked(
  node: Pick<ReportedData, 'data' | 'salvage' | 'hasNothingReadable'>,
): boolean {
  return node.data === 'unreadable' && node.salvage === undefined && !node.hasNothingReadable;
}

/** Judges a node's data as a source for recovery. The daemon's advice and the CLI share this. */
export function survivorOf(node: ReportedData, isOwn: boolean): Survivor {
  const { name, clientUrl, clusterId, data, log, salvage } = node;
  const hasData = data !== 'none' && data !== 'lost';
  const base = { name, isOwn, clientUrl, clusterId, hasData };
  if (data !== 'unreadable') {
    const status = log && clusterId !== null ? statusFromDisk(clusterId, log) : null;
    return { ...base, status, problem: hasData ? null : 'it has no data' };
  }
  if (isUnchecked(node)) {
    const problem = `it is ${conditionOf([node])}, and how much of it is readable is unknown`;
    return { ...base, damage: 'unchecked', status: null, problem };
  }
  if (salvage === undefined || clusterId === null) {
    return { ...base, damage: 'total', status: null, problem: `it is ${conditionOf([node])}` };
  }
  const status = statusFromDisk(clusterId, { ...salvage, isOlder: false });
  return { ...base, damage: salvage.isSuspect ? 'unexplained' : 'wal', status, problem: null };
}

function statusFromDisk(
  clusterId: string,
  { term, index, revision = null, isOlder }: NonNullable<ReportedData['log']>,
): SurvivorStatus {
  return { clusterId, raftTerm: term, index, revision, isOlder, dbSizeBytes: null, isAtRest: true };
}
