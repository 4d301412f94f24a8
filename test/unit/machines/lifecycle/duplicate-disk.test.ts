import { describe, expect, test } from 'vitest';
import type { OwnData } from '../../../../machines/disk-facts.ts';
import type { Identity, Member, Peer } from '../../../../machines/facts.ts';
import { decide } from '../../../../machines/lifecycle/decide.ts';
import { memberHashesOf } from '../../../../machines/lifecycle/duplicate-disk.ts';
import { identity, lifecycleFacts, member, peer, peerUrlOf } from '../../../support/builders.ts';

const moved = 'http://new:2380';
const before = [member('a'), member('b'), member('c')];
/** The member list after the disk of `a` was copied to another machine. */
const afterMove = [member('a', { peerUrls: [moved] }), member('b'), member('c')];

interface Disk {
  readonly members: readonly Member[];
  readonly index: number;
  readonly known?: Partial<Identity>;
}

function factsWithDisk(name: string, { members, index, known = {} }: Disk) {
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
function peerWithDisk(name: string, disk: Disk, changes: Partial<Peer> = {}): Peer {
  const { data, identity: own } = factsWithDisk(name, disk);
  return peer(name, {
    data: 'readable',
    clusterId: 'c1',
    lineage: 'l1',
    peerUrl: own.peerUrl,
    log: { term: 2, index: disk.index, isOlder: false },
    memberMarks: memberHashesOf({ data, identity: own }),
    ...changes,
  });
}

const old: Disk = { members: before, index: 10 };
const later: Disk = { members: afterMove, index: 20 };
const atNewAddress = { peerUrl: moved };
const { log: _, ...serving } = peerWithDisk('b', later, { status: 'running' });

describe('S22: the data of one member on two machines', () => {
  test.each<[string, Disk, Peer, string]>([
    ['a node does not start while it sees the older copy', later, peerWithDisk('a', old), 'ask'],
    [
      'a node starts once the older copy is blocked from starting',
      later,
      peerWithDisk('a', old, { mayBeCopy: true }),
      'act',
    ],
    [
      'a node starts once the older copy is down',
      later,
      peerWithDisk('a', old, { liveness: 'failed' }),
      'act',
    ],
    [
      'a member that moved later is not an older copy',
      old,
      peerWithDisk('a', { ...old, index: 5 }, atNewAddress),
      'act',
    ],
    [
      'a member whose new address only peers have recorded is not an older copy',
      later,
      peerWithDisk('a', { ...old, known: atNewAddress }),
      'act',
    ],
    [
      'a member with newer data than ours is not an older copy',
      old,
      peerWithDisk('a', { ...later, known: atNewAddress }),
      'act',
    ],
    [
      'a member with too few known facts is not an older copy',
      later,
      peer('a', { clusterId: 'c1' }),
      'act',
    ],
  ])('%s', (_, disk, other, expected) => {
    const facts = lifecycleFacts({ ...factsWithDisk('b', disk), peers: [other] });
    expect(decide(facts).kind).toBe(expected);
  });

  test.each<[string, Disk, Peer, string]>([
    [
      'the older copy does not start while a peer has newer data',
      old,
      peerWithDisk('b', later),
      'ask',
    ],
    ['the older copy does not start while the cluster is serving', old, serving, 'ask'],
    [
      'the original starts at its current address',
      { ...old, known: atNewAddress },
      peerWithDisk('b', later),
      'act',
    ],
    [
      'a member that knows that it has moved waits for the serving cluster',
      { ...old, known: { peerUrl: 'http://newest:2380', movedFrom: peerUrlOf('a') } },
      serving,
      'wait',
    ],
    [
      'a member starts if no peer has newer data',
      old,
      peerWithDisk('b', { ...later, index: 9 }),
      'act',
    ],
    [
      'a member starts if no address has changed',
      old,
      peerWithDisk('b', { members: before, index: 20 }),
      'act',
    ],
    [
      'a node starts if its member was removed',
      old,
      peerWithDisk('b', { ...later, members: afterMove.slice(1) }),
      'act',
    ],
  ])('%s', (_, disk, other, expected) => {
    const facts = lifecycleFacts({ ...factsWithDisk('a', disk), peers: [other] });
    expect(decide(facts).kind).toBe(expected);
  });

  test('is reported with both addresses and a remedy', () => {
    const decision = decide(
      lifecycleFacts({ ...factsWithDisk('b', later), peers: [peerWithDisk('a', old)] }),
    );
    expect(decision).toMatchObject({
      rule: 'S22',
      reason: expect.stringMatching(
        `^a at ${peerUrlOf('a')} has an older copy .* moved to ${moved}. `,
      ),
      command: expect.stringMatching(`^Switch off .* ${peerUrlOf('a')}, and start .* ${moved}. If`),
    });
  });
});
