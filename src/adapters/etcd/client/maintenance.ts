import { z } from 'zod';
import type { MemberId } from '../../../../machines/facts.ts';
import type { QuotaUsageReport } from '../../../../machines/status-report.ts';
import type { Connection, EndpointTls } from './connection.ts';
import { idToWire } from './decode.ts';
import type { CallOptions, EtcdEndpoint, ReportedVersions } from './endpoint.ts';
import { EtcdError } from './etcd-error.ts';
import { sampleOf } from './read-metrics.ts';
import { readText } from './read-text.ts';

/** Reading and rewriting an 8 GiB database takes minutes on a slow disk. */
const maintenanceTimeoutMs = 15 * 60_000;

type MaintenanceCalls = Pick<
  EtcdEndpoint,
  'compact' | 'defragment' | 'disarm' | 'raise' | 'downgrade'
>;
type RoleCalls = Pick<EtcdEndpoint, 'roles' | 'addRole' | 'deleteRole' | 'usersMark'>;

/** Returns the database maintenance calls. */
export function maintenanceCallsOf(connection: Connection): MaintenanceCalls {
  return {
    async compact(revision, options) {
      const request = { revision: String(revision), physical: true };
      const callOptions = { timeoutMs: maintenanceTimeoutMs, ...options };
      const pending = connection.quorum(({ kv }, call) => kv.compact(request, call), callOptions);
      await pending.catch((error) => {
        if (!(error instanceof EtcdError) || error.code !== 'compacted') throw error;
      });
    },
    async defragment(options) {
      const callOptions = { timeoutMs: maintenanceTimeoutMs, ...options };
      await connection.local(({ maintenance }, call) => maintenance.defragment(call), callOptions);
    },
    disarm: alarmCall('Deactivate', connection),
    raise: alarmCall('Activate', connection),
    async downgrade(request, options) {
      await connection.quorum(
        ({ maintenance }, call) => maintenance.downgrade(request, call),
        options,
      );
    },
  };
}

function alarmCall(
  action: 'Activate' | 'Deactivate',
  connection: Connection,
): MaintenanceCalls['disarm'] {
  return async ({ memberId, kind }, options) => {
    const alarm = kind === 'corrupt' ? 'Corrupt' : 'Nospace';
    const request = { action, memberID: idToWire(memberId), alarm } as const;
    await connection.quorum(({ maintenance }, call) => maintenance.alarm(request, call), options);
  };
}

/**
 * Returns the role calls. They work even on a full database, where etcd rejects only key writes.
 */
export function rolesOf(connection: Connection): RoleCalls {
  return {
    async roles(options) {
      return (await connection.quorum(({ auth }, call) => auth.roleList(call), options)).roles;
    },
    async addRole(name, options) {
      await connection.quorum(({ auth }, call) => auth.roleAdd({ name }, call), options);
    },
    async usersMark(options) {
      const pending = connection.quorum(({ auth }, call) => auth.authStatus(call), options);
      const response = await pending.catch((error: unknown) => {
        if (error instanceof EtcdError && error.message.includes('AuthStatus')) return null;
        throw error;
      });
      return response && `${response.authRevision}${response.enabled ? ' on' : ''}`;
    },
    async deleteRole(role, options) {
      await connection.quorum(({ auth }, call) => auth.roleDelete({ role }, call), options);
    },
  };
}

/** Snapshot calls in progress are those started minus those handled. */
const transferMetrics = [
  { name: 'grpc_server_started_total', label: 'grpc_method="Snapshot"', sign: 1 },
  { name: 'grpc_server_handled_total', label: 'grpc_method="Snapshot"', sign: -1 },
  { name: 'etcd_network_snapshot_send_inflights_total', label: '', sign: 1 },
  { name: 'etcd_network_snapshot_receive_inflights_total', label: '', sign: 1 },
] as const;

/** Counts the snapshots that a member is sending or receiving, from its metrics. */
export function parseTransfers(text: string): number {
  return transferMetrics.reduce((sum, one) => sum + one.sign * sumOf(text, one), 0);
}

/** Returns true if a member's metrics show a snapshot from the leader since it started. */
export function parseHasReceivedSnapshot(text: string): boolean {
  const names = ['success', 'inflights_total'].map((end) => `etcd_network_snapshot_receive_${end}`);
  return names.some((name) => sumOf(text, { name, label: '' }) > 0);
}

/** Returns the members to which a member's metrics show that it has sent a snapshot. */
export function parseSnapshotRecipients(text: string): readonly MemberId[] {
  const samples = text.matchAll(/^etcd_network_snapshot_send_success{To="(\w+)"} [1-9]/gm);
  return [...samples].flatMap(([, id]) => id ?? []);
}

export function parseIsDefragmenting(text: string): boolean {
  return sampleOf(text, 'etcd_disk_defrag_inflight') > 0;
}

/** Sums the samples of a metric that have the label. Returns 0 if there are none. */
function sumOf(
  text: string,
  { name, label }: { readonly name: string; readonly label: string },
): number {
  const samples = text.matchAll(new RegExp(`^${name}(?:{(.*)})? (\\S+)$`, 'gm'));
  return [...samples]
    .filter(([, labels = '']) => labels.includes(label))
    .reduce((sum, [, , value]) => sum + Number(value), 0);
}

/**
 * Reads a member's database size and quota from its metrics. No RPC reports the quota before 3.6.
 */
export function parseDatabaseSize(text: string): QuotaUsageReport {
  const read = (name: string) => sampleOf(text, name);
  return {
    sizeBytes: read('etcd_mvcc_db_total_size_in_bytes'),
    inUseBytes: read('etcd_mvcc_db_total_size_in_use_in_bytes'),
    quotaBytes: read('etcd_server_quota_backend_bytes'),
  };
}

const versionsSchema = z.object({ etcdcluster: z.string(), storage: z.string().optional() });

export async function readVersions(
  url: string,
  tls: EndpointTls | undefined,
  options: CallOptions = {},
): Promise<ReportedVersions> {
  const text = await readText(`${url}/version`, tls, options);
  try {
    const { etcdcluster: cluster, storage } = versionsSchema.parse(JSON.parse(text));
    return { cluster, storage };
  } catch (error) {
    throw new EtcdError('unexpected-answer', `${url} did not report its version.`, error);
  }
}
