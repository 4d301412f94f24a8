import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { NodeEffects } from '../../../../machines/effects.ts';
import type { OperatorRestoreRequest, Peer } from '../../../../machines/facts.ts';
import type { InspectReport } from '../../../../machines/inspect-report.ts';
import { publicNameOf } from '../../../../machines/state-names.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { followRestore } from '../../../../src/cli/restore/follow.ts';
import { RestoreWatch } from '../../../../src/cli/restore/watch.ts';
import { restoreStepDescriptions } from '../../../../src/cluster/backup/reports/restore-steps.ts';
import { stateNames } from '../../../../src/tools/simulation/coverage.ts';
import { hostCheck, identity, peer, settings, status } from '../../../support/builders.ts';
import { healthyProbe, prepared, probed } from '../../../support/chart-run.ts';
import { InspectedRun } from '../../../support/inspect-example.ts';

const own = settings('a', {
  requiredSize: 1,
  snapshots: { intervalMs: 60_000, verifyIntervalMs: null, presumeLostAfterMs: null },
});
const member = { memberId: 'ma', clusterId: 'c1', lineage: 'l1', requiredSize: 1 };
const choice = { id: 's-1', sha256: 'ff', revision: 800, replaces: 'l1' };
const secured = { kind: 'taken', id: 's-9', revision: 900, storedBytes: 1, atMs: 0 };
const timeout = { code: 'deadline', message: 'no answer' };

/** A running single-member cluster. */
const running = () =>
  new InspectedRun(undefined, own)
    .done(
      'prepare',
      prepared({
        identity: identity('a', member),
        data: { kind: 'readable', member: null },
        store: 'snapshot',
      }),
    )
    .done('launchEtcd', { pid: 7 })
    .send(probed());

function watchOf(run: InspectedRun, kind: OperatorRestoreRequest['kind'] = 'goBack'): RestoreWatch {
  const { recent, node, cluster } = run.report();
  const afterSeq = recent.at(-1)?.lastSeq ?? 0;
  return new RestoreWatch({ kind, lineage: cluster.lineage, afterSeq, pid: node.pid });
}

function requestRestore(
  run: InspectedRun,
  kind: OperatorRestoreRequest['kind'] = 'goBack',
): InspectedRun {
  const snapshotId = kind === 'rebuild' ? null : 's-1';
  return run.send({
    type: 'operator.restore.requested',
    order: { kind, snapshotId, lineage: 'l1' },
  });
}

const peerReport: InspectReport['peers'][number] = {
  name: 'b',
  nodeId: 'id-b',
  liveness: 'alive',
  status: 'running',
  data: 'readable',
  peerUrl: 'http://b:2380',
  clientUrl: 'http://b:2379',
  clusterId: null,
  log: null,
};

/** Completes every pending write of the identity file. */
function pinAll(run: InspectedRun, id = 'pinRestore'): void {
  for (let times = 0; times < 9; times += 1) {
    if (!run.report().actors.some((actor) => actor.id === id)) return;
    run.done(id, (run.input(id) as NodeEffects['writeIdentity']['input']).identity);
  }
}

const poll = (run: InspectedRun, watch: RestoreWatch) => watch.note(run.report(watch.seq));

describe('a rollback', () => {
  /** Runs a rollback until the new cluster has a leader. */
  function restored() {
    const run = running();
    const watch = watchOf(run);
    const lines: string[] = [];
    const note = () => {
      const { lines: more, verdict } = poll(run, watch);
      lines.push(...more);
      return verdict.kind;
    };
    requestRestore(run);
    const verdicts = [note()];
    run.done('secureBeforeRestore', secured);
    verdicts.push(note());
    run.done('chooseSnapshot', { choice, passedOver: [] });
    pinAll(run);
    run.done('stageSnapshot', {
      planId: (run.input('stageSnapshot') as NodeEffects['stageSnapshot']['input']).plan.id,
    });
    run.done('secureBeforeRestore', { ...secured, id: 'once more' });
    pinAll(run);
    verdicts.push(note());
    run
      .done('stopReplacedEtcd', null)
      .done('finishBackup', null)
      .done('installSnapshot', { movedTo: '/data/member.x' });
    run.done('launchEtcd', { pid: 8 }).send(
      probed({
        ...healthyProbe,
        status: status('a', { memberId: 'mb', clusterId: 'c2', leaderId: 'mb' }),
      }),
    );
    verdicts.push(note());
    const plan = (run.input('installSnapshot') as NodeEffects['installSnapshot']['input']).plan;
    run.done('recordCluster', { lineage: plan.id, requiredSize: 1 });
    pinAll(run, 'rememberIdentity');
    return { run, watch, lines, verdicts, plan };
  }

  test('is reported step by step until the new lineage runs', () => {
    const { run, watch, lines, verdicts, plan } = restored();
    expect(verdicts).toEqual(['inProgress', 'inProgress', 'inProgress', 'inProgress']);
    expect(poll(run, watch).verdict).toEqual({ kind: 'done', lineage: plan.id });
    expect(lines).toEqual([
      'Taking a snapshot of the current data.',
      'Downloading and verifying the backup.',
      'Restoring into a staging directory.',
      'Taking another snapshot, to save the latest writes.',
      'Stopping etcd.',
      'Moving the current data aside and installing the restored data.',
      'Starting etcd.',
      'etcd is serving.',
    ]);
  });

  test("does not mention a backup if the source is this node's data", () => {
    const run = running();
    const { recent, node } = run.report();
    const afterSeq = recent.at(-1)?.lastSeq ?? 0;
    const watched = { kind: 'rebuild', lineage: 'l1', afterSeq, pid: node.pid } as const;
    const watch = new RestoreWatch({ ...watched, isFromOwnData: true });
    requestRestore(run).done('secureBeforeRestore', secured);
    expect(poll(run, watch).lines.at(-1)).toBe("Copying and verifying this node's data.");
  });

  test('has failed when the node runs as before, and reports the cause', () => {
    const run = running();
    const watch = watchOf(run);
    requestRestore(run).fails('secureBeforeRestore', {
      code: 'store',
      message: 'the store is full.',
    });
    const first = poll(run, watch);
    expect(first.lines).toContain('A step failed: the store is full.');
    expect(first.verdict).toEqual({ kind: 'inProgress' });
    run.elapse('restoreRetry').send(probed());
    expect(poll(run, watch).verdict).toEqual({
      kind: 'failed',
      message: 'the store is full',
    });
  });

  const three = { ...settings('a', { snapshots: own.snapshots }) };
  const peersChanged = (b: Partial<Peer> = {}) => {
    const running = {
      status: 'running',
      data: 'readable',
      lineage: 'l1',
      clusterId: 'c1',
    } as const;
    const peers = [peer('b', { ...running, ...b }), peer('c', running)];
    return { type: 'gossip.changed', atMs: 0, peers } as const;
  };
  /** One of three nodes has proposed its rollback plan to the others. */
  function proposing() {
    const known = identity('a', { ...member, requiredSize: 3 });
    const run = new InspectedRun(undefined, three)
      .done('prepare', prepared({ identity: known, data: { kind: 'readable', member: null } }))
      .done('launchEtcd', { pid: 7 })
      .send(probed())
      .send(peersChanged());
    const watch = watchOf(run);
    requestRestore(run).done('secureBeforeRestore', secured).done('chooseSnapshot', { choice });
    run.done('vouchForOrder', {
      planId: (run.input('vouchForOrder') as NodeEffects['vouchForOrder']['input']).plan.id,
    });
    pinAll(run);
    run.done('stageSnapshot', {
      planId: (run.input('stageSnapshot') as NodeEffects['stageSnapshot']['input']).plan.id,
    });
    expect(poll(run, watch).verdict).toEqual({ kind: 'inProgress' });
    return { run, watch };
  }

  test('has failed when another node cannot follow, and names that node', () => {
    const { run, watch } = proposing();
    run.send(peersChanged({ cannotGoBack: true }));
    pinAll(run, 'withdrawProposal');
    run.elapse('restoreRetry').send(probed());
    expect(poll(run, watch).verdict).toEqual({
      kind: 'failed',
      message: 'b cannot prepare the snapshot. Run `e2d status` there for the cause',
    });
  });

  test('has failed when it is cancelled', () => {
    const { run, watch } = proposing();
    const callOff = { kind: 'callOff', snapshotId: null, lineage: 'l1' } as const;
    run.send({ type: 'operator.restore.requested', order: callOff });
    pinAll(run);
    run.send(probed());
    const message = 'the request was cancelled';
    expect(poll(run, watch).verdict).toEqual({ kind: 'failed', message });
  });

  test('has an unknown outcome after the coordinator restarts, until all peers run as before', () => {
    const run = running();
    const watch = watchOf(run);
    requestRestore(run).fails('secureBeforeRestore', timeout);
    run.elapse('restoreRetry').send(probed());
    const report = run.report();
    const { cluster } = report;
    const restarted = { ...report, node: { ...report.node, pid: 1 } };
    const otherNode = { ...peerReport, clusterId: cluster.id };
    const verdictWith = (...peers: InspectReport['peers']) =>
      watch.note({ ...restarted, peers, cluster: { ...cluster, requiredSize: 3 } }).verdict.kind;
    expect(verdictWith(otherNode)).toBe('outcomeUnknown');
    expect(verdictWith(otherNode, { ...otherNode, status: 'restoring' })).toBe('outcomeUnknown');
    expect(verdictWith(otherNode, { ...otherNode, clusterId: 'c2' })).toBe('outcomeUnknown');
    expect(verdictWith(otherNode, otherNode)).toBe('failed');
  });

  test('has an unknown outcome if the e2d that accepted the request has stopped', () => {
    const run = running();
    const watch = watchOf(run);
    const report = requestRestore(run).report();
    const ended = { ...report, node: { ...report.node, state: 'stopped' } };
    expect(watch.note(ended).verdict.kind).toBe('outcomeUnknown');
  });

  test('has failed when the node ignored the request', () => {
    const run = new InspectedRun(undefined, own);
    const watch = watchOf(run);
    expect(poll(requestRestore(run), watch).verdict).toMatchObject({
      kind: 'failed',
      message: expect.stringContaining(
        'could not accept the request in its current state (preparing)',
      ),
    });
  });

  test('reports each step once, also after e2d restarts', () => {
    const run = running();
    const watch = watchOf(run);
    requestRestore(run);
    expect(poll(run, watch).lines).toHaveLength(1);
    expect(watch.note(run.report()).lines).toEqual([]);
    const report = run.report();
    const restarted = { ...report, node: { ...report.node, pid: 1 } };
    expect(watch.note(restarted).lines.length).toBeGreaterThan(1);
    expect(watch.note(restarted).lines).toEqual([]);
  });
});

test('every state that is reported as a step exists in the chart', () => {
  const paths = stateNames().flatMap((id) => publicNameOf(id) ?? []);
  const named = (state: string) => paths.some((path) => `.${path}`.endsWith(`.${state}`));
  expect(Object.keys(restoreStepDescriptions).filter((state) => !named(state))).toEqual([]);
});

describe('other restore requests', () => {
  test('a rebuild has failed when the node is without quorum again', () => {
    const run = running().send(probed({ linearizable: timeout }));
    const watch = watchOf(run, 'rebuild');
    requestRestore(run, 'rebuild').fails('chooseSnapshot', {
      code: 'x',
      message: 'the disk is full',
    });
    expect(poll(run, watch).verdict).toEqual({ kind: 'inProgress' });
    run.elapse('restoreRetry').send(probed({ linearizable: timeout }));
    expect(poll(run, watch).verdict).toMatchObject({ kind: 'failed' });
  });

  test('a rebuild has failed when a node with damaged data waits again', () => {
    const data = { kind: 'unreadable', problem: 'torn' } as const;
    const run = new InspectedRun(undefined, own).done(
      'prepare',
      prepared({ identity: identity('a', member), data, store: 'snapshot' }),
    );
    const watch = watchOf(run, 'rebuild');
    requestRestore(run, 'rebuild').fails('chooseSnapshot', { code: 'x', message: 'no answer' });
    run.elapse('restoreRetry');
    run.send({ type: 'host.surveyed', atMs: 1, survey: hostCheck({ data }) });
    expect(poll(run, watch).verdict).toEqual({ kind: 'failed', message: 'no answer' });
  });

  test('an approved restore that lacks disk space needs an operator at once', () => {
    const singleNode = settings('a', { ...own, restorePolicy: 'manual' });
    const run = new InspectedRun(undefined, singleNode).done(
      'prepare',
      prepared({ identity: identity('a', { requiredSize: 1 }), store: 'snapshot' }),
    );
    const watch = watchOf(run, 'approve');
    requestRestore(run, 'approve').fails('chooseSnapshot', {
      code: 'E2D_DISK_FULL',
      message: 'no space',
    });
    expect(poll(run, watch).verdict).toMatchObject({
      kind: 'blocked',
      message: expect.stringContaining('no space'),
      command: expect.stringContaining('Free disk space'),
    });
  });

  test('a rebuild is still in progress while its etcd starts', () => {
    const run = running().send(probed({ linearizable: timeout }));
    const watch = watchOf(run, 'rebuild');
    requestRestore(run, 'rebuild');
    const report = run.report();
    const state = 'active.running.(etcd.launching quorum.unknown standing.unknown)';
    const launching = { ...report, node: { ...report.node, state }, path: report.path };
    expect(watch.note(launching).verdict).toEqual({ kind: 'inProgress' });
  });

  test('a rebuild that ended because the others are back has failed, and was not superseded', () => {
    const run = running().send(probed({ linearizable: timeout }));
    const watch = watchOf(run, 'rebuild');
    watch.note(run.report());
    requestRestore(run, 'rebuild');
    const otherNode = { ...peerReport, clusterId: 'c1' };
    const report = run.report();
    watch.note({ ...report, cluster: { ...report.cluster, id: null }, peers: [otherNode] });
    const back = {
      ...report,
      node: {
        ...report.node,
        path: 'restart-existing',
        state: 'active.running.(quorum.held standing.voting)',
      },
    };
    expect(watch.note(back).verdict.kind).toBe('failed');
  });

  test.each([
    ['has joined', 'join', 'l2', 'c2'],
    ['is about to join', 'restart-existing', 'l1', 'c1'],
  ])(
    'a rebuild is superseded on a node that %s the cluster that another node rebuilt',
    (_, path, lineage, id) => {
      const run = running().send(probed({ linearizable: timeout }));
      const watch = watchOf(run, 'rebuild');
      requestRestore(run, 'rebuild');
      const otherNode = { ...peerReport, clusterId: 'c2' };
      watch.note({ ...run.report(), peers: [otherNode] });
      const report = run.send(probed()).report();
      const joined = {
        ...report,
        node: { ...report.node, path, state: 'active.running.(quorum.held standing.voting)' },
        cluster: { ...report.cluster, lineage, id },
        quorum: { ...report.quorum, state: 'held' as const },
        peers: [{ ...otherNode, name: 'c' }, otherNode],
      };
      expect(watch.note(joined).verdict).toEqual({ kind: 'superseded', by: ['b'] });
    },
  );

  test('the watch of a lost cluster keeps waiting, and shows the reason', () => {
    const singleNode = settings('a', { ...own, restorePolicy: 'manual' });
    const run = new InspectedRun(undefined, singleNode).done(
      'prepare',
      prepared({ identity: identity('a', { requiredSize: 1 }), store: 'unread' }),
    );
    run.send({ type: 'cluster.surveyed', atMs: 1, answer: { kind: 'silent' } });
    run.send({ type: 'store.read', atMs: 2, reading: { fact: 'snapshot', sentence: 'one' } });
    const watch = watchOf(run, 'approve');
    expect(poll(run, watch).lines[0]).toMatch(/^Waiting: .* the restore policy is manual\.$/);
    const wait = run.report().waitingFor?.sentence ?? null;
    const informedWatch = new RestoreWatch({
      kind: 'approve',
      lineage: null,
      afterSeq: 0,
      pid: 1,
      wait,
    });
    expect(poll(run, informedWatch).lines.join()).not.toContain('Waiting:');
    requestRestore(run, 'approve').fails('chooseSnapshot', { code: 'x', message: 'no answer' });
    expect(poll(run, watch)).toMatchObject({
      lines: expect.arrayContaining(['A step failed: no answer.']),
      verdict: { kind: 'inProgress' },
    });
  });

  test('the first requester is notified when a second request replaces theirs', () => {
    const singleNode = settings('a', { ...own, restorePolicy: 'manual' });
    const prepare = prepared({
      identity: identity('a', { requiredSize: 1 }),
      store: 'snapshot',
    });
    const run = new InspectedRun(undefined, singleNode).done('prepare', prepare);
    const watch = watchOf(run, 'approve');
    const notice = expect.stringContaining(
      'another restore or recovery request, which replaces this one',
    );
    expect(poll(requestRestore(run, 'approve'), watch).lines).not.toContainEqual(notice);
    expect(poll(requestRestore(run, 'approve'), watch).lines).toContainEqual(notice);
  });

  test('a restore has failed when the node stops', () => {
    const run = running();
    const watch = watchOf(run);
    const report = run.report();
    const ended = { ...report, node: { ...report.node, state: 'stopped' } };
    expect(watch.note(ended).verdict).toMatchObject({ kind: 'failed' });
  });
});

describe('following a restore', () => {
  const options = (run: InspectedRun) => ({
    watch: watchOf(run),
    ask: async (since: number) => run.report(since),
    print: () => undefined,
    signal: new AbortController().signal,
    waitMs: 1_000,
    pause: () => nextTurn(),
  });

  test('tolerates an e2d that is briefly unreachable', async () => {
    const run = running();
    const following = options(run);
    let requests = 0;
    const report = await followRestore({
      ...following,
      ask: async (since) => {
        requests += 1;
        if (requests === 1) throw new E2dError('gone', { code: 'E2D_NOT_RUNNING' });
        const found = run.report(since);
        return requests < 3 ? found : { ...found, cluster: { ...found.cluster, lineage: 'l2' } };
      },
    });
    expect(report.cluster.lineage).toBe('l2');
    expect(requests).toBe(3);
  });

  test('reports that the e2d with the request is unreachable, and stops waiting', async () => {
    const printed: string[] = [];
    let nowMs = 0;
    const ask = () => {
      nowMs += 6_000;
      return Promise.reject(new E2dError('gone', { code: 'E2D_NOT_RUNNING' }));
    };
    const print = (line: string) => void printed.push(line);
    const following = { ...options(running()), ask, print, waitMs: 3_600_000 };
    await expect(followRestore({ ...following, nowMs: () => nowMs })).rejects.toMatchObject({
      code: 'E2D_RESTORE_UNFINISHED',
      message: expect.stringContaining('is not responding'),
    });
    expect(printed).toHaveLength(1);
    expect(nowMs).toBeLessThan(120_000);
  });

  test('stops on any other error', async () => {
    const ask = () => Promise.reject(new E2dError('no', { code: 'E2D_CONTROL_DENIED' }));
    await expect(followRestore({ ...options(running()), ask })).rejects.toThrow('no');
  });

  test('stops at the timeout without cancelling the restore', async () => {
    await expect(followRestore({ ...options(running()), waitMs: 0 })).rejects.toMatchObject({
      code: 'E2D_RESTORE_UNFINISHED',
      message: expect.stringContaining('has not finished yet. Next: '),
    });
  });

  test('stops on its signal while the restore continues', async () => {
    const ended = new AbortController();
    const following = followRestore({
      ...options(running()),
      signal: ended.signal,
      pause: () => pause(60_000, undefined, { signal: ended.signal }),
    });
    ended.abort(new Error('enough'));
    await expect(following).rejects.toMatchObject({
      code: 'E2D_RESTORE_UNFINISHED',
      message: 'This command was interrupted, but the restore continues in the cluster.',
      remedy: expect.stringMatching(
        /^Do not repeat the request\. .* To cancel it, run "e2d restore --call-off" .*\.$/,
      ),
    });
  });

  test('reports an unknown outcome after the peers have had time to respond', async () => {
    const verdict = { kind: 'outcomeUnknown', message: 'a runs as before' } as const;
    const watch = {
      noun: 'restore',
      note: () => ({ lines: [], verdict }),
    } as unknown as RestoreWatch;
    let nowMs = 0;
    const following = { ...options(running()), watch, waitMs: 3_600_000 };
    const tick = () => {
      nowMs += 5_000;
      return nowMs;
    };
    await expect(followRestore({ ...following, nowMs: tick })).rejects.toMatchObject({
      code: 'E2D_RESTORE_UNFINISHED',
      message: 'The outcome of the restore is unknown: a runs as before.',
    });
    expect(nowMs).toBeGreaterThan(30_000);
  });

  test('reports an unknown outcome when e2d failed during the restore and exited', async () => {
    const verdict = {
      kind: 'outcomeUnknown',
      message: 'e2d has exited (the disk is full)',
    } as const;
    const watch = {
      noun: 'restore',
      note: () => ({ lines: [], verdict }),
    } as unknown as RestoreWatch;
    const run = running();
    let nowMs = 0;
    const ask = async () => {
      nowMs += 6_000;
      if (nowMs > 6_000) throw new E2dError('gone', { code: 'E2D_NOT_RUNNING' });
      return run.report();
    };
    const following = { ...options(run), watch, ask, waitMs: 3_600_000 };
    await expect(followRestore({ ...following, nowMs: () => nowMs })).rejects.toMatchObject({
      code: 'E2D_RESTORE_UNFINISHED',
      message: expect.stringContaining('is unknown: e2d has exited (the disk is full).'),
    });
  });

  test('names the node whose rebuild request ran instead of this one', async () => {
    const run = running();
    const verdict = { kind: 'superseded', by: ['b'] } as const;
    const watch = {
      noun: 'restore',
      note: () => ({ lines: [], verdict }),
    } as unknown as RestoreWatch;
    await expect(followRestore({ ...options(run), watch })).rejects.toMatchObject({
      code: 'E2D_RESTORE_FAILED',
      message: expect.stringContaining('a request to b rebuilt the cluster first'),
    });
  });

  test('calls a rebuild a recovery in its errors', async () => {
    const run = running();
    const following = { ...options(run), watch: watchOf(run, 'rebuild'), waitMs: 0 };
    await expect(followRestore(following)).rejects.toThrow('The recovery has not finished yet.');
  });

  test('fails when the restore fails', async () => {
    const run = running();
    const following = options(run);
    requestRestore(run).fails('secureBeforeRestore', { code: 'x', message: 'the store is full' });
    run.elapse('restoreRetry').send(probed());
    await expect(followRestore(following)).rejects.toMatchObject({
      code: 'E2D_RESTORE_FAILED',
      message: 'The restore failed: the store is full.',
    });
  });
});
