import type { ClusterDesiredState } from '../../../../machines/desired-state.ts';
import { checkAlarms } from '../../../../machines/preflight/alarms.ts';
import { type Finding, warning } from '../../../../machines/preflight/finding.ts';
import {
  checkDamage,
  checkDispute,
  checkResize,
} from '../../../../machines/preflight/membership.ts';
import { checkQuorumMargin } from '../../../../machines/preflight/quorum-margin.ts';
import { checkHazards, launchSteps } from '../../../../machines/preflight/versions.ts';
import { lastRequestedSettings } from '../../../../machines/rolling-restart/next-settings.ts';
import type { StatusReport } from '../../../../machines/status-report.ts';
import type { EtcdEndpoint } from '../../../adapters/etcd/client/endpoint.ts';
import type { EndpointPool } from '../../../adapters/etcd/client/endpoint-pool.ts';
import { flagProblems } from '../../local-member/flag-problems.ts';
import type { LaunchPlan } from '../../local-member/host.ts';
import { probeCluster } from '../../membership/transfer-leadership.ts';

/** What the preflight of a cluster-wide request needs, from the CLI or from the control store. */
export interface RequestDeps {
  readonly report?: Pick<StatusReport, 'members' | 'snapshots'> | null;
  /** The member through which the cluster is probed. */
  readonly own: EtcdEndpoint;
  readonly endpoints: EndpointPool;
  readonly signal: AbortSignal;
}

/** Checks an upgrade, a downgrade, a settings change or a restart. */
export async function checkRestarts(
  { before, after }: Readonly<Record<'before' | 'after', ClusterDesiredState>>,
  deps: RequestDeps,
  checkNode: (plan: LaunchPlan) => Promise<readonly Finding[]>,
): Promise<readonly Finding[]> {
  // The checks on the node can take minutes, so the cluster is checked after them.
  const nodeFindings = await checkNode({ steps: launchSteps(after) });
  const margin = checkQuorumMargin(await probeCluster(deps, deps.signal));
  const { version, flags } = lastRequestedSettings(after);
  const isNewVersion = version !== undefined && version !== lastRequestedSettings(before).version;
  return [
    ...(await probeAlarms(deps)),
    ...margin.map(asDelayWarning),
    ...checkDamage('restart', deps.report?.snapshots?.health?.damagedMembers),
    ...nodeFindings,
    ...flagProblems(new Map(Object.entries(flags)), null),
    ...(isNewVersion ? checkHazards(version) : []),
  ];
}

/**
 * S28: an unhealthy member does not block a request, because the request may be what repairs it.
 * No node stops a healthy etcd until that member is back (S14).
 */
function asDelayWarning(finding: Finding): Finding {
  if (finding.severity === 'warning') return finding;
  return warning(
    finding.cause,
    'Healthy members restart only when all members are healthy again. See "e2d status --cluster".',
  );
}

/** Checks a resize. Going back to the size that the cluster last reached is never blocked. */
export async function checkSize(
  size: number,
  { requiredSize }: ClusterDesiredState,
  deps: RequestDeps,
): Promise<readonly Finding[]> {
  if (size === requiredSize) return [];
  const observation = await probeCluster(deps, deps.signal);
  return [
    ...(await probeAlarms(deps)),
    ...checkResize(size, observation),
    ...checkDispute(deps.report?.snapshots?.health?.isDisputed),
    ...checkDamage('resize', deps.report?.snapshots?.health?.damagedMembers),
  ];
}

async function probeAlarms({ own: etcd, signal }: RequestDeps): Promise<readonly Finding[]> {
  return checkAlarms((await etcd.status({ signal, timeoutMs: 5_000 })).alarms);
}
