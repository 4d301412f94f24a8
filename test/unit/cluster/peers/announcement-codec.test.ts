import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { PlanVote } from '../../../../machines/facts.ts';
import type { Announcement } from '../../../../machines/node/announcement.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../../src/cluster/peers/announcement-codec.ts';
import { peer } from '../../../support/builders.ts';

const { liveness: _, ...announced } = peer('a', {
  status: 'running',
  data: 'readable',
  clusterId: '549adaf1535ccb6',
  lineage: '95499ed930b1fb54.0-af3742096594f58d',
  unreachable: ['d674adfb371f33a7'],
});
const announcement: Announcement = announced;

function encoded(changes: Partial<Announcement> = {}): Uint8Array {
  const bytes = encodeAnnouncement({ ...announcement, ...changes });
  if (bytes === null) throw new Error('it is too long');
  return bytes;
}

const ownLineage = '95499ed930b1fb54.0-af3742096594f58d';
const nonce = '0123456789abcdef.12';
const planId = `${nonce}-fedcba9876543210`;

/** A vote with the longest possible proposal for `size` nodes. */
function proposing(
  size: number,
  replaces?: string,
  leftBehind = 'ffffff',
  jumps?: number,
): PlanVote {
  const snapshot = {
    id: '2026-11-21T10:00:00Z-000000012345-a1b2c3',
    sha256: '0123456789abcdef'.repeat(4),
    revision: 123_456_789_012,
    ...(replaces === undefined ? {} : { replaces }),
    ...(leftBehind === '' ? {} : { leftBehind }),
    ...(jumps === undefined ? {} : { jumps }),
  };
  const nodeIds = Array.from({ length: size }, (_, at) => `0123456789a${at}`);
  return { id: planId, stage: 'acknowledged', proposal: { nonce, nodeIds, snapshot } };
}

function copying(): PlanVote {
  const vote = proposing(3, ownLineage, 'ffffff', 0);
  const copy = { etcdVersion: '3.4.23', ofRevision: 123_456_789 };
  const { nonce, nodeIds, snapshot } = vote.proposal ?? {};
  if (!nonce || !nodeIds || !snapshot) throw new Error('it proposes nothing');
  return { ...vote, proposal: { nonce, nodeIds, snapshot: { ...snapshot, copy } } };
}

describe('an announcement', () => {
  test.each<[string, Partial<Announcement>]>([
    ['of a running node', {}],
    ['with the CAs that etcd has loaded', { caMark: '0123abcd' }],
    ['with removals from a full database', { removalMarks: ['0123abcd', '4567abcd'] }],
    ['with a Kubernetes node', { hostMark: '0123abcd' }],
    ['with the IDs of etcd processes', { runs: ['0123abcd', '4567abcd'] }],
    [
      'of a node that knows nothing yet',
      { clusterId: null, lineage: null, status: 'surveying', data: 'none' },
    ],
    ['of a restored cluster', { parentLineage: 'an-older-lineage' }],
    ['of a cluster that replaced another', { parentLineage: 'an-older-lineage', isHeir: true }],
    ['with a vote', { plan: { id: 'p1', stage: 'acknowledged' } }],
    [
      'with a proposal',
      {
        plan: { id: 'p1', stage: 'committed', proposal: { nonce: 'n', nodeIds: ['x', 'y', 'z'] } },
      },
    ],
    ['of a node whose snapshots fail', { snapshotsFail: true }],
    ['of the writer of the backup', { keepsWriter: true, writesBackup: true }],
    ['of a writer that is behind', { backupLags: true }],
    ['of a node whose certificates are expiring', { certificatesEnd: true }],
    ['of a node whose etcd forbids learners', { forbidsLearners: true }],
    ['of a node whose data is damaged', { isDamaged: true }],
    ['of a founder that has yet to enable authentication', { awaitsAuth: true }],
    ['of a node whose etcd keeps crashing', { etcdCrashLoops: true }],
    ['of a node that cannot find the newest snapshot', { storeIsInDoubt: true }],
    [
      'of a node whose snapshots fail, with its last log entry',
      { snapshotsFail: true, log: { term: 2, index: 9, isOlder: true } },
    ],
    ['of a node whose data may be a copy', { mayBeCopy: true }],
    [
      'of a cluster that was restored twice',
      { parentLineage: 'l2', kin: ['0011aaff', 'deadbeef'] },
    ],
    [
      'of a node that is looking for a cluster',
      { status: 'surveying', storeUrl: 'file:///mnt/backup' },
    ],
    [
      'with a vote for the plan that created its lineage',
      { plan: { id: ownLineage, stage: 'launched' } },
    ],
    ['with a proposal to restore', { lineage: null, plan: proposing(3) }],
    ['with a proposal to roll back', { plan: proposing(3, ownLineage) }],
    ['with a proposal that discards nothing', { plan: proposing(3, ownLineage, '') }],
    ['with a proposal that bumps the revision twice', { plan: proposing(3, ownLineage, '', 2) }],
    ['with a proposal that does not bump the revision', { plan: proposing(3, ownLineage, '', 0) }],
    [
      'with a proposal that bumps the revision twice and discards writes',
      { plan: proposing(3, ownLineage, 'ffffff', 2) },
    ],
    ['with a proposal for another version of etcd', { plan: copying() }],
    ['of a node that needs an operator', { needsOperator: true }],
    ['of a machine in a cloud', { machine: 'i-0123456789abcdef0', zone: 'eu-west-1b' }],
    [
      'of a machine that lost the disk of a member',
      { wasMember: true, lostMember: 'd67fb371f33a7' },
    ],
    ['of a machine whose cloud ID is not known yet', { machineIsUnknown: true }],
    ['of a machine in a rack', { zone: 'r7' }],
    ['of a node whose etcd was named', { etcdIsNamed: true }],
    ['of a node that cannot roll back', { cannotGoBack: true }],
    ['of a node that knows its members', { memberMarks: ['0011aaff', 'deadbeef', '01234567'] }],
    ['of a node that finds the backup store empty', { storeUrl: 'file:///s', storeIsEmpty: true }],
    [
      'with a proposal that replaces a lineage other than its own',
      { plan: { ...proposing(3, 'l9'), id: 'without nonce' } },
    ],
    [
      'with a launched plan that replaced a lineage',
      { lineage: planId, plan: { ...proposing(3, 'l9'), stage: 'launched' } },
    ],
  ])('%s round-trips', (_, changes) => {
    expect(decodeAnnouncement(encoded(changes))).toEqual({ ...announcement, ...changes });
  });

  test('fits into gossip metadata at its largest: seven nodes, IPv6, and a proposal', () => {
    const plan = {
      id: '95499ed930b1fb54.0-af3742096594f58d',
      stage: 'acknowledged',
      proposal: { nonce: '95499ed930b1fb54.0', nodeIds: Array(7).fill('0123456789ab') },
    } as const;
    const url = (port: number) => `https://[2001:db8:1234:5678:9abc:def0:1234:5678]:${port}`;
    const bytes = encoded({
      plan,
      peerUrl: url(2380),
      clientUrl: url(2379),
      clusterId: null,
      lineage: null,
    });
    expect(bytes.length).toBeLessThanOrEqual(512);
  });

  test.each(
    [3, 5, 7].flatMap((size) =>
      [
        '[2001:db8:1234:5678:9abc:def0:1234:5678]',
        'etcd-node-03.prod-eu-central-1.example.org',
      ].map((host) => [size, host] as const),
    ),
  )('fits with a rollback proposal for %i nodes, at %s', (requiredSize, host) => {
    const sizes = (['acknowledged', 'launched'] as const).map((stage) => {
      const isLaunched = stage === 'launched';
      const bytes = encoded({
        requiredSize,
        name: 'etcd-node-03',
        status: 'restoring',
        clusterId: isLaunched ? null : 'cdf818194e3a8c32',
        lineage: isLaunched ? planId : ownLineage,
        plan: { ...proposing(requiredSize, ownLineage), stage },
        peerUrl: `https://${host}:2380`,
        clientUrl: `https://${host}:2379`,
        unreachable: [],
      });
      return bytes.length;
    });
    expect(Math.max(...sizes)).toBeLessThanOrEqual(512);
  });

  test.each(
    [5, 7].flatMap((size) => [
      [size, 'etcd-node-03'] as const,
      [size, `etcd-node-03.${'long-'.repeat(7)}zone.example.org`] as const,
    ]),
  )('fits with a restore of %i nodes with long DNS names: %s', (requiredSize, name) => {
    const host = `etcd-node-03.${'long-'.repeat(7)}zone.example.org`.padEnd(60, 'x');
    const expected: Partial<Announcement> = {
      name,
      requiredSize,
      status: 'restoring',
      data: 'lost',
      unreachable: [],
      plan: proposing(requiredSize),
      peerUrl: `https://${host}:2380`,
      clientUrl: `https://${host}:2379`,
    };
    const bytes = encoded({ ...expected, parentLineage: ownLineage });
    expect(bytes.length).toBeLessThanOrEqual(512);
    expect(decodeAnnouncement(bytes)).toEqual({ ...announcement, ...expected });
    const inCloud = decodeAnnouncement(encoded({ ...expected, machine: 'i-0123456789abcdef0' }));
    expect(inCloud).toEqual({ ...announcement, ...expected, machineIsUnknown: true });
  });

  test.each([
    [5, { machine: 'i-0123456789abcdef0' }],
    [20, { machineIsUnknown: true }],
  ] as const)('S2: when %i bytes too long, keeps only %o of its location', (excess, expected) => {
    const place = { machine: 'i-0123456789abcdef0', zone: 'eu-west-1b' };
    const known = { unreachable: [], fit: 'x'.repeat(150) };
    const storeUrl = 'x'.repeat(512 + excess - encoded({ ...known, ...place }).length);
    const decoded = decodeAnnouncement(encoded({ ...known, ...place, storeUrl }));
    expect(decoded).toEqual({ ...announcement, ...known, storeUrl, ...expected });
  });

  test('drops unreachable member ids to stay within the size limit', () => {
    const unreachable = Array.from({ length: 60 }, (_, index) => `d674adfb371f33${index + 10}`);
    const decoded = decodeAnnouncement(encoded({ unreachable }));
    expect(decoded?.unreachable.length).toBeGreaterThan(5);
    expect(decoded?.unreachable.length).toBeLessThan(60);
  });

  test('that cannot fit is refused', () => {
    const name = 'n'.repeat(500);
    expect(encodeAnnouncement({ ...announcement, name })).toBeNull();
  });

  test('of a later version with more fields is read', () => {
    const fit = 's1';
    const log = { term: 2, index: 7, isOlder: true, revision: 5 };
    for (const expected of [{ log }, { fit, log }, { parentLineage: ownLineage, log }]) {
      const flags = { snapshotsFail: true, mayBeCopy: true } as const;
      const known: Partial<Announcement> = { ...expected, ...flags, storeUrl: 's3://b' };
      const fields = JSON.parse(new TextDecoder().decode(encoded(known)));
      const later = new TextEncoder().encode(JSON.stringify([...fields, 'more']));
      expect(decodeAnnouncement(later)).toEqual({ ...announcement, ...known });
    }
  });

  test('drops the backup store URL before any field that decisions depend on', () => {
    const known = { parentLineage: ownLineage, fit: 's1' };
    for (const length of [260, 400]) {
      const storeUrl = `s3://${'x'.repeat(length)}`;
      const expected = decodeAnnouncement(encoded({ ...known, storeUrl, unreachable: [] }));
      expect(expected).toEqual({ ...announcement, ...known, unreachable: [] });
    }
  });

  test('drops the id of the intact snapshot to stay within the size limit', () => {
    const known = { parentLineage: ownLineage, fit: 'x'.repeat(500) };
    expect(decodeAnnouncement(encoded(known))).toEqual({
      ...announcement,
      parentLineage: ownLineage,
    });
  });
});

describe('foreign metadata', () => {
  test.each<[string, Uint8Array]>([
    ['nothing', new Uint8Array(0)],
    ['serf tags', Uint8Array.from([0xff, 0x81, 0xa1, 0x61, 0xa1, 0x62])],
    ['another format', new TextEncoder().encode('["e2d9","id"]')],
    [
      'a status that does not exist',
      new TextEncoder().encode(
        JSON.stringify(['e2d1', 'id', 'a', '', '', 3, 99, 0, null, null, null, [], '', '']),
      ),
    ],
    [
      'a name that is not a string',
      new TextEncoder().encode(
        JSON.stringify(['e2d1', 'id', 7, '', '', 3, 0, 0, null, null, null, [], '', '']),
      ),
    ],
  ])('is not an announcement: %s', (_, bytes) => {
    expect(decodeAnnouncement(bytes)).toBeNull();
  });

  test('may have snapshot fields that this version does not know', () => {
    const fields = JSON.parse(new TextDecoder().decode(encoded({ plan: copying() })));
    const [, , , , snapshot] = fields[10];
    snapshot.push('later', 7);
    const later = new TextEncoder().encode(JSON.stringify(fields));
    expect(decodeAnnouncement(later)?.plan).toEqual(copying());
  });

  test('never causes an exception', async () => {
    const bytes = fc.oneof(
      fc.uint8Array({ maxLength: 600 }),
      fc.json().map((text) => new TextEncoder().encode(text)),
      fc.tuple(fc.nat(400), fc.nat(255)).map(([at, value]) => {
        const corrupted = Uint8Array.from(encoded());
        corrupted[at % corrupted.length] = value;
        return corrupted;
      }),
    );
    await fc.assert(
      fc.property(bytes, (metadata) => {
        const decoded = decodeAnnouncement(metadata);
        expect(decoded === null || typeof decoded.nodeId === 'string').toBe(true);
      }),
      { numRuns: 2_000, seed: 7 },
    );
  });
});

test('a fallback message is shortened to fit, and displaces nothing else', () => {
  const short = { refusedSettings: 'abcdef01', fallback: 'fell back: "no" such flag.' };
  expect(decodeAnnouncement(encoded(short))).toEqual({ ...announcement, ...short });
  const long = { ...short, fallback: `fell back:\n${'é'.repeat(900)}` };
  expect(decodeAnnouncement(encoded(long))).toEqual({
    ...announcement,
    ...short,
    fallback: expect.stringMatching(/^fell back: é+\.\.\.$/),
  });
});

test('the IDs of etcd processes never displace another field', () => {
  const runs = ['0123abcd', '4567abcd', '89efabcd'];
  for (let length = 1; length < 400; length += 7) {
    const others = { zone: 'z'.repeat(length), diskFreeBytes: 2 ** 30 };
    const { runs: _runs, ...kept } = decodeAnnouncement(encoded({ ...others, runs })) ?? {};
    expect(kept).toEqual(decodeAnnouncement(encoded(others)));
  }
});
