import type { DataCheck, OwnData } from '../disk-facts.ts';
import type { DataClaim, Salvage } from '../facts.ts';
import type { LogReport } from '../status-report.ts';
import type { Survivor, SurvivorStatus } from './rank-sources.ts';

/** What a node reports about its data, in gossip and in status. */
export interface ReportedData {
  readonly name: string;
  readonly clientUrl: string;
  readonly clusterId: string | null;
  readonly data?: DataClaim | undefined;
  readonly log?: (Omit<LogReport, 'revision'> & { readonly revision?: number | null }) | null;
  readonly salvage?: Salvage | undefined;
}

/** Returns the finished check of unreadable data, if there is one. */
export function checkOf(data: OwnData): DataCheck | undefined {
  return data.kind === 'unreadable' && typeof data.check === 'object' ? data.check : undefined;
}

export function isBeingChecked(data: OwnData): boolean {
  return data.kind === 'unreadable' && data.check === 'pending';
}

/** Returns what can be read from data that etcd cannot start on. */
export function salvageOf(check: DataCheck | undefined): Salvage | undefined {
  if (check === undefined || check.damaged === 'database') return undefined;
  return { ...check.end, isSuspect: check.damaged === null };
}

/** Judges a node's data as a source for recovery. The daemon's advice and the CLI share this. */
export function survivorOf(node: ReportedData, isOwn: boolean): Survivor {
  const { name, clientUrl, clusterId, data, log, salvage } = node;
  const hasData = data !== 'none' && data !== 'lost';
  const known = { name, isOwn, clientUrl, clusterId, hasData };
  if (data !== 'unreadable') {
    const status = log && clusterId !== null ? statusAtRest(clusterId, log) : null;
    return { ...known, status, problem: hasData ? null : 'it has no data' };
  }
  if (salvage === undefined || clusterId === null) {
    return { ...known, damage: 'total', status: null, problem: 'it is damaged' };
  }
  const status = statusAtRest(clusterId, { ...salvage, isOlder: false });
  return { ...known, damage: salvage.isSuspect ? 'unexplained' : 'wal', status, problem: null };
}

function statusAtRest(
  clusterId: string,
  { term, index, revision = null, isOlder }: NonNullable<ReportedData['log']>,
): SurvivorStatus {
  return { clusterId, raftTerm: term, index, revision, isOlder, dbSizeBytes: null, isAtRest: true };
}
