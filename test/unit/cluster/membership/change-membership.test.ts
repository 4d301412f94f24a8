import { describe, expect, test, vi } from 'vitest';
import type { ClusterDesiredState } from '../../../../machines/desired-state.ts';
import type { MemberList, RaftProgress } from '../../../../machines/facts.ts';
import type { MembershipChange } from '../../../../machines/membership/evidence.ts';
import type { EtcdEndpoint, Operation } from '../../../../src/adapters/etcd/client/endpoint.ts';
import { EtcdError, type EtcdErrorCode } from '../../../../src/adapters/etcd/client/etcd-error.ts';
import { lockKey, refusalKey, removalKey } from '../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { withRefusedRemoval } from '../../../../src/cli/cluster/refused-removal.ts';
import {
  changeMembership,
  replaceMember,
} from '../../../../src/cluster/membership/change-membership.ts';
import type { MembershipDeps } from '../../../../src/cluster/membership/locked-work.ts';
import { refusedDepartureWarning } from '../../../../src/cluster/membership/member-reports.ts';
import { lockedWorkLimitMs } from '../../../../src/cluster/membership/membership-lock.ts';
import { createEffects } from '../../../../src/node/effects.ts';
import {
  clientUrlOf,
  evidence,
  identity,
  member,
  peer,
  peerUrlOf,
  policy,
  raftSamples,
  removalOfGone,
  status,
} from '../../../support/builders.ts';
import { observed, settledVoter } from '../../../support/chart-run.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { scriptedEndpoint, scriptedPool } from '../../adapters/etcd/scripted-endpoint.ts';
import { nodeOn } from '../../node/scripted-host.ts';

const three: MemberList = { clusterId: 'c1', members: evidence().members };
const two: MemberList = { clusterId: 'c1', members: [member('a'), member('b')] };

/** The pause between two checks ends immediately. Longer timers wait for the test. */
class ClockWithoutPauses extends VirtualClock {
  override setTimeout(run: () => void, ms: number): number {
    if (ms > 1_000) return super.setTimeout(run, ms);
    run();
    return 0;
  }
}

interface Script {
  /** The successive results of the member list call. The last one repeats. */
  readonly lists?: readonly MemberList[];
  readonly removalsLastHour?: number;
  readonly removedBecause?: object;
  readonly isFull?: boolean;
  readonly lockIsLost?: boolean;
  readonly lockTakesMs?: number;
  /** The sizes in the cluster record. If absent, there is no record. */
  readonly size?: ClusterDesiredState;
  /** The error that etcd returns for every membership change. */
  readonly fault?: EtcdError;
  /** The leader's view of each member's log, or null if the leader cannot be queried. */
  readonly progress?: RaftProgress | null;
  readonly memberList?: EtcdEndpoint['memberList'];
  /** Renews the lease of the lock. */
  readonly renewLease?: EtcdEndpoint['renewLease'];
}

/**
 * A cluster of `a`, `b` and the dead `c`, in which `a` makes changes. Records the calls to etcd.
 */
function cluster({ lists = [three, two], removalsLastHour = 0, ...script }: Script) {
  const { fault, lockIsLost, memberList, progress, renewLease = async () => undefined } = script;
  const record = { value: JSON.stringify({ lineage: 'l1', ...script.size }), modRevision: '1' };
  const asked: string[] = [];
  const revoked: string[] = [];
  let leases = 6;
  const clock = new ClockWithoutPauses();
  const setTimer = vi.spyOn(clock, 'setTimeout');
  const writes: Operation[] = [];
  const remainingLists = [...lists];
  const removals = Array.from({ length: removalsLastHour }, (_, at) => ({
    key: removalKey(`m${at}`),
    value: JSON.stringify(script.removedBecause ?? {}),
    leaseId: '5',
  }));
  const endpoint = scriptedEndpoint(clientUrlOf('a'), {
    status: async () => ({ ...status('a'), alarms: [] }),
    linearizableRead: async () => undefined,
    raftProgress: async () => {
      if (progress === null) throw new Error('the leader cannot be asked');
      return progress ?? raftSamples({ ma: 1_002, mb: 1_002, mc: 990 }).first;
    },
    grantLease: async () => {
      if (script.isFull) throw new EtcdError('no-space', 'database space exceeded');
      return `${++leases}`;
    },
    renewLease,
    revokeLease: async (id) => void revoked.push(id),
    memberList:
      memberList ??
      (async () =>
        (remainingLists.length > 1 ? remainingLists.shift() : remainingLists[0]) as MemberList),
    remove: async (id) => {
      asked.push(`remove ${id}`);
      if (fault) throw fault;
      return three;
    },
    setPeerUrls: async (id, urls) => {
      asked.push(`${id} at ${urls.join()}`);
    },
    addLearner: async ([url]) => {
      asked.push(`add ${url}`);
      if (fault) throw fault;
      return { ...three, memberId: 'mnew' };
    },
    transact: async ({ conditions, success }) => {
      const takesLock = conditions.some(
        (condition) => 'leaseId' in condition && condition.leaseId === '0',
      );
      if (takesLock) clock.jump(script.lockTakesMs ?? 0);
      else writes.push(...success);
      const succeeded = takesLock || !lockIsLost;
      const found = takesLock ? [removals, [], [], script.size ? [record] : []] : [];
      return { succeeded, found: found as never, revision: '9' };
    },
  });
  const b = scriptedEndpoint(clientUrlOf('b'), {
    status: async () => ({ ...status('b'), alarms: [] }),
  });
  const deps: MembershipDeps = {
    endpoint,
    endpoints: scriptedPool(endpoint, b),
    peers: () => [peer('b', { status: 'running', unreachable: ['mc'] }), peer('d')],
    requiredSize: 3,
    policy,
    nodeName: 'a',
    clock,
  };
  const delays = () => setTimer.mock.calls.map(([, ms]) => ms).filter((ms) => ms > 1_000);
  return { deps, asked, revoked, writes, clock, delays };
}

describe('a membership change', () => {
  test('is made and then verified', async () => {
    const { deps, asked } = cluster({});
    expect(await changeMembership(removalOfGone, deps)).toEqual({
      kind: 'done',
      ...two,
      memberId: 'mc',
    });
    expect(asked).toEqual(['remove mc']);
  });

  test.each<[string, readonly string[]]>([
    ['HTTP://c:2380', []],
    ['HTTp://c:2380', ['HTTP://c:2380']],
  ])('moves a member to another’s address, which the other keeps as %s', async (url, others) => {
    const old = others.map((one) => member('d', { peerUrls: [one], learner: true }));
    const before = { clusterId: 'c1', members: [...three.members, ...old] };
    const after = { clusterId: 'c1', members: [member('b', { peerUrls: [peerUrlOf('c')] })] };
    const { deps, asked } = cluster({ lists: [before, after] });
    const move = { memberId: 'mb', peerUrl: peerUrlOf('c'), isUnheard: false } as const;
    const peers = () => [peer('e', { status: 'running', unreachable: ['mc'] })];
    const outcome = await changeMembership({ kind: 'move', ...move }, { ...deps, peers });
    expect(outcome.kind).toBe('done');
    expect(asked).toEqual([`mc at ${url}`, 'mb at http://c:2380']);
  });

  test('lists a member under both http and https', async () => {
    const peerUrls = [peerUrlOf('b'), peerUrlOf('b').replace('http:', 'https:')];
    const after = { clusterId: 'c1', members: [member('b', { peerUrls })] };
    const { deps, asked } = cluster({ lists: [three, after] });
    const outcome = await changeMembership({ kind: 'relist', memberId: 'mb', peerUrls }, deps);
    expect(outcome.kind).toBe('done');
    expect(asked).toEqual(['mb at http://b:2380,https://b:2380']);
  });

  test('what a rule forbids is not even asked for', async () => {
    const { deps, asked, writes } = cluster({});
    const tooRecent = { ...removalOfGone, ground: { kind: 'gone', heldMs: 59_999 } } as const;
    expect(await changeMembership(tooRecent, deps)).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S11' },
    });
    expect(asked).toEqual([]);
    expect(writes.filter(({ kind }) => kind === 'put')).toEqual([]);
  });

  test('S25: the choice of who leaves includes the zone of the requesting node', async () => {
    const members = ['a', 'b', 'c', 'd'].map((name) => member(name));
    const lists = [{ clusterId: 'c1', members }, three];
    const { deps, asked } = cluster({ lists, size: { requiredSize: 5, wantedSize: 3 } });
    const zones = { b: 'y', c: 'z', d: 'x' };
    const peers = Object.entries(zones).map(([name, zone]) =>
      peer(name, { status: 'running', data: 'readable', zone }),
    );
    const gossip = { name: 'a', peers: () => peers };
    const { resources } = await nodeOn({});
    const others = ['b', 'c'].map((name) =>
      scriptedEndpoint(clientUrlOf(name), {
        status: async () => ({ ...status(name), alarms: [] }),
      }),
    );
    const endpoints = scriptedPool(deps.endpoint, ...others);
    const known = {
      ...deps,
      endpoints,
      gossip,
      belonging: { clusterId: null },
      machines: new Map(),
    };
    const effects = createEffects({ ...resources, ...known } as never);
    const request = {
      change: { kind: 'remove', memberId: 'md', ground: { kind: 'ordered' } },
      endpoints: [clientUrlOf('a')],
      clusterId: 'c1',
      requiredSize: 5,
      policy,
      place: { peerUrl: peerUrlOf('a'), zone: 'x' },
      reason: { rule: 'S25', sentence: 'it is the next to leave' },
    } as const;
    const raftProgress = vi.spyOn(deps.endpoint, 'raftProgress');
    const outcome = await effects.changeMembership(request, new AbortController().signal);
    expect(outcome).toMatchObject({ kind: 'done' });
    expect(asked).toEqual(['remove md']);
    // The samples take a second, and are not needed while all other voters answer.
    expect(raftProgress).not.toHaveBeenCalled();
  });

  test('S25: a healthy member stays if only gossip shows another one as healthy', async () => {
    const { deps, asked } = cluster({ size: { requiredSize: 3, wantedSize: 1 } });
    const peers = () =>
      ['b', 'c'].map((name) => peer(name, { status: 'running', data: 'readable' }));
    const change = { kind: 'remove', memberId: 'mb', ground: { kind: 'ordered' } } as const;
    expect(await changeMembership(change, { ...deps, peers })).toMatchObject({
      refusal: { rule: 'S25', sentence: expect.stringContaining('does not follow the leader') },
    });
    expect(asked).toEqual([]);
  });

  test('S25: a healthy member stays while the progress of another one is unknown', async () => {
    const size = { requiredSize: 3, wantedSize: 1 };
    const { deps, asked, writes } = cluster({ size, progress: null });
    const peers = () =>
      ['b', 'c'].map((name) => peer(name, { status: 'running', data: 'readable' }));
    const change = { kind: 'remove', memberId: 'mb', ground: { kind: 'ordered' } } as const;
    const lastChange = await changeMembership(change, { ...deps, peers });
    expect(lastChange).toMatchObject({ kind: 'refused', refusal: { rule: 'S25' } });
    expect(asked).toEqual([]);

    // Status on this node says why, for as long as the request stands.
    const warning = (desired: ClusterDesiredState) => {
      const { context } = settledVoter().send(observed(0, { ...three, statuses: {} }));
      return refusedDepartureWarning({ ...context, lastChange, identity: identity('a', desired) });
    };
    expect(warning(size)).toContain('no Raft progress');
    expect(warning({ requiredSize: 3 })).toBeNull();

    // So does a command that waits on another node.
    const written = writes.find(({ key }) => key === refusalKey);
    const value = written?.kind === 'put' ? String(written.value) : '';
    const waitFor = (requestRevision: string) => {
      const get = async (key: string) => {
        const modRevision = key === refusalKey ? '9' : requestRevision;
        return { key, value, modRevision, createRevision: '1' };
      };
      return withRefusedRemoval({ isDone: false }, [scriptedEndpoint('b', { get })], {});
    };
    expect(await waitFor('8')).toMatchObject({
      message: expect.stringContaining('no Raft progress'),
      missing: { remedy: expect.stringContaining('client port') },
    });
    expect(await waitFor('10')).toEqual({ isDone: false });
  });

  describe('that removes a healthy member for a replacement', () => {
    const replace = async (
      etcd: Partial<EtcdEndpoint>,
      unreachable: readonly string[] = [],
      prepare?,
    ) => {
      // The cluster record accepts only hexadecimal IDs.
      const leaving = [{ id: 'cc', name: 'c', mayReturn: true }] as const;
      const before = { ...two, members: [...two.members, { ...member('c'), id: 'cc' }] };
      const { deps, asked } = cluster({
        size: { requiredSize: 3, leaving },
        memberList: async () => (asked.length === 0 ? before : two),
      });
      const versions = async () => ({ cluster: '3.6.0' });
      Object.assign(deps.endpoint, { versions, ...etcd });
      prepare?.(deps);
      const running = { status: 'running', data: 'readable' } as const;
      const peers = ['b', 'c'].map((name) => peer(name, { ...running, unreachable }));
      const change = { kind: 'remove', memberId: 'cc', ground: { kind: 'ordered' } } as const;
      return { outcome: await changeMembership(change, { ...deps, peers: () => peers }), asked };
    };
    const failing = (code: EtcdErrorCode) => () =>
      Promise.reject(new EtcdError(code, 'no version'));

    test('is made if a node could join, even without HTTP', async () => {
      expect((await replace({})).asked).toEqual(['remove cc']);
      expect((await replace({ versions: failing('no-http') })).asked).toEqual(['remove cc']);
    });

    test('S25: is refused if another member fails during the check of the join', async () => {
      const result = await replace({}, [], ({ endpoint, endpoints }) => {
        endpoint.versions = async () => {
          endpoints.at(clientUrlOf('b')).status = failing('unreachable');
          endpoint.raftProgress = async () => raftSamples({ ma: 1_002, mb: 990, cc: 1_002 }).first;
          return { cluster: '3.6.0' };
        };
      });
      const refusal = { rule: 'S25' };
      expect(result).toMatchObject({ asked: [], outcome: { kind: 'refused', refusal } });
    });

    test('S27: is refused if a join is known to fail', async () => {
      const cases = [
        [await replace({ commandLine: async () => ['etcd', '--max-learners=0'] }), /max-learners/],
        [await replace({ versions: failing('unexpected-answer') }), /no version/],
        [await replace({}, ['ma', 'mb']), /--advertise-client-urls/],
      ] as const;
      for (const [result, why] of cases) {
        const refusal = { rule: 'S27', sentence: expect.stringMatching(why) };
        expect(result).toMatchObject({ asked: [], outcome: { kind: 'refused', refusal } });
      }
    });
  });

  test.each([
    ['a member', 'b', { forbidsLearners: true }, false],
    ['the new node', 'c', {}, true],
  ] as const)(
    'S27: adds no learner if %s forbids learners',
    async (_, name, ofB, forbidsLearners) => {
      const { deps, asked } = cluster({ lists: [two] });
      Object.assign(deps.endpoint, { versions: async () => ({ cluster: '3.6.0' }) });
      const gossip = { name: 'c', peers: () => [peer('a'), peer('b', ofB)] };
      const { resources } = await nodeOn({});
      const known = { ...deps, gossip, belonging: { clusterId: null }, forbidsLearners };
      const effects = createEffects({ ...resources, ...known } as never);
      const request = { endpoints: [clientUrlOf('a')], clusterId: 'c1', requiredSize: 3, policy };
      const outcome = await effects.addLearner(
        { ...request, peerUrl: peerUrlOf('c') } as never,
        new AbortController().signal,
      );
      const sentence = expect.stringContaining(`Remove the flag on ${name}`);
      expect(outcome).toMatchObject({ kind: 'refused', refusal: { rule: 'S27', sentence } });
      expect(asked).toEqual([]);
    },
  );

  test('S13: without a cluster record, no node joins beyond the size that a member announces', async () => {
    const { deps, asked } = cluster({ lists: [three] });
    const peers = () => [peer('b', { status: 'running', clusterId: 'c1', requiredSize: 3 })];
    const spare = { ...deps, peers, requiredSize: 5 };
    const outcome = await changeMembership({ kind: 'addLearner', peerUrl: peerUrlOf('d') }, spare);
    expect(outcome).toMatchObject({ kind: 'refused', refusal: { rule: 'S13' } });
    expect(asked).toEqual([]);
  });

  test('a voter that still follows the leader stays, whatever else is silent', async () => {
    const { deps, asked } = cluster({ progress: raftSamples({ mc: 1_002 }).first });
    expect(await changeMembership(removalOfGone, deps)).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S11' },
    });
    expect(asked).toEqual([]);
  });

  test('asks the cloud about the machine by name if the leader cannot be queried', async () => {
    const { deps, asked } = cluster({ progress: null });
    const refused = await changeMembership(removalOfGone, deps);
    expect(refused).toMatchObject({ kind: 'refused', refusal: { rule: 'S11' } });
    expect(asked).toEqual([]);
    const again = cluster({ progress: null });
    const isTerminated = async (name: string) => name === 'c';
    const outcome = await changeMembership(removalOfGone, { ...again.deps, isTerminated });
    expect(outcome.kind).toBe('done');
    expect(again.asked).toEqual(['remove mc']);
  });

  test('a lock that was lost meanwhile changes nothing', async () => {
    const { deps, asked } = cluster({ lockIsLost: true });
    expect(await changeMembership(removalOfGone, deps)).toMatchObject({
      kind: 'failed',
      fault: { code: 'lock-lost' },
    });
    expect(asked).toEqual([]);
  });

  /** Makes the first member list call block until `go` is called or the caller aborts it. */
  function slowMemberList() {
    let onCall: () => void = () => undefined;
    const looked = new Promise<void>((resolve) => {
      onCall = resolve;
    });
    let go: () => void = () => undefined;
    const lists = [three, two];
    const memberList: EtcdEndpoint['memberList'] = (options) => {
      const list = lists.shift() ?? two;
      if (list !== three) return Promise.resolve(list);
      return new Promise((resolve, reject) => {
        options?.signal?.addEventListener('abort', () => reject(new Error('aborted')));
        go = () => resolve(list);
        onCall();
      });
    };
    return { memberList, looked, go: () => go() };
  }

  const hang = () => new Promise<never>(() => undefined);

  test('work that takes too long is given up before the lock ends', async () => {
    const { memberList, looked, go } = slowMemberList();
    const { deps, asked, clock, delays } = cluster({ memberList, renewLease: hang });
    const outcome = changeMembership(removalOfGone, deps);
    await looked;
    expect(delays()).toEqual([lockedWorkLimitMs, 1_500]);
    await clock.run(lockedWorkLimitMs);
    go();
    expect(await outcome).toMatchObject({ kind: 'failed', fault: { code: 'deadline' } });
    expect(asked).toEqual([]);
  });

  test('slow work continues as long as the lease of its lock is renewed', async () => {
    const { memberList, looked, go } = slowMemberList();
    const renewed: string[] = [];
    const renewLease = async (id: string) => void renewed.push(id);
    const { deps, clock, delays } = cluster({ memberList, renewLease });
    const outcome = changeMembership(removalOfGone, deps);
    await looked;
    await clock.run(1_500);
    // The renewal replaces the time limit, and schedules the next renewal.
    expect(delays()).toEqual([lockedWorkLimitMs, 1_500, lockedWorkLimitMs, 1_500]);
    expect(clock.pendingTimers).toBe(2);
    expect(renewed).toEqual(['7']);
    go();
    expect(await outcome).toMatchObject({ kind: 'done' });
    expect(clock.pendingTimers).toBe(0);
  });

  test('changes nothing if the lease has expired by the time the lock is held', async () => {
    const renewLease = () => Promise.reject(new EtcdError('not-found', 'the lease has ended'));
    const { deps, asked } = cluster({ renewLease, lockTakesMs: 11_000 });
    expect(await changeMembership(removalOfGone, deps)).toMatchObject({
      kind: 'failed',
      fault: { code: 'not-found' },
    });
    expect(asked).toEqual([]);
  });

  test('the time limit and the first renewal count from the request for the lock', async () => {
    const { memberList, looked, go } = slowMemberList();
    const { deps, clock, delays } = cluster({ memberList, renewLease: hang, lockTakesMs: 200 });
    const outcome = changeMembership(removalOfGone, deps);
    await looked;
    expect(delays()).toEqual([7_800, 1_300]);
    await clock.run(lockedWorkLimitMs - 200);
    go();
    expect(await outcome).toMatchObject({ kind: 'failed', fault: { code: 'deadline' } });
  });

  test('a change that the member list does not show has failed', async () => {
    const { deps } = cluster({ lists: [three] });
    expect(await changeMembership(removalOfGone, deps)).toMatchObject({
      kind: 'failed',
      fault: { code: 'unexpected-answer' },
    });
  });

  test('a learner is promoted through the leader, whichever node asks', async () => {
    const joining = { ...three, members: [...two.members, member('c', { learner: true })] };
    const { deps } = cluster({ lists: [joining, three] });
    const promoted: string[] = [];
    const endpointOf = (name: string, learner = false) =>
      scriptedEndpoint(clientUrlOf(name), {
        status: async () => ({ ...status(name, { leaderId: 'mb', learner }), alarms: [] }),
        promote: async (id) => {
          promoted.push(`${id} at ${name}`);
          return three;
        },
      });
    const endpoints = scriptedPool(endpointOf('a'), endpointOf('b'), endpointOf('c', true));
    const peers = () => [peer('b'), peer('c')];
    const outcome = await changeMembership(
      { kind: 'promote', memberId: 'mc' },
      { ...deps, endpoints, peers },
    );
    expect(outcome).toMatchObject({ kind: 'done' });
    expect(promoted).toEqual(['mc at b']);
  });

  test('the leader itself is asked when a disk was last lost', async () => {
    const peerUrl = peerUrlOf('c');
    const ground = { kind: 'sameAddress', peerUrl } as const;
    const { deps } = cluster({ removalsLastHour: 1, removedBecause: ground });
    const asked: string[] = [];
    const endpointOf = (name: string) =>
      scriptedEndpoint(clientUrlOf(name), {
        status: async () => ({ ...status(name, { leaderId: 'mb' }), alarms: [] }),
        timeToLive: async () => asked.push(name),
      });
    const endpoints = scriptedPool(endpointOf('a'), endpointOf('b'));
    await changeMembership({ kind: 'remove', memberId: 'mc', ground }, { ...deps, endpoints });
    expect(asked).toEqual(['b']);
  });

  test('a list of another cluster confirms nothing', async () => {
    const { deps } = cluster({ lists: [three, { ...two, clusterId: 'c2' }] });
    expect(await changeMembership(removalOfGone, deps)).toMatchObject({
      kind: 'failed',
      fault: { code: 'wrong-cluster' },
    });
  });

  test('S12: the leader is queried about a member before its address is taken over', async () => {
    const { deps, asked } = cluster({ progress: raftSamples({ mc: 1_002 }).first });
    const own = { memberId: 'mc', peerUrl: peerUrlOf('c') };
    expect(await replaceMember(own, deps)).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S12' },
    });
    expect(asked).toEqual([]);
  });

  test('a replacement ends where the removal is refused', async () => {
    const { deps, asked } = cluster({ lists: [three] });
    const foreign = { memberId: 'mc', peerUrl: peerUrlOf('d') };
    expect(await replaceMember(foreign, deps)).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S12' },
    });
    expect(asked).toEqual([]);
  });
});

describe('the cap on removals (S14)', () => {
  test('the removal of a voter is written down for an hour, before it is made', async () => {
    const { deps, writes, asked } = cluster({ lists: [three] });
    await changeMembership(removalOfGone, deps);
    expect(asked).toEqual(['remove mc']);
    expect(writes).toContainEqual({
      kind: 'put',
      key: removalKey('mc'),
      value: JSON.stringify(removalOfGone.ground),
      leaseId: '8',
    });
    expect(writes.at(-1)).toEqual({ kind: 'delete', key: lockKey });
  });

  test.each<[string, MembershipChange, MemberList]>([
    ['a removal', removalOfGone, three],
    ['an addition', { kind: 'addLearner', peerUrl: peerUrlOf('c') }, two],
  ])(
    '%s does not count if etcd refused it, but does if the outcome is unknown',
    async (_, change, list) => {
      const revokedAfter = async (code: EtcdErrorCode) => {
        const fault = new EtcdError(code, 'etcdserver: no');
        const { deps, revoked } = cluster({ lists: [list], fault });
        expect(await changeMembership(change, deps)).toMatchObject({ kind: 'failed' });
        return revoked;
      };
      const [lock, count] = ['7', '8'];
      expect(await revokedAfter('unhealthy-cluster')).toEqual([count, lock]);
      expect(await revokedAfter('deadline')).toEqual([lock]);
    },
  );

  test('without the lock, a removal stops if another member has just left', async () => {
    const withoutB = { ...three, members: [member('a'), member('c')] };
    const { deps, asked } = cluster({ lists: [three, withoutB], isFull: true });
    const outcome = await changeMembership(removalOfGone, deps);
    expect([outcome, asked]).toMatchObject([{ fault: { code: 'lock-lost' } }, []]);
  });

  test('removals by others count to the cap', async () => {
    const { deps, asked } = cluster({ removalsLastHour: 3 });
    expect(await changeMembership(removalOfGone, deps)).toMatchObject({
      kind: 'refused',
      refusal: { rule: 'S14' },
    });
    expect(asked).toEqual([]);
  });
});
