import { describe, expect, test } from 'vitest';
import type { InspectedStep } from '../../../../machines/inspect-report.ts';
import { statePath } from '../../../../machines/state-path.ts';
import { member, peer, statuses } from '../../../support/builders.ts';
import { observed, prepared, probed } from '../../../support/chart-run.ts';
import { InspectedRun, needsOperatorRun, suspectingRun } from '../../../support/inspect-example.ts';

const sinceOf = (run: InspectedRun) =>
  Object.fromEntries(run.report().active.map(({ id, sinceMs }) => [id, sinceMs]));
const summarize = ({ event, times, from, to }: InspectedStep) =>
  `${event} ${times}${from === to ? '' : ' moved'}`;

describe('the report', () => {
  test('of a healthy node that suspects another member', () => {
    const report = suspectingRun().report();
    expect(report).toMatchObject({
      node: { name: 'a', pid: 4242 },
      chart: { name: 'node', definitionHash: expect.stringMatching(/^[0-9a-f]{64}$/) },
      atMs: 3_607_100,
      askedAt: '1970-01-01T01:00:07.100Z',
      path: 'restart-existing',
      decision: { kind: 'act', rule: 'S9', facts: { ownData: 'readable', memberId: 'ma' } },
      waitingFor: null,
      timers: [],
      leader: 'a',
      recording: { state: 'recording' },
    });
    expect(report.state).toMatchObject({ active: { running: { membership: 'suspecting' } } });
    expect(JSON.parse(JSON.stringify(report))).toEqual(report);
  });

  test('lists every active state and how long it has been active', () => {
    expect(sinceOf(suspectingRun())).toEqual({
      node: 3_607_100,
      'node.active': 3_606_980,
      'node.active.running': 3_606_980,
      backup: 3_606_980,
      certificates: 3_606_980,
      'control-store': 3_606_980,
      defrag: 3_606_980,
      'k8s-endpoints': 3_606_980,
      member: 3_606_980,
      membership: 3_606_980,
      'restore-requests': 3_606_980,
      'tls-migration': 3_606_980,
      'member.active': 3_606_980,
      'backup.active': 3_606_980,
      'rolling-restart': 3_606_980,
      'rolling-restart.active': 3_606_980,
      'rolling-restart.active.watching': 3_606_980,
      'certificates.active': 3_606_980,
      'certificates.active.watching': 3_606_980,
      'member.active.etcd': 3_606_980,
      'member.active.etcd.up': 3_606_900,
      'member.active.etcd.up.healthy': 3_606_000,
      'member.active.quorum': 3_606_980,
      'member.active.quorum.held': 3_606_000,
      'member.active.standing': 3_606_980,
      'member.active.standing.voting': 3_606_000,
      'membership.active': 3_606_980,
      'membership.active.suspecting': 4_000,
      'restore-requests.active': 3_606_980,
      'restore-requests.active.heeding': 3_606_980,
      'member.active.pulse': 3_606_980,
      'member.active.pulse.beating': 3_606_000,
      'backup.active.snapshots': 3_606_980,
      'backup.active.snapshots.idle': 3_606_980,
      'backup.active.restoreTests': 3_606_980,
      'backup.active.restoreTests.idle': 3_606_980,
      'defrag.active': 3_606_980,
      'defrag.active.enough': 3_606_980,
      'member.active.succession': 3_606_980,
      'member.active.succession.established': 3_606_000,
      'control-store.active': 3_606_980,
      'control-store.active.left': 3_606_980,
      'backup.active.aliveRecords': 3_606_980,
      'backup.active.aliveRecords.idle': 3_606_980,
      'backup.active.writer': 3_606_980,
      'backup.active.writer.inactive': 3_606_980,
      'backup.active.changeLog': 3_606_980,
      'backup.active.changeLog.idle': 3_606_980,
      'k8s-endpoints.active': 3_606_980,
      'k8s-endpoints.active.left': 3_606_980,
      'tls-migration.active': 3_606_980,
      'tls-migration.active.watching': 3_606_980,
    });
    const [root] = suspectingRun().report().active;
    expect(root?.description).toMatch(/^The supervisor/);
  });

  test('says what an operator must do', () => {
    expect(needsOperatorRun().report()).toMatchObject({
      decision: { kind: 'ask', rule: 'S8' },
      waitingFor: { rule: 'S8', command: expect.stringContaining('Put the data back') },
    });
  });

  test('names the state that each timer belongs to', () => {
    const run = new InspectedRun().done('prepare', prepared()).after(1_000);
    expect(run.report().timers).toEqual([
      {
        id: 'bootstrapTimeout',
        name: 'bootstrapTimeout',
        state: 'node.active.deciding.surveying',
        leftMs: 1_799_000,
      },
    ]);
  });

  test('lists the running actors and their reasons', () => {
    const run = new InspectedRun().after(50);
    expect(run.report().actors).toEqual([
      {
        id: 'prepare',
        src: 'prepare',
        kind: 'effect',
        chart: 'node',
        sinceMs: 50,
        reason: { rule: 'S18', sentence: expect.stringContaining('checks the actual state') },
      },
    ]);
    run.done('prepare', prepared());
    expect(run.report().actors).toEqual([
      {
        id: 'observePeers',
        src: 'observePeers',
        kind: 'observer',
        chart: 'node',
        sinceMs: 0,
        reason: null,
      },
      {
        id: 'observeLoop',
        src: 'observeLoop',
        kind: 'observer',
        chart: 'node',
        sinceMs: 0,
        reason: null,
      },
      {
        id: 'expireMovedAside',
        src: 'expireMovedAside',
        kind: 'effect',
        chart: 'node',
        sinceMs: 0,
        reason: { rule: 'S3', sentence: 'data that was moved aside must not fill up the disk' },
      },
      {
        id: 'surveyHost',
        src: 'surveyHost',
        kind: 'observer',
        chart: 'node',
        sinceMs: 0,
        reason: null,
      },
      {
        id: 'surveyCluster',
        src: 'surveyCluster',
        kind: 'observer',
        chart: 'node',
        sinceMs: 0,
        reason: null,
      },
      {
        id: 'observeStore',
        src: 'observeStore',
        kind: 'observer',
        chart: 'node',
        sinceMs: 0,
        reason: null,
      },
    ]);
  });

  test('lists no actors once the chart has stopped', () => {
    const run = new InspectedRun()
      .send({ type: 'operator.stop.requested' })
      .done('stopEtcd', null)
      .done('leaveGossip', null);
    expect(run.report()).toMatchObject({ state: 'stopped', actors: [] });
  });
});

describe('the recent steps', () => {
  test('show the transitions, the effects started and the decisions', () => {
    const { recent } = suspectingRun().report();
    expect(recent.map(summarize)).toEqual([
      'xstate.init 1',
      'xstate.done.actor.prepare 1 moved',
      'gossip.changed 1',
      'xstate.done.actor.launchEtcd 1 moved',
      'etcd.probed 1 moved',
      'members.observed 1',
      'timer.establishment 1 moved',
      'etcd.probed 1',
      'members.observed 1',
      'gossip.changed 1',
      'members.observed 1 moved',
    ]);
    expect(recent[1]).toMatchObject({
      from: 'preparing',
      decision: { kind: 'act', rule: 'S9' },
      summary: 'prepare finished',
    });
    expect(recent[1]?.effects).toContainEqual({
      id: 'launchEtcd',
      reason: { rule: 'S9', sentence: expect.any(String) },
    });
    expect(recent[10]?.summary).toBe('2 of 3 members respond (unreachable: c); a is the leader');
    expect(recent[9]?.summary).toBe('gossip shows b running, c failed');
  });

  const members = [member('a'), member('b'), member('c')];
  const membersObserved = observed(0, { members, statuses: statuses('a', 'b', 'c') });

  test('of an idle node stay few, however long it runs', () => {
    const run = suspectingRun();
    const before = run.report().recent.length;
    run.send(membersObserved);
    for (let index = 0; index < 1_000; index += 1)
      run.after(500).send(probed()).send(membersObserved);
    const { recent } = run.report();
    expect(recent.slice(before).map(summarize)).toEqual([
      'members.observed 1 moved',
      'etcd.probed 1000',
      'members.observed 1000',
    ]);
    expect(recent.at(-1)).toMatchObject({ seq: 14, lastSeq: 2_012 });
    expect(recent.at(-2)?.lastAtMs).toBe((recent.at(-2)?.atMs ?? 0) + 999 * 500);
  });

  test('after a sequence number are those that ended later, including merged ones', () => {
    const run = suspectingRun().send(membersObserved).send(probed()).send(membersObserved);
    const last = run.report().recent.at(-1)?.lastSeq ?? 0;
    expect(run.report(last).recent).toEqual([]);
    run.send(probed());
    expect(run.report(last).recent.map(summarize)).toEqual(['etcd.probed 2']);
  });

  test('are bounded, and steps that changed nothing are dropped first', () => {
    const run = new InspectedRun({ steps: 12, quiet: 3 });
    run.done('prepare', prepared());
    const gossip = (name: string) => run.send({ type: 'gossip.changed', peers: [peer(name)] });
    for (const name of ['b', 'c', 'd', 'e', 'f', 'g']) gossip(name).send({ type: 'loop.delayed' });
    const { recent } = run.report();
    expect(recent.filter(({ event }) => event === 'loop.delayed').length).toBeLessThanOrEqual(3);
    expect(recent[0]?.event).toBe('xstate.init');
    for (let index = 0; index < 40; index += 1) {
      run.send({ type: 'cluster.surveyed', answer: { kind: 'silent' } });
      gossip(`n${index}`);
    }
    expect(run.report().recent.length).toBeLessThanOrEqual(12);
  });

  test('record the state that they led to', () => {
    const report = suspectingRun().report();
    expect(report.recent.at(-1)?.to).toBe(statePath(report.state));
  });
});

test('a step has the error of a failed effect as its cause, with the offered restore points', () => {
  const cause = { code: 'E2D_CHAIN_BROKEN', message: 'A gap.', restorePoints: ['s1@7'] };
  const steps = suspectingRun().fails('chooseSnapshot', cause).report().recent;
  expect(steps.at(-1)?.cause).toEqual(cause);
  expect(steps.slice(0, -1).filter((step) => 'cause' in step)).toEqual([]);
});
