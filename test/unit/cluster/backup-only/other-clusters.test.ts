import { expect, test } from 'vitest';
import type { PinnedEndpoint } from '../../../../src/adapters/etcd/client/pinned-endpoint.ts';
import { OtherClusters } from '../../../../src/cluster/backup-only/other-clusters.ts';
import { openSource } from '../../../../src/cluster/backup-only/source-connection.ts';

const { signal } = new AbortController();

const membersAt = (url: string) => [
  { id: url, name: url, peerUrls: [`${url}:2380`], clientUrls: [], learner: false },
];
const cluster = { clusterId: 'c1', members: membersAt('a'), revision: 9 };

/** An endpoint without an entry in `clusters` is down. */
function accessTo(clusters: Map<string, string>, urls = ['a', 'b']) {
  const dial = async (url: string) =>
    ({
      url,
      lost: signal,
      checkAccess: async () => null,
      memberList: async () => ({ members: membersAt(url) }),
      status: async () => ({
        memberId: url,
        clusterId: clusters.get(url) ?? expect.unreachable('refused'),
      }),
      close: () => undefined,
    }) as unknown as PinnedEndpoint;
  return { urls, clock: { nowMs: () => 0 }, dial };
}

/** Backs up the cluster at `a`. */
async function connectedTo(clusters: Map<string, string>, urls?: string[]) {
  const access = accessTo(clusters, urls);
  const others = new OtherClusters(access);
  const warnings = await others.refresh(await access.dial('a'), cluster);
  const reconnect = async () =>
    (await openSource(access, { failedUrl: 'a', foreign: others.found, cluster }, signal)).status
      .clusterId;
  return { warnings, reconnect };
}

test('S22: e2d backup reports an endpoint of another cluster, and never fails over to it', async () => {
  const clusters = new Map(Object.entries({ a: 'c1', b: 'c2', c: 'c2' }));
  const { warnings, reconnect } = await connectedTo(clusters, ['a', 'b', 'c']);
  expect(warnings).toEqual(
    ['b', 'c'].map((url) => expect.stringContaining(`${url} belongs to another cluster (c2)`)),
  );
  expect(await reconnect()).toBe('c1');
  clusters.delete('a');
  await expect(reconnect()).rejects.toThrow('b belongs to another cluster (c2)');
});

test('S37: the advice about other members ends with the connection that it came from', async () => {
  const [access, connection] = [accessTo(new Map([['b', 'c2']])), new AbortController()];
  const others = new OtherClusters(access);
  await others.refresh({ url: 'a', lost: connection.signal } as PinnedEndpoint, cluster);
  expect(others.warnings).toHaveLength(1);
  connection.abort();
  expect(others.warnings).toEqual([]);
});

test('e2d backup follows a cluster that was restored with a new ID', async () => {
  const clusters = new Map(Object.entries({ a: 'c1', b: 'c1' }));
  const { warnings, reconnect } = await connectedTo(clusters);
  clusters.set('a', 'c2').set('b', 'c2');
  expect([warnings, await reconnect()]).toEqual([[], 'c2']);
});

test('S22: at its start, e2d backup does not take one wrong endpoint for a replaced cluster', async () => {
  const start = async (clusters: Record<string, string>) => {
    const access = accessTo(new Map(Object.entries(clusters)), ['c', 'b', 'a']);
    const known = { failedUrl: undefined, foreign: new Map(), cluster };
    return (await openSource(access, known, signal)).status.clusterId;
  };
  expect(await start({ a: 'c1', c: 'c2' })).toBe('c1');
  await expect(start({ c: 'c2' })).rejects.toThrow('c belongs to another cluster (c2)');
  expect(await start({ b: 'c2', c: 'c2' }), 'most endpoints').toBe('c2');
  expect(await start({ a: 'c2' }), 'the address of an earlier member').toBe('c2');
});

async function openWithMembers(clusters: Record<string, string>, failedUrl?: string) {
  const access = accessTo(new Map(Object.entries(clusters)), ['given']);
  const known = { failedUrl, foreign: new Map(), cluster, memberUrls: ['a', 'b'] };
  return openSource(access, known, signal).then(
    ({ endpoint }) => endpoint.url,
    () => null,
  );
}

test('S22: the address of a former member never leads to another cluster', async () => {
  expect(await openWithMembers({ a: 'c2', b: 'c2' })).toBeNull();
  expect(await openWithMembers({ a: 'c2', b: 'c1' })).toBe('b');
});

test('the given endpoints come first, but only a start leaves a cluster that runs', async () => {
  expect(await openWithMembers({ given: 'c1', a: 'c1' }, 'given')).toBe('given');
  expect(await openWithMembers({ given: 'c2', a: 'c1' }, 'given')).toBe('a');
  expect(await openWithMembers({ given: 'c2', a: 'c1' })).toBe('given');
});

test('S22: at a start, a cluster in the place of one member does not displace a running one', async () => {
  const openAtStart = async (clusters: Record<string, string>) => {
    const access = accessTo(new Map(Object.entries(clusters)), Object.keys(clusters).slice(0, 1));
    const known = { failedUrl: undefined, foreign: new Map(), cluster, memberUrls: ['b'] };
    return (await openSource(access, known, signal)).status.clusterId;
  };
  expect(await openAtStart({ a: 'c2', b: 'c1' })).toBe('c1');
  expect(await openAtStart({ 'http://10.0.0.4:2379': 'c2', b: 'c1' })).toBe('c1');
  expect(await openAtStart({ a: 'c2' })).toBe('c2');
});

test('S40: a wiped founder has the old cluster ID, and is used only if the others have no quorum', async () => {
  const all = { clusterId: 'c1', members: ['a', 'b', 'c'].flatMap(membersAt) };
  const chosenAmong = async (running: readonly string[]) => {
    const access = accessTo(new Map(running.map((url) => [url, 'c1'])), ['a']);
    const dial = async (url: string) => ({
      ...(await access.dial(url)),
      memberList: async () => ({ members: url === 'a' ? membersAt('a') : all.members }),
    });
    const known = { failedUrl: 'a', foreign: new Map(), cluster: all, memberUrls: ['b', 'c'] };
    return (await openSource({ ...access, dial } as typeof access, known, signal)).endpoint.url;
  };
  expect([await chosenAmong(['a', 'b', 'c']), await chosenAmong(['a'])]).toEqual(['b', 'a']);
});

/** Returns the warnings after two checks, a minute apart. `b` is down unless it has a revision. */
async function warningsAbout(revision: number | null, hasLostData = false) {
  let nowMs = 0;
  const access = accessTo(new Map([['a', 'c1']]));
  const dial = async (url: string) => ({
    ...(await access.dial(url)),
    ...(url === 'b' &&
      revision !== null && { status: async () => ({ clusterId: 'c2', revision }) }),
  });
  const others = new OtherClusters({
    ...access,
    dial,
    clock: { nowMs: () => nowMs },
  } as typeof access);
  const members = ['a', 'b'].flatMap(membersAt).map((one) => ({ ...one, clientUrls: [one.id] }));
  const [source, own] = [await access.dial('a'), { ...cluster, members, hasLostData }];
  const first = await others.refresh(source, own);
  nowMs += 60_000;
  return [first, await others.refresh(source, own)];
}

test('S40: a member that stays silent, or runs an emptier cluster, is to be replaced', async () => {
  const advice = [expect.stringMatching(/^member b .* remove the member, and add it again/)];
  expect(await warningsAbout(null)).toEqual([[], advice]);
  expect(await warningsAbout(1)).toEqual([advice, []]);
});

test('S37: after a loss, the member that may have the data is not to be replaced', async () => {
  expect(await warningsAbout(null, true)).toEqual([[], []]);
  const advice = [expect.stringContaining('member b still has other data, up to revision 80')];
  expect(await warningsAbout(80, true)).toEqual([advice, []]);
});
