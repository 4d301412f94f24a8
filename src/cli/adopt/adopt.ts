import { endpointTls } from '../../certificates/tls.ts';
import { realHostEnvironment } from '../../config/host-environment.ts';
import { sanitizeLines } from '../../errors/sanitize.ts';
import type { EtcdEndpoint } from '../../etcd/client/endpoint.ts';
import { createEndpointPool } from '../../etcd/client/endpoint-pool.ts';
import {
  type ClusterObservation,
  probeCluster,
} from '../../etcd/membership/transfer-leadership.ts';
import { enforcePreflight } from '../../preflight/enforce.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { isOn, refuseBadFlags } from '../own-flags.ts';
import { untilStopped } from '../session.ts';
import type { FoundEtcd } from './find-etcd.ts';
import { type AdoptionPlan, planAdoption } from './plan.ts';
import { checkAdoption } from './preflight.ts';
import { renderDone, renderPlan } from './render.ts';
import {
  acquireRestartLock,
  disableSupervisor,
  handOverProcess,
  prepareAdoption,
  refuseWithoutMargin,
  startService,
  uninterrupted,
} from './take-over.ts';

/** Runs `e2d adopt`: e2d permanently takes over the etcd on this machine from its manager. */
export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  return untilStopped(invocation.command, async (signal) => {
    const plan = await planAdoption(invocation, realHostEnvironment(), signal);
    const { terminal } = invocation;
    const { unit, isOurs } = plan;
    if (isOurs || (await askLocalStatus(plan.config.stateDir)) !== null) {
      if (unit !== null && isOurs) await startService({ ...plan, unit }, signal);
      terminal.out(`${plan.config.name} is already managed by e2d. Run "e2d status".\n`);
      return 0;
    }
    const { tls } = await endpointTls(plan.config.tls);
    const endpoints = createEndpointPool(tls === undefined ? {} : { tls });
    try {
      const local = endpoints.at(clientUrlOf(plan.found));
      const isRunning = plan.found.pid !== null;
      const probe = () => probeCluster({ own: local, endpoints }, signal);
      const cluster = isRunning ? await probe() : null;
      terminal.out(sanitizeLines(renderPlan(plan, cluster)));
      if (cluster !== null) refuseWithoutMargin(plan.config.name ?? '', cluster);
      const running = isRunning ? await local.status({ signal, timeoutMs: 5_000 }) : null;
      enforcePreflight(await checkAdoption(plan, { running, terminal, signal }), terminal.err);
      if (isOn('dry-run', invocation)) return 0;
      const name = plan.config.name ?? '';
      const message = `e2d will manage ${name} from now on.`;
      await confirmUnlessYes({ sentence: message, word: name }, invocation, signal);
      const restarted = endpoints.at(plan.config.urls.clientAdvertise);
      await adopt(plan, { own: local, restarted, seen: cluster, probe, signal });
      terminal.out(sanitizeLines(renderDone(plan, cluster)));
      return 0;
    } finally {
      endpoints.close();
    }
  });
}

/** Returns the client URL of a running etcd. Without the flag, etcd uses localhost. */
function clientUrlOf({ flags }: FoundEtcd): string {
  return flags.get('advertise-client-urls')?.split(',')[0] ?? 'http://localhost:2379';
}

interface AdoptionContext {
  /** The local etcd, at its address before the adoption. */
  readonly own: EtcdEndpoint;
  /** The same member after e2d has restarted it, possibly at another address. */
  readonly restarted: EtcdEndpoint;
  /** Null if etcd is not running. */
  readonly seen: ClusterObservation | null;
  /** Probes the cluster again. */
  readonly probe: () => Promise<ClusterObservation>;
  readonly signal: AbortSignal;
}

async function adopt(
  plan: AdoptionPlan,
  { own: local, restarted, seen: cluster, probe, signal }: AdoptionContext,
): Promise<void> {
  const { unit, isKept, config } = plan;
  if (isKept) {
    const { version } = await local.status({ signal, timeoutMs: 5_000 });
    await prepareAdoption(plan, signal);
    await handOverProcess(plan, version);
    if (unit !== null) await startService({ ...plan, unit }, signal);
    return;
  }
  const name = config.name ?? '';
  const lock =
    cluster === null ? null : await acquireRestartLock({ own: local, name, probe }, signal);
  await prepareAdoption(plan, signal).catch(async (problem) => {
    await lock?.release(local);
    throw problem;
  });
  await uninterrupted(signal, async (waitSignal) => {
    await disableSupervisor(plan);
    if (unit !== null) await startService({ ...plan, unit }, waitSignal);
    await lock?.release(restarted);
  });
}
