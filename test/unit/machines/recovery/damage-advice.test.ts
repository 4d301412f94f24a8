import { describe, expect, test } from 'vitest';
import type { DataCheck, OwnData } from '../../../../machines/disk-facts.ts';
import type { Peer } from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import type { LifecycleFacts } from '../../../../machines/lifecycle/lifecycle-facts.ts';
import { adviseOnDamage } from '../../../../machines/recovery/damage-advice.ts';
import { identity, lifecycleFacts, peer } from '../../../support/builders.ts';

const ofCluster = { clusterId: 'c1', lineage: 'l1' };
const logEndAt = (revision: number) => ({ term: 2, index: revision + 10, revision });
const damagedData = (check: DataCheck | 'pending'): OwnData => ({
  kind: 'unreadable',
  problem: 'x',
  check,
});
const database = damagedData({ damaged: 'database', problem: 'page 7 is invalid' });
const wal = (revision: number) =>
  damagedData({ damaged: 'wal', problem: 'x', end: logEndAt(revision) });

const failed: OwnData = { kind: 'unreadable', problem: 'x', check: 'failed', checkError: 'EIO' };

const unchecked = (name: string) => peer(name, { ...ofCluster, data: 'unreadable' });
const broken = (name: string): Peer => ({ ...unchecked(name), hasNothingReadable: true });
const salvageable = (name: string, revision: number, isSuspect = false): Peer => ({
  ...unchecked(name),
  salvage: { ...logEndAt(revision), isSuspect },
});
const intact = (name: string, revision = 50) =>
  peer(name, { ...ofCluster, data: 'readable', log: { ...logEndAt(revision), isOlder: false } });

const factsOf = (changes: Partial<LifecycleFacts>) =>
  lifecycleFacts({
    identity: identity('a', { ...ofCluster, memberId: 'ma' }),
    data: database,
    store: 'snapshot',
    ...changes,
  });

/** The decision's kind, followed by each remedy and the nodes that it is for. */
function adviceFor(changes: Partial<LifecycleFacts>): string {
  const decision = decide(factsOf(changes));
  const remedies = ('remedies' in decision && decision.remedies) || [];
  const texts = remedies.map((remedy) => {
    const what = remedy.kind === 'command' ? remedy.args.join(' ') : remedy.action;
    return remedy.on === undefined ? what : `${what} on ${remedy.on.join(' ')}`;
  });
  return [decision.kind, ...texts].join(', ');
}

describe('S28: advice on damaged data', () => {
  const all = [broken('b'), broken('c')];
  const alone = identity('a', { ...ofCluster, memberId: 'ma', requiredSize: 1 });

  test.each<[string, Partial<LifecycleFacts>, string]>([
    ['the others can form a quorum', { peers: [intact('b'), intact('c')] }, 'wait'],
    ['the third may return', { peers: [intact('b')] }, 'wait, start-members, recover on b'],
    ['one member is intact', { peers: [broken('b'), intact('c')] }, 'ask, recover on c'],
    ['the intact one is down', { peers: [broken('b')] }, 'ask, start-members, recover'],
    ['all are damaged', { peers: all }, 'ask, recover'],
    [
      'the change log has a gap',
      { peers: all, storePoint: { name: 's1@105', peerUrls: [] } },
      'ask, recover --source s1@105',
    ],
    ['a single-member cluster', { identity: alone }, 'ask, recover'],
    [
      'only the newest member of a growing cluster is intact',
      { identity: { ...alone, wantedSize: 3 }, peers: [broken('b'), intact('c')] },
      'ask, recover on c',
    ],
    [
      'a member of a growing cluster may be down',
      { identity: { ...alone, wantedSize: 3 }, peers: [broken('b')] },
      'wait, start-members, recover',
    ],
    [
      'a damaged member of a growing cluster may be a learner',
      {
        identity: { ...alone, wantedSize: 3 },
        peers: [intact('b'), peer('c', { data: 'none' })],
      },
      'wait, start-members, recover on b',
    ],
    [
      'the other members of a growing cluster can form a quorum',
      { identity: { ...alone, wantedSize: 3 }, peers: [intact('b'), intact('c')] },
      'wait',
    ],
    ['the backup store has not been read yet', { peers: all, store: 'unread' }, 'wait'],
    ['there is no backup', { peers: all, store: 'none' }, 'ask, repair-disk, reset on a b c'],
    [
      'the backup store is unreadable',
      { peers: all, store: 'unreadable' },
      'ask, repair-backup-store, repair-disk, reset on a b c',
    ],
    ['only the WAL is damaged', { data: wal(50), peers: all, store: 'none' }, 'ask, recover'],
    [
      'a database with a damaged WAL has the most writes',
      { data: wal(40), peers: [salvageable('b', 60), intact('c', 50)] },
      'ask, recover on b',
    ],
    [
      'an intact member has as many writes',
      {
        data: damagedData({ damaged: 'wal', problem: 'x', end: { ...logEndAt(50), index: 99 } }),
        peers: [broken('b'), intact('c', 50)],
      },
      'ask, recover on c',
    ],
    [
      'etcd rejects readable files, and there is a backup',
      { peers: [salvageable('b', 60, true), broken('c')] },
      'ask, recover',
    ],
    [
      'etcd rejects readable files, and there is no backup',
      { peers: [salvageable('b', 60, true), broken('c')], store: 'empty' },
      'ask, recover --source this-node on b',
    ],
    ['its own check fails', { data: failed, peers: all }, 'ask, fix-cause, recover, choose-backup'],
    [
      'its own check fails, and there is no backup',
      { data: failed, peers: all, store: 'none' },
      'ask, fix-cause, recover, repair-disk, reset on a b c',
    ],
    ['a peer reports no check', { peers: [unchecked('b'), broken('c')] }, 'ask, recover on b'],
    [
      'a peer reports no check, and there is no backup',
      { peers: [unchecked('b'), broken('c')], store: 'none' },
      'ask, recover on b',
    ],
    [
      'a peer reports no check, and another is intact',
      { peers: [unchecked('b'), intact('c')] },
      'ask, recover on b, recover --source this-node on c',
    ],
    ['its own check is running', { data: damagedData('pending'), peers: all }, 'wait'],
    ['a peer’s data is unknown', { peers: [broken('b'), peer('c', { data: 'unknown' })] }, 'wait'],
    [
      'a new machine is on standby',
      { data: { kind: 'none' }, identity: identity('a'), peers: all },
      'wait, start-members, recover on b',
    ],
    [
      'the identity is lost too',
      { identity: identity('a', { requiredSize: 1 }) },
      'ask, reset on a',
    ],
  ])('%s', (_, changes, expected) => {
    expect(adviceFor(changes)).toBe(expected);
  });

  test('a failed check is reported with its error', () => {
    expect(adviseOnDamage(factsOf({ data: failed, peers: all }))?.reason).toContain(
      'The database on a may still be readable. The check on this node failed (EIO)',
    );
  });

  test.each([
    ['damaged', 'found a defect', salvageable('c', 40)],
    ['unusable', 'found no defect', salvageable('c', 40, true)],
    ['unusable', 'has no result', unchecked('c')],
  ])('S24: data is called %s if its check %s', (condition, _, other) => {
    const advice = adviseOnDamage(factsOf({ peers: [intact('b'), other] }));
    expect(advice?.reason).toContain(`the data on a and c is ${condition}.`);
  });

  test('the intact member is advised to recover, without reading the backup store', () => {
    const facts = factsOf({
      data: { kind: 'readable', member: null },
      peers: all,
      store: 'unread',
    });
    expect(adviseOnDamage({ ...facts, log: { ...logEndAt(50), isOlder: false } })).toMatchObject({
      reason: 'Quorum is lost, and the data on b and c is damaged. The data on a is intact',
      advice: { command: 'e2d recover' },
      isPermanent: true,
    });
  });
});
