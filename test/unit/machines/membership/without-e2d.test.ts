import { describe, expect, test } from 'vitest';
import type { ClusterEvidence } from '../../../../machines/membership/evidence.ts';
import { isManagingNode } from '../../../../machines/membership/managing-node.ts';
import { refuseChange } from '../../../../machines/membership/refuse-change.ts';
import { refuseRestart } from '../../../../machines/membership/refuse-restart.ts';
import { updateSuspicions } from '../../../../machines/membership/suspicions.ts';
import { nextSettings } from '../../../../machines/rolling-restart/next-settings.ts';
import {
  evidence,
  removalOfGone as gone,
  member,
  peer,
  policy,
  raftSamples,
  settings,
  statuses,
} from '../../../support/builders.ts';
import { observed, probed, settledVoter } from '../../../support/chart-run.ts';

const managedPeer = (name: string) => peer(name, { status: 'running', data: 'readable' });
const witness = peer('b', { status: 'running', data: 'readable', unreachable: ['mc'] });

/** During a migration to e2d, `c` has no e2d yet and has never appeared in gossip. */
const mixed: Partial<ClusterEvidence> = {
  peers: [managedPeer('b')],
  statuses: statuses('a', 'b', 'c'),
};

describe('S11: a member that has no e2d yet', () => {
  const suspicionsIn = (changes: Partial<ClusterEvidence>) =>
    updateSuspicions([], { ...evidence(changes), atMs: 0, ownMemberId: 'ma', maxGapMs: 1 });

  test('is not suspected while its etcd answers', () => {
    expect(suspicionsIn(mixed)).toEqual([]);
    expect(refuseChange(gone, evidence({ ...mixed, peers: [witness, peer('d')] }), policy)).toEqual(
      expect.objectContaining({ rule: 'S11' }),
    );
  });

  test.each<[string, Partial<ClusterEvidence>]>([
    ['it follows the leader', { raft: raftSamples({ ma: 1_002, mb: 1_002, mc: 1_002 }) }],
    ['its log grows', { raft: raftSamples({ ma: 1_002, mb: 1_002, mc: 1 }, { mc: 2 }) }],
    ['the leader cannot be asked', { raft: null }],
  ])('is kept if its client port is unreachable from here but %s', (_, changes) => {
    const unreachable = { statuses: statuses('a', 'b'), peers: [witness, peer('d')], ...changes };
    expect(refuseChange(gone, evidence(unreachable), policy)).toMatchObject({ rule: 'S11' });
  });

  test('is removed on evidence from its ports and the leader, once a spare is waiting', () => {
    const unreachable = { statuses: statuses('a', 'b'), peers: [witness, peer('d')] };
    expect(refuseChange(gone, evidence(unreachable), policy)).toBeNull();
    expect(refuseChange(gone, evidence({ ...unreachable, peers: [witness] }), policy)?.rule).toBe(
      'S11',
    );
  });
});

describe('while most members have no e2d', () => {
  const alone = { ...mixed, peers: [] };

  test('S10: no member is changed and no etcd is restarted', () => {
    expect(refuseChange(gone, evidence(alone), policy)?.rule).toBe('S10');
    expect(refuseRestart(evidence(alone))?.rule).toBe('S10');
  });

  test('the only e2d is the managing node, whichever member is the leader', () => {
    const members = ['a', 'b', 'c'].map((name) => member(name));
    const own = { name: 'a', memberId: 'ma' };
    expect(isManagingNode({ own, leaderId: 'mc', members, peers: [] })).toBe(true);
  });
});

describe('S14: the restart lock', () => {
  test('is granted while a member without e2d is healthy, but not while it is down', () => {
    expect(refuseRestart(evidence(mixed))).toBeNull();
    const memberDown = { ...mixed, statuses: statuses('a', 'b') };
    expect(refuseRestart(evidence(memberDown))?.sentence).toContain('member c is unhealthy');
  });
});

describe('S25: cluster-wide etcd settings', () => {
  const wantedSettings = { flags: { 'max-txn-ops': '9' } };

  test('are applied to members with e2d, and stay pending until every member has them', () => {
    const size = { lineage: 'l1', requiredSize: 3, wantedSettings };
    const run = settledVoter(settings('a'))
      .send(observed(0, { members: evidence().members, statuses: statuses('a', 'b', 'c') }))
      .send({ type: 'gossip.changed', atMs: 0, peers: [{ ...managedPeer('b'), clusterId: 'c1' }] })
      .send(probed({ size }))
      .done('recordCluster', size)
      .writes('rememberIdentity');
    // b restarts first because a is the leader. No node waits for c.
    expect(run.running).not.toContain('takeTurn');
    expect(nextSettings(run.context.identity)).toEqual(wantedSettings);
    expect(run.context.identity.wantedSettings).toEqual(wantedSettings);
  });
});
