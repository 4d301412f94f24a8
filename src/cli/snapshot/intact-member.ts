import { memberName } from '../../../machines/quorum.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../adapters/etcd/client/endpoint-pool.ts';
import { InvalidDatabase } from '../../adapters/etcd/data-dir/bolt-tree.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { databaseScanIn } from '../../cluster/backup/digests/scan-database.ts';
import { Arbiter } from '../../cluster/backup/disputes/arbiter.ts';
import { DamagedMemberError } from '../../cluster/backup/disputes/damaged-member-error.ts';
import { pooledMembers, seatOf } from '../../cluster/backup/disputes/other-members.ts';
import type { Inspection } from '../../cluster/backup/snapshots/save-to-file.ts';

interface Members {
  readonly own: EtcdEndpoint;
  readonly endpoints: Pick<EndpointPool, 'at'>;
}

interface Saving {
  readonly signal: AbortSignal;
  readonly warn: (message: string) => void;
}

/** S38: a file or another backup store has no verdicts, so those in the node's status decide. */
export async function intactMember(
  { own, endpoints }: Members,
  report: StatusReport | null,
  { signal, warn }: Saving,
): Promise<EtcdEndpoint> {
  const names = report?.snapshots?.health?.damagedMembers ?? [];
  if (names.length === 0) return own;
  const { clusterId, voters } = await seatOf(own, signal);
  const damaged = voters.filter((voter) => names.includes(memberName(voter))).map(({ id }) => id);
  const otherMembers = pooledMembers(endpoints);
  const arbiter = new Arbiter({ otherMembers, clock: systemClock, onProblem: warn });
  await arbiter.verdicts.record(damaged, 'damaged', { clusterId, signal });
  const intact = await arbiter
    .withIntactMember(own, signal, async (member) => member)
    .catch((error: unknown) => {
      if (error instanceof DamagedMemberError) return null;
      throw error;
    });
  if (intact === own) return own;
  const cause = `The member at ${own.url} is damaged (S38)`;
  warn(
    intact
      ? `${cause}, so the snapshot is taken from ${intact.url}.`
      : `${cause}, and no intact member answers. The snapshot may have damaged values.`,
  );
  return intact ?? own;
}

/**
 * S38: no backup vouches for a file, so a second member must have its keys. If a majority has other
 * keys, `save` runs again with one of those members. S30: any other doubt is only a warning.
 */
export async function withSecondMember<T>(
  { own, endpoints }: Members,
  { signal, warn }: Saving,
  save: (member: EtcdEndpoint, inspection?: Inspection) => Promise<T>,
): Promise<T> {
  if ((await seatOf(own, signal)).voters.length < 2) return save(own);
  const otherMembers = pooledMembers(endpoints);
  const arbiter = new Arbiter({ otherMembers, clock: systemClock, onProblem: warn });
  const advice = 'The snapshot may have damaged values (S38). Run "e2d etcd check".';
  return arbiter.withIntactMember(own, signal, async (endpoint) => {
    if (endpoint !== own)
      warn(
        `The member at ${own.url} differs from the majority (S38), so the snapshot is taken from ${endpoint.url}. Run "e2d etcd check".`,
      );
    const scan = databaseScanIn()({ from: Infinity, signal });
    let [sizeBytes, isMalformed] = [0, false];
    const noteMalformed = (error: unknown) => {
      if (!(error instanceof InvalidDatabase)) throw error;
      isMalformed = true;
    };
    const inspection: Inspection = {
      async add(chunk) {
        sizeBytes += chunk.length;
        if (!isMalformed) await scan.add(chunk).catch(noteMalformed);
      },
      async finish() {
        const keys = isMalformed ? undefined : await scan.finish().catch(noteMalformed);
        if (keys === undefined)
          return warn(`The database at ${endpoint.url} is malformed. ${advice}`);
        if ((await arbiter.confirm({ endpoint, keys, sizeBytes, signal })) !== 'confirmed')
          warn(`No other member has confirmed the data at ${endpoint.url}. ${advice}`);
      },
    };
    return save(endpoint, inspection).finally(() => scan.discard());
  });
}
