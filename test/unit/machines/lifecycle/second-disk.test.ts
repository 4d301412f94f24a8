import { describe, expect, test } from 'vitest';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import type { Identity, Member, Peer } from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import { memberMarksOf } from '../../../../machines/lifecycle/second-disk.ts';
import { identity, lifecycleFacts, member, peer, peerUrlOf } from '../../../support/builders.ts';

const moved = 'http://new:2380';
const before = [member('a'), member('b'), member('c')];
/** The member list after the disk of `a` was copied to another machine. */
const since = [member('a', { peerUrls: [moved] }), member('b'), member('c')];

interface Disk {
  readonly members: readonly Member[];
  readonly index: number;
  readonly known?: Partial<Identity>;
}

function held(name: string, { members, index, known = {} }: Disk) {
  const owner = { memberId: `m${name}`, clusterId: 'c1' };
  const data: OwnData = {
    kind: 'readable',
    member: owner,
    members,
    logEnd: { term: 2, index },
  };
  return { data, identity: identity(name, { ...owner, lineage: 'l1', ...known }) };
}

/** A node with this disk, as its peers see it. */
function seen(name: string, disk: Disk, changes: Partial<Peer> = {}): Peer {
  const { data, identity: own } = held(name, disk);
  return peer(name, {
    data: 'readable',
    clusterId: 'c1',
    lineage: 'l1',
    peerUrl: own.peerUrl,
    log: { term: 2, index: disk.index, isOlder: false },
    memberMarks: memberMarksOf({ data, identity: own }),
    ...changes,
  });
}

const old: Disk = { members: before, index: 10 };
const later: Disk = { members: since, index: 20 };
const atNew = { peerUrl: moved };
const { log: _, ...serving } = seen('b', later, { status: 'running' });

describe('S22: the data of one member on two machines', () => {
  test.each<[string, Disk, Peer, string]>([
    ['a node beside the older copy holds back', later, seen('a', old), 'ask'],
    ['and does not once that is not started', later, seen('a', old, { mayBeCopy: true }), 'act'],
    ['nor once that is away', later, seen('a', old, { liveness: 'failed' }), 'act'],
    ['a member that has moved later is none', old, seen('a', { ...old, index: 5 }, atNew), 'act'],
    [
      'nor is one whose new address only others have written down',
      later,
      seen('a', { ...old, known: atNew }),
      'act',
    ],
    ['nor one with newer data than ours', old, seen('a', { ...later, known: atNew }), 'act'],
    ['nor one of which too little is known', later, peer('a', { clusterId: 'c1' }), 'act'],
  ])('%s', (_, disk, other, expected) => {
    const facts = lifecycleFacts({ ...held('b', disk), peers: [other] });
    expect(decide(facts).kind).toBe(expected);
  });

  test.each<[string, Disk, Peer, string]>([
    ['the older copy is not started beside newer data', old, seen('b', later), 'ask'],
    ['nor beside a cluster that serves', old, serving, 'ask'],
    ['the member itself is, where it lives', { ...old, known: atNew }, seen('b', later), 'act'],
    [
      'and may ask a cluster that serves, where it knows that it has moved',
      { ...old, known: { peerUrl: 'http://newest:2380', movedFrom: peerUrlOf('a') } },
      serving,
      'wait',
    ],
    ['and where nobody has newer data', old, seen('b', { ...later, index: 9 }), 'act'],
    ['or nothing has moved', old, seen('b', { members: before, index: 20 }), 'act'],
    ['or its member was removed', old, seen('b', { ...later, members: since.slice(1) }), 'act'],
  ])('%s', (_, disk, other, expected) => {
    const facts = lifecycleFacts({ ...held('a', disk), peers: [other] });
    expect(decide(facts).kind).toBe(expected);
  });

  test('is reported with both addresses and a remedy', () => {
    const decision = decide(lifecycleFacts({ ...held('b', later), peers: [seen('a', old)] }));
    expect(decision).toMatchObject({
      rule: 'S22',
      reason: expect.stringMatching(`^a at ${peerUrlOf('a')} has an older copy .* at ${moved} `),
      command: expect.stringMatching(`^Switch off .* ${peerUrlOf('a')}, and start .* ${moved}. If`),
    });
  });
});
