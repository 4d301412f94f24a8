import { lookup } from 'node:dns/promises';
import type { PodFacts, Scheme } from '../../../machines/helm-upgrade/facts.ts';
import { memberProblems } from '../../../machines/member-health.ts';
import { tlsSteps } from '../../../machines/tls-migration/step.ts';
import type { EndpointTls } from '../../adapters/etcd/client/connection.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { hostPort } from '../../base/config/address.ts';
import { isCausedBy } from '../../base/errors/disk-errors.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { readBody, sendRequest } from '../../base/http/request.ts';
import { podNames, type UpgradeRequest } from './release.ts';

/** How the Job reaches the pods. Tests replace it. */
export interface PodNetwork {
  /** Returns no address if the name does not exist, and rejects if DNS fails. */
  readonly resolve: (host: string) => Promise<readonly string[]>;
  readonly ports: { readonly etcd: number; readonly e2d: number };
}

export const clusterNetwork: PodNetwork = {
  async resolve(host) {
    try {
      // The final dot skips the search domains, whose servers may fail.
      return (await lookup(`${host}.`, { all: true })).map(({ address }) => address);
    } catch (error) {
      if (isCausedBy(error, ['ENOTFOUND'])) return [];
      throw error;
    }
  },
  ports: { etcd: 2379, e2d: 7982 },
};

interface Probe {
  readonly request: Pick<UpgradeRequest, 'name' | 'domain' | 'clientHost' | 'readyHost'>;
  readonly size: number;
  /** False if the installed chart is too old to have the Service of ready pods. */
  readonly hasReadyService: boolean;
  readonly tls: EndpointTls | undefined;
  readonly network: PodNetwork;
  readonly signal: AbortSignal;
}

type ProbedPod = PodFacts & { readonly metrics?: string };

const timeoutMs = 5_000;
const maxResponseBytes = 4 * 1024 * 1024;
const schemes: readonly Scheme[] = ['http', 'https'];

/** Asks both etcd and e2d in every pod, because either can work without the other. */
export async function probePods(probe: Probe): Promise<readonly PodFacts[]> {
  const { request, size, hasReadyService, network } = probe;
  const resolve = (host: string) => network.resolve(host).catch(() => null);
  // The client Service always has a record, so it shows that a missing record means something.
  const dnsWorks = ((await resolve(request.clientHost)) ?? []).length > 0;
  const ready = dnsWorks && hasReadyService ? await resolve(request.readyHost) : null;
  const probeOne = async (name: string): Promise<ProbedPod> => {
    const addresses = await resolve(`${name}.${request.domain}`);
    if (addresses === null || (addresses.length === 0 && !dnsWorks)) {
      return { ...noAnswer, name, state: 'silent', detail: 'cannot be looked up in DNS' };
    }
    if (addresses.length === 0)
      return { ...noAnswer, name, state: 'down', detail: 'is not running' };
    const isUnready = ready !== null && !addresses.some((one) => ready.includes(one));
    return { name, ...(await probePod(addresses, isUnready, probe)) };
  };
  const pods = await Promise.all(podNames(request.name, size).map(probeOne));
  const allMetrics = pods.map(({ metrics }) => metrics).join('\n');
  return pods.map(({ metrics: _, ...pod }) => {
    const has = (one: string) =>
      sampleIn(allMetrics, 'e2d_member_problem', `member="${pod.name}",problem="${one}"`) === 1;
    const problem = memberProblems.find(has);
    return { ...pod, ...(problem && { problem }), ...(has('damaged') && { isDamaged: true }) };
  });
}

const noAnswer = {
  schemes: [],
  etcdVersion: null,
  clusterSize: null,
  voters: null,
  hasDifferingData: false,
} as const;

async function probePod(
  addresses: readonly string[],
  isUnready: boolean,
  probe: Probe,
): Promise<Omit<ProbedPod, 'name'>> {
  const ask = (port: number, path: string) =>
    Promise.all(
      addresses.flatMap((host) =>
        schemes.map((scheme) => get({ scheme, host, port, path }, probe)),
      ),
    );
  const { ports } = probe.network;
  const [ofEtcd, ofE2d, readyz] = await Promise.all([
    ask(ports.etcd, '/metrics'),
    ask(ports.e2d, '/metrics'),
    ask(ports.e2d, '/readyz'),
  ]);
  const answers = [...ofEtcd, ...ofE2d, ...readyz].filter(({ body }) => body !== null);
  const metrics = answers.map(({ body }) => body).join('\n');
  const facts = {
    metrics,
    schemes: schemes.filter((scheme) => answers.some((one) => one.scheme === scheme)),
    etcdVersion: /^etcd_server_version\{server_version="([\d.]+)/m.exec(metrics)?.[1] ?? null,
    clusterSize: sampleIn(metrics, 'e2d_required_cluster_size'),
    voters: sampleIn(metrics, 'e2d_members', 'role="voter"'),
    hasDifferingData: sampleIn(metrics, 'e2d_etcd_alarm', 'alarm="corrupt"') === 1,
    ...tlsIn(metrics),
  };
  if (readyz.some(({ body }) => body !== null)) return { ...facts, ...serving };
  const errors = [...ofEtcd, ...ofE2d].map(({ error }) => error);
  // A network policy can refuse connections too, so Kubernetes must confirm that the pod is down.
  if (isUnready && errors.every((error) => isCausedBy(error, ['ECONNREFUSED']))) {
    return { ...facts, state: 'down', detail: 'is not ready, and refuses connections' };
  }
  const cause = textOf(errors.find((error) => error !== null) ?? 'no metrics');
  const silent = { state: 'silent', detail: `does not answer (${cause})` } as const;
  return { ...facts, ...(stateIn(metrics) ?? silent) };
}

const serving = { state: 'serving', detail: 'serves' } as const;

function stateIn(metrics: string): Pick<PodFacts, 'state' | 'detail'> | null {
  const is = (name: string) => sampleIn(metrics, name) === 1;
  const down = (detail: string) => ({ state: 'down', detail }) as const;
  if (is('e2d_split')) return down('belongs to one of two clusters (S33)');
  if (is('etcd_server_is_learner')) return down('is a learner');
  const hasLeader = sampleIn(metrics, 'etcd_server_has_leader');
  if (hasLeader !== null) return hasLeader === 1 ? serving : down('has no leader');
  // An e2d that is locked out knows nothing about its etcd.
  if (!is('e2d_up') || is('e2d_etcd_access_denied')) return null;
  // With expired certificates, etcd rejects this Job and /readyz fails, but the member still votes.
  const isVoting =
    sampleIn(metrics, 'e2d_quorum', 'state="held"') === 1 &&
    sampleIn(metrics, 'e2d_members', 'role="learner"') === 0;
  if (isVoting) return serving;
  return down('does not serve (run "e2d status" in that pod)');
}

function tlsIn(metrics: string): Pick<PodFacts, 'tls'> {
  const step = tlsSteps.find((one) => sampleIn(metrics, 'e2d_tls_step', `state="${one}"`) === 1);
  if (step === undefined) return {};
  return { tls: { step, isComplete: sampleIn(metrics, 'e2d_tls_step_complete') === 1 } };
}

function sampleIn(metrics: string, name: string, label?: string): number | null {
  const labels = label === undefined ? '(?:\\{.*\\})?' : `\\{.*${label}.*\\}`;
  const [, value] = new RegExp(`^${name}${labels} (\\d+)$`, 'm').exec(metrics) ?? [];
  return value === undefined ? null : Number(value);
}

interface Answer {
  readonly scheme: Scheme;
  /** Null unless the status is 200. */
  readonly body: string | null;
  readonly error: unknown;
}

/**
 * The new values may have another CA, or none. So, like a kubelet, this verifies no certificate,
 * and sends no password.
 */
async function get(
  { scheme, host, port, path }: { scheme: Scheme; host: string; port: number; path: string },
  { tls, signal }: Probe,
): Promise<Answer> {
  const url = `${scheme}://${hostPort(host, port)}${path}`;
  const options = {
    signal: deadline(timeoutMs, signal),
    rejectUnauthorized: false,
    cert: tls?.certificate,
    key: tls?.key,
  };
  try {
    return await sendRequest(url, options, async (response) => {
      const body = await readBody(response, maxResponseBytes);
      return { scheme, body: response.statusCode === 200 ? body : null, error: null };
    });
  } catch (error) {
    return { scheme, body: null, error };
  }
}
