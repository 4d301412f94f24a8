import { join } from 'node:path';
import type { OperatorRestoreRequest } from '../../../machines/facts.ts';
import { joinWithAnd } from '../../../machines/join-with-and.ts';
import { isUnchecked, readablePartOf, reportOfCheck } from '../../../machines/recovery/survivor.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { checkData } from '../../etcd/data-dir/check-data.ts';
import { dataFingerprintOf } from '../../etcd/data-dir/data-fingerprint.ts';
import { readOwner } from '../../etcd/data-dir/wal-owner.ts';

/**
 * Checks this node's files if its daemon has not. A running etcd notices damage only when it reads
 * the damaged part, and the daemon checks only after that.
 */
export async function withLocalDataCheck(
  report: StatusReport,
  dataDir: string,
  signal: AbortSignal,
): Promise<StatusReport> {
  const { etcd } = report;
  const isRejected = etcd.data === 'unreadable';
  if (etcd.check !== undefined || !(isRejected || etcd.data === 'readable')) return report;
  const member = join(dataDir, 'member');
  try {
    const before = await dataFingerprintOf(member);
    // With only --state-dir, the default data directory may belong to another node.
    if ((await readOwner(join(member, 'wal'))).memberId !== etcd.memberId) return report;
    const check = await checkData(member, signal);
    const isDamaged =
      (isRejected || check.damaged !== null) && (await dataFingerprintOf(member)) === before;
    return isDamaged ? { ...report, etcd: { ...etcd, data: 'unreadable', check } } : report;
  } catch {
    // The caller may be allowed to query the node, but not to read its files.
    signal.throwIfAborted();
    return report;
  }
}

/** Returns the revision of the damaged data that the operator saw, for the daemon to compare. */
export function damagedDataRevision({
  etcd,
}: StatusReport): Pick<OperatorRestoreRequest, 'ownRevision'> {
  return etcd.check === undefined ? {} : { ownRevision: readablePartOf(etcd.check)?.revision ?? 0 };
}

/** Returns the last revision that is known to be in this node's damaged data, or 0. */
export function lastDamagedRevision({ etcd: { check } }: StatusReport): number {
  return (check?.damaged === 'database' ? check.reached : check?.end.revision) ?? 0;
}

/** Warns that damaged data may hold more than can be read. Empty if no data is damaged. */
export function damageLines({ node, etcd, peers }: StatusReport): readonly string[] {
  const nodes = [{ name: node.name, data: etcd.data, ...reportOfCheck(etcd.check) }, ...peers];
  const names = nodes.filter(({ data }) => data === 'unreadable').map(({ name }) => name);
  const unchecked = nodes.filter(isUnchecked).map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    `The data on ${joinWithAnd(names.toSorted())} is damaged. Later writes that only it holds ` +
      'will be lost.',
    'Their number is unknown.',
    ...unchecked.map(
      (name) =>
        `The database on ${name} may still be readable. Run "e2d recover" there to check it.`,
    ),
  ];
}
