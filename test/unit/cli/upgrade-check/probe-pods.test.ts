import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { probePods } from '../../../../src/cli/upgrade-check/probe-pods.ts';
import { metricsText } from '../../../../src/node/reports/metrics-text.ts';
import { degraded } from '../status-example.ts';

/** The text of each path that has status 200. Null closes the port. */
type Routes = Readonly<Record<string, string>> | null;

async function serve(routes: Routes): Promise<number> {
  const server = createServer(({ url = '' }, response) => {
    response.writeHead(routes?.[url] === undefined ? 503 : 200).end(routes?.[url]);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  if (routes === null) await once(server.close(), 'close');
  else onTestFinished(() => void server.close());
  return port;
}

interface Pod {
  readonly etcd?: Routes;
  readonly e2d?: Routes;
  /** Null makes the lookup fail. */
  readonly dns?: Readonly<Record<string, readonly string[] | null>>;
  readonly hasReadyService?: boolean;
}

async function probe({ etcd = null, e2d = null, dns, hasReadyService = true }: Pod) {
  const records: Pod['dns'] = { client: ['127.0.0.1'], 'db-0.pods': ['127.0.0.1'], ...dns };
  const resolve = async (host: string) => {
    if (records[host] === null) throw new Error('EAI_AGAIN');
    return records[host] ?? [];
  };
  const [pod] = await probePods({
    request: { name: 'db', domain: 'pods', clientHost: 'client', readyHost: 'ready' },
    size: 1,
    hasReadyService,
    tls: undefined,
    network: { resolve, ports: { etcd: await serve(etcd), e2d: await serve(e2d) } },
    signal: new AbortController().signal,
  });
  return pod;
}

const metrics = (...lines: string[]) => ({ '/metrics': `${lines.join('\n')}\n` });
const withLeader = metrics('etcd_server_has_leader 1');
const lockedOut = metrics('e2d_up 1', 'e2d_etcd_access_denied{cluster="a"} 1');

describe('the upgrade check takes a pod as', () => {
  test.each<[string, string, Pod]>([
    ['serving', 'only e2d answers', { e2d: { '/readyz': 'yes' } }],
    ['serving', 'e2d is dead', { etcd: withLeader }],
    ['serving', 'e2d is locked out', { etcd: withLeader, e2d: lockedOut }],
    [
      'serving',
      'it votes, but rejects new clients',
      { e2d: metrics('e2d_up 1', 'e2d_quorum{state="held"} 1', 'e2d_members{role="learner"} 0') },
    ],
    ['down', 'etcd has no leader', { etcd: metrics('etcd_server_has_leader 0') }],
    [
      'down',
      'it learns',
      { etcd: metrics('etcd_server_has_leader 1', 'etcd_server_is_learner 1') },
    ],
    ['down', 'it lost a split', { etcd: withLeader, e2d: metrics('e2d_split{cluster="a"} 1') }],
    ['down', 'e2d says so', { e2d: metrics('e2d_up 1') }],
    ['down', 'a working DNS does not know it', { dns: { 'db-0.pods': [] } }],
    ['down', 'it refuses connections and is not ready', {}],
    ['silent', 'it refuses connections but is ready', { dns: { ready: ['127.0.0.1'] } }],
    ['silent', 'it refuses connections and may be ready', { hasReadyService: false }],
    ['silent', 'the ready pods cannot be looked up', { dns: { ready: null } }],
    ['silent', 'DNS fails', { dns: { 'db-0.pods': null } }],
    ['silent', 'DNS knows no Service either', { dns: { 'db-0.pods': [], client: [] } }],
    ['silent', 'only an e2d that is locked out answers', { e2d: lockedOut }],
    ['silent', 'a proxy answers', { etcd: {}, e2d: {} }],
  ])('%s if %s', async (state, _, pod) => {
    expect((await probe(pod))?.state).toBe(state);
  });
});

test('the upgrade check reads the version, the sizes, the alarm and the TLS step', async () => {
  const etcd = metrics('etcd_server_version{server_version="3.6.14"} 1');
  const e2d = metrics(
    'e2d_required_cluster_size{cluster="a"} 5',
    'e2d_members_healthy{role="voter",cluster="a"} 2',
    'e2d_members{role="learner",cluster="a"} 1',
    'e2d_members{role="voter",cluster="a"} 4',
    'e2d_etcd_alarm{alarm="corrupt",cluster="a"} 1',
    'e2d_tls_step{state="off",cluster="a"} 0',
    'e2d_tls_step{state="prepare",cluster="a"} 1',
    'e2d_tls_step_complete{cluster="a"} 0',
  );
  expect(await probe({ etcd, e2d })).toMatchObject({
    schemes: ['http'],
    etcdVersion: '3.6.14',
    clusterSize: 5,
    voters: 4,
    hasDifferingData: true,
    tls: { step: 'prepare', isComplete: false },
  });
});

test('the upgrade check reads the problem of each pod’s own member', async () => {
  const e2d = metrics(
    'e2d_member_problem{member="db-1",problem="behind",cluster="a"} 1',
    'e2d_member_problem{member="db-0",problem="missing-files",cluster="a"} 1',
  );
  expect((await probe({ etcd: withLeader, e2d }))?.problem).toBe('missing-files');
});

test('S38: the upgrade check sees the damage that a node reports', async () => {
  const health = { damagedMembers: ['db-0'] };
  const report = { ...degraded, snapshots: { ...degraded.snapshots, health } };
  const e2d = metrics(metricsText(report as never));
  expect((await probe({ etcd: withLeader, e2d }))?.isDamaged).toBe(true);
});
