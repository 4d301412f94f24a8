import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  rankSources,
  type Source,
  type StoredSource,
  type Survivor,
} from '../../../../machines/recovery/rank-sources.ts';
import { E2dError } from '../../../../src/base/errors/e2d-error.ts';
import { chooseSource, sourceRemedies } from '../../../../src/cluster/recovery/plan-recovery.ts';
import type { StoredSources } from '../../../../src/cluster/recovery/stored-sources.ts';

type Status = NonNullable<Survivor['status']>;

function survivor(name: string, overrides: Partial<Status> = {}): Survivor {
  const status = {
    clusterId: 'c1',
    raftTerm: 4,
    index: 1_000,
    revision: 900,
    dbSizeBytes: 4_096,
    isAtRest: false,
    ...overrides,
  };
  const clientUrl = `http://${name}:2379`;
  const { clusterId } = status;
  const known = { isOwn: name === 'a', clientUrl, clusterId, hasData: true };
  return { name, ...known, status, problem: null };
}

const unreachable = (name: string): Survivor => ({
  ...survivor(name),
  status: null,
  problem: 'no answer (deadline)',
});
const withoutData = (name: string): Survivor => ({ ...unreachable(name), hasData: false });

function snapshot(id: string, overrides: Partial<StoredSource> = {}): StoredSource {
  return {
    id,
    lineage: 'l1',
    revision: 850,
    raftTerm: 3,
    raftIndex: 950,
    ordinal: 0,
    ageMs: 3_600_000,
    storedBytes: 2_048,
    proof: 'proven',
    obstacle: null,
    ...overrides,
  };
}

const rank = (survivors: readonly Survivor[], snapshots: readonly StoredSource[]) =>
  rankSources({ survivors, snapshots, clusterId: 'c1', lineage: 'l1' });
const nameOf = (source: Source) =>
  source.kind === 'survivor' ? source.survivor.name : source.snapshot.id;
const namesOf = (ranked: ReturnType<typeof rank>) =>
  ranked.sources.map(({ source }) => nameOf(source));
const unexpectedLookup = (text: string): StoredSource => {
  throw new Error(`${text} is not looked up here`);
};

describe('the best recovery source', () => {
  test('belongs to the current history, even if an abandoned one has higher revisions', () => {
    const left = snapshot('left', { revision: 5_000 });
    const since = snapshot('since', { revision: 700, ordinal: 1 });
    const ranked = rank([], [since, left]);
    expect(namesOf(ranked)).toEqual(['since', 'left']);
    expect(ranked.best?.lost).toBeNull();
    expect(ranked.sources[1]?.excludedBecause).toBe('the cluster was reverted after it was taken');
  });

  test('reports as lost the revisions that only a missing snapshot had', () => {
    const available = {
      survivors: [],
      snapshots: [snapshot('s1')],
      clusterId: 'c1',
      lineage: 'l1',
    };
    expect(rankSources({ ...available, reached: 870 }).best?.lost).toEqual({ from: 851, to: 870 });
    expect(rankSources(available).best?.lost).toBeNull();
  });

  test('has the highest revision, and every source reports what it would lose', () => {
    const ranked = rank([survivor('a', { revision: 890 }), survivor('b')], [snapshot('s')]);
    expect(namesOf(ranked)).toEqual(['b', 'a', 's']);
    expect(ranked.best?.source).toMatchObject({ survivor: { name: 'b' } });
    expect(ranked.sources.map(({ lost }) => lost)).toEqual([
      null,
      { from: 891, to: 900 },
      { from: 851, to: 900 },
    ]);
  });

  test('can be a snapshot that is ahead of every survivor, regardless of their terms', () => {
    const ranked = rank([survivor('a', { raftTerm: 9, revision: 700 })], [snapshot('s')]);
    expect(namesOf(ranked)).toEqual(['s', 'a']);
    expect(ranked.sources[1]?.lost).toEqual({ from: 701, to: 850 });
  });

  test('in a tie is this node, then other survivors by term and index, then a snapshot', () => {
    const same = { revision: 850 };
    const ranked = rank(
      [
        survivor('b', same),
        survivor('c', { ...same, index: 1_001 }),
        survivor('d', { ...same, raftTerm: 5, index: 1 }),
        survivor('a', { ...same, raftTerm: 1 }),
      ],
      [snapshot('s', { raftTerm: 9 })],
    );
    expect(namesOf(ranked)).toEqual(['a', 'd', 'c', 'b', 's']);
    expect(ranked.sources.every(({ lost }) => lost === null)).toBe(true);
  });

  test('among stopped members is the one with the most up-to-date Raft log', () => {
    const stoppedMember = (name: string, overrides: Partial<Status>) =>
      survivor(name, { isAtRest: true, ...overrides });
    const ranked = rank(
      [
        stoppedMember('a', { index: 1_200, revision: 1_100 }),
        stoppedMember('b', { raftTerm: 5, index: 1_100, revision: 1_000 }),
        stoppedMember('c', { raftTerm: 5, index: 1_101, revision: 1_001 }),
      ],
      [snapshot('s', { raftTerm: 5, raftIndex: 1_050, revision: 950 })],
    );
    expect(namesOf(ranked)).toEqual(['c', 'b', 's', 'a']);
    expect(ranked.sources[1]?.lost).toEqual({ from: 1_001, to: 1_001 });
    expect(ranked.best?.lost).toBeNull();
  });

  test('is a backup whose change log is ahead of a stopped member’s log', () => {
    const behind = survivor('a', { isAtRest: true, index: 1_000, revision: 900 });
    const ranked = rank([behind], [snapshot('s', { raftIndex: 950, revision: 2_000 })]);
    expect(namesOf(ranked)).toEqual(['s', 'a']);
    expect(ranked.sources[1]?.lost).toEqual({ from: 901, to: 2_000 });
  });

  test('is never data that etcd cannot open, and such data does not block using the backup', () => {
    const broken = { ...unreachable('a'), damage: 'total' } as const;
    const rejected = { ...survivor('b', { isAtRest: true }), damage: 'unexplained' } as const;
    expect(rank([broken, rejected], [snapshot('s')]).best?.source.kind).toBe('snapshot');
  });

  test('S15: loses the revisions that only rejected data on another node has', () => {
    const rejected = (clusterId: string) =>
      ({ ...survivor('b', { isAtRest: true, clusterId }), damage: 'unexplained' }) as const;
    expect(rank([rejected('c1')], [snapshot('s')]).best?.lost).toEqual({ from: 851, to: 900 });
    expect(rank([rejected('c9')], [snapshot('s')]).best?.lost).toBeNull();
  });

  test('S15: is not an old leader with uncommitted entries, because a learner answers', () => {
    const learner = survivor('a', { isLearner: true, raftTerm: 5, index: 1_010, revision: 910 });
    const oldLeader = survivor('b', { isAtRest: true, index: 1_100, revision: 1_000 });
    const voter = survivor('c', { isAtRest: true, raftTerm: 5 });
    expect(namesOf(rank([learner, oldLeader, voter], []))).toEqual(['a', 'c', 'b']);
  });

  test.each([true, false])(
    'S15: is unknown if a running member knows a later term than a stopped one (learner: %s)',
    (isLearner) => {
      const running = survivor('a', { isLearner, raftTerm: 5, index: 1_010, revision: 910 });
      const oldLeader = survivor('b', { isAtRest: true, index: 1_100, revision: 1_000 });
      const ranked = rank([running, oldLeader], [snapshot('s')]);
      expect(ranked).toMatchObject({ best: null, withUnknownRevision: [oldLeader, running] });
      const sameTerm = survivor('a', { isLearner, revision: 910 });
      expect(rank([sameTerm, oldLeader], []).best?.source).toMatchObject({ survivor: oldLeader });
    },
  );

  test('S15: is a learner only if it is ahead of the other sources', () => {
    const learner = survivor('a', { isLearner: true });
    const ranked = rank([learner, survivor('b', { revision: 899 })], [snapshot('s')]);
    expect(namesOf(ranked)).toEqual(['a', 'b', 's']);
    expect(ranked.sources.map(({ lost }) => lost?.from)).toEqual([undefined, 900, 851]);
    expect(namesOf(rank([learner, survivor('b')], []))).toEqual(['b', 'a']);
    expect(rank([learner], []).best).toBeNull();
    const known = { clusterId: 'c1', lineage: 'l2', parentLineage: 'l1' };
    const restored = rankSources({ survivors: [learner], snapshots: [snapshot('s')], ...known });
    expect(namesOf(restored)).toEqual(['a', 's']);
  });

  test.each([4, 0])(
    'is a database with a damaged WAL only if it has a higher revision (term %i)',
    (raftTerm) => {
      const salvaged = { ...survivor('a', { isAtRest: true, raftTerm }), damage: 'wal' } as const;
      expect(namesOf(rank([salvaged], [snapshot('s', { revision: 899 })]))).toEqual(['a', 's']);
      expect(namesOf(rank([salvaged], [snapshot('s', { revision: 900 })]))).toEqual(['s', 'a']);
    },
  );

  test('S15: is a snapshot of the parent lineage, not a learner that was just joining', () => {
    const joining = [
      survivor('a', { revision: 1, isAtRest: true }),
      survivor('b', { revision: 800, isLearner: true }),
    ];
    const known = { clusterId: 'c1', lineage: 'l2', parentLineage: 'l1' };
    const older = snapshot('s');
    const ranked = rankSources({ survivors: joining, snapshots: [older], ...known });
    expect(namesOf(ranked)).toEqual(['s', 'a', 'b']);
    expect(ranked.best?.source).toMatchObject({ snapshot: { id: 's' } });
    expect(ranked.sources[1]?.excludedBecause).toBe('it has no data yet');
    expect(ranked.sources[2]?.excludedBecause).toContain('it is a learner');
    const withVoter = rankSources({ survivors: [survivor('c')], snapshots: [older], ...known });
    expect(withVoter.sources[1]?.excludedBecause, 'a voter has it all').toBe(
      'this snapshot is from lineage l1',
    );
    const own = snapshot('own', { lineage: 'l2', revision: 800 });
    const saved = rankSources({ survivors: joining, snapshots: [older, own], ...known });
    expect(saved.best?.source).toMatchObject({ snapshot: { id: 'own' } });
  });

  test('never belongs to another cluster or lineage, and is never unusable', () => {
    const ranked = rank(
      [survivor('b', { clusterId: 'c9', revision: 9_999 }), withoutData('c')],
      [
        snapshot('other', { lineage: 'l9', revision: 9_999 }),
        snapshot('unreadable', { obstacle: 'It is encrypted.', revision: 9_999 }),
        snapshot('failed', { proof: 'failed', revision: 9_999 }),
        snapshot('foreign', { lineage: null, revision: null, proof: 'none' }),
        snapshot('unproven', { proof: 'none' }),
      ],
    );
    expect(ranked.best?.source).toMatchObject({ snapshot: { id: 'unproven' } });
    expect(ranked.highest).toBe(850);
    expect(
      ranked.sources
        .slice(1)
        .map(({ source, excludedBecause }) => [nameOf(source), excludedBecause]),
    ).toEqual([
      ['b', 'it belongs to cluster c9'],
      ['c', 'no answer (deadline)'],
      ['other', 'this snapshot is from lineage l9'],
      ['unreadable', 'It is encrypted.'],
      ['failed', 'its last restore test failed'],
      ['foreign', 'its revision and lineage are unknown until it is restored'],
    ]);
  });

  test('is null if nothing is left', () => {
    expect(rank([withoutData('a')], [])).toMatchObject({
      best: null,
      highest: 0,
      withUnknownRevision: [],
    });
  });

  test.each([
    ['does not answer', unreachable('b')],
    ['is unreachable, and its cluster is unknown', { ...unreachable('b'), clusterId: null }],
    ['reports no revision', survivor('b', { revision: null })],
  ])('S1: is not known while a survivor with data %s', (_, withUnknownRevision) => {
    const ranked = rank([survivor('a'), withUnknownRevision], [snapshot('s')]);
    expect(ranked).toMatchObject({ best: null, withUnknownRevision: [withUnknownRevision] });
    const ofAnother = { ...unreachable('b'), clusterId: 'c9' };
    expect(rank([survivor('a'), ofAnother], []).best?.revision).toBe(900);
  });

  test('always has the highest revision of all sources', async () => {
    const status = fc.record({
      revision: fc.integer({ min: 2, max: 50 }),
      raftTerm: fc.nat(5),
      index: fc.nat(),
    });
    const record = fc.record({ revision: fc.integer({ min: 2, max: 50 }), raftTerm: fc.nat(5) });
    await fc.assert(
      fc.property(fc.array(status, { minLength: 1 }), fc.array(record), (statuses, records) => {
        const { best, sources } = rank(
          statuses.map((one, index) => survivor(`n${index}`, one)),
          records.map((one, index) => snapshot(`s${index}`, one)),
        );
        const highest = Math.max(...sources.map(({ revision }) => revision ?? 0));
        expect(best?.revision).toBe(highest);
        for (const { revision, lost } of sources) {
          const missing = lost === null ? 0 : lost.to - lost.from + 1;
          expect((revision ?? 0) + missing).toBe(highest);
        }
      }),
    );
  });
});

describe('the operator', () => {
  const ranked = rank([survivor('a', { revision: 890 }), survivor('b')], [snapshot('s')]);

  function chosenSource(
    from: typeof ranked,
    named: string | null,
    find: StoredSources['find'],
    more: Partial<StoredSources> = {},
  ) {
    const latest = { lineage: 'l1', sentence: null };
    const stored = {
      snapshots: [],
      latest,
      reached: 0,
      problem: null,
      find,
      sourceOf: unexpectedLookup,
      ...more,
    };
    return chooseSource(from, stored, {
      named,
      commandFor: (source) => `e2d recover --source ${source}`,
    });
  }

  function refusal(act: () => unknown): E2dError {
    try {
      act();
    } catch (error) {
      if (error instanceof E2dError) return error;
      throw error;
    }
    throw new Error('it was not refused');
  }

  test('is directed to the node with the most data', () => {
    const { code, message, remedy } = refusal(() => chosenSource(ranked, null, unexpectedLookup));
    expect(code).toBe('E2D_RESTORE_REFUSED');
    expect(message).toBe('The most complete data is on b, not on this node.');
    expect(remedy).toContain('Run `e2d recover` on b');
  });

  test('gets the best source by default if it is available here', () => {
    const own = rank([survivor('a')], [snapshot('s')]);
    expect(chosenSource(own, null, unexpectedLookup)).toBe(own.best);
    const stored = rank([withoutData('a')], [snapshot('s')]);
    expect(chosenSource(stored, null, unexpectedLookup)).toBe(stored.best);
  });

  test('S1: must name a source while a survivor may have more data', () => {
    const inDoubt = rank([survivor('a'), unreachable('b')], [snapshot('s')]);
    const { message, remedy } = refusal(() => chosenSource(inDoubt, null, unexpectedLookup));
    expect(message).toMatch(/^The latest revision on b is unknown/);
    expect(remedy).toMatch(
      /^Wait until etcd responds on b.* "e2d recover --source this-node" .* or pass --source ID/,
    );
    expect(chosenSource(inDoubt, 'this-node', unexpectedLookup)).toMatchObject({
      revision: 900,
    });
  });

  test('S15: is warned of a missed election while another survivor is unreachable', () => {
    const stopped = survivor('b', { isAtRest: true, revision: 1_000 });
    const inDoubt = rank([survivor('a', { raftTerm: 5 }), stopped, unreachable('c')], []);
    const { message, remedy } = refusal(() => chosenSource(inDoubt, null, unexpectedLookup));
    expect(message).toMatch(
      /b missed an election\. The latest revision on c is unknown, and may be newer/,
    );
    expect(remedy).toMatch(
      /^Wait until etcd responds on c.* do not use b\. .*no writes after b missed an election, run .* on b\.$/,
    );
    expect(namesOf(inDoubt)).toEqual(['a', 'c', 'b']);
  });

  test('S15: gets a command for each member that missed an election', () => {
    const first = survivor('b', { isAtRest: true, revision: 1_000 });
    const second = survivor('c', { isAtRest: true, raftTerm: 5, revision: 950 });
    const inDoubt = rank([survivor('a', { raftTerm: 6 }), first, second], []);
    expect(refusal(() => chosenSource(inDoubt, null, unexpectedLookup)).remedy).toMatch(
      /no writes after b missed .* on b\. .* no writes after c missed .* on c\.$/,
    );
  });

  test('S15: chooses between a member that missed an election and the best other source', () => {
    const stopped = survivor('b', { isAtRest: true, revision: 1_000 });
    const later = survivor('c', { isAtRest: true, raftTerm: 5, revision: 950 });
    const inDoubt = rank([survivor('a', { raftTerm: 5 }), stopped, later], []);
    const { message, remedy } = refusal(() => chosenSource(inDoubt, null, unexpectedLookup));
    expect(message).toMatch(/^The revision on b may count .* because b missed an election/);
    expect(remedy).toMatch(
      /do not use b\. To use .* on c\. .* no writes after b missed an election, run .* on b\.$/,
    );
    const bestPoint = { name: 's@960', rivals: [] };
    expect(
      refusal(() => chosenSource(inDoubt, null, unexpectedLookup, { bestPoint })).remedy,
    ).toMatch(/To use .*--source s@960.* no writes after b missed an election, run .* on b\.$/);
    expect(namesOf(inDoubt)).toEqual(['c', 'a', 'b']);
    expect(chosenSource(inDoubt, 'this-node', unexpectedLookup).lost).toEqual({
      from: 901,
      to: 950,
    });
  });

  test('S28: is offered the best point in the backup if no source is recommended', () => {
    const other = rank([withoutData('a')], [snapshot('s', { lineage: 'l9' })]);
    const bestPoint = { name: 's@870' } as StoredSources['bestPoint'];
    const error = refusal(() => chosenSource(other, null, unexpectedLookup, { bestPoint }));
    expect(error.remedy).toContain('run "e2d recover --source s@870"');
    expect(error).toMatchObject({ remedies: [{ args: ['recover', '--source', 's@870'] }] });
  });

  test('S15: is offered a survivor before a backup that has less', () => {
    const commandFor = (source: string) => source;
    const offered = (point: string) =>
      sourceRemedies(ranked, { point, commandFor }).map(
        (one) => `${one.on ?? 'here'} ${one.kind === 'command' && one.args[2]}`,
      );
    expect(offered('s@895')).toEqual(['b this-node', 'here s@895', 'here this-node']);
  });

  test('can choose an older source, and is told what will be lost', () => {
    expect(chosenSource(ranked, 'this-node', unexpectedLookup).lost).toEqual({
      from: 891,
      to: 900,
    });
    const named = chosenSource(ranked, 's-7', (text) => snapshot(text, { revision: 700 }));
    expect(named).toMatchObject({ revision: 700, lost: { from: 701, to: 900 } });
  });

  test('can name a source that would never be proposed, unless it cannot be restored', () => {
    const chooseWith = (overrides: Partial<StoredSource>) =>
      chosenSource(ranked, 's', () => snapshot('s', overrides));
    expect(chooseWith({ lineage: 'l9', revision: 10 })).toMatchObject({ revision: 10, lost: null });
    expect(chooseWith({ proof: 'failed' }).lost).toEqual({ from: 851, to: 900 });
    expect(refusal(() => chooseWith({ obstacle: 'It is encrypted.' })).message).toContain(
      'encrypted',
    );
  });

  test('cannot choose a source that does not exist', () => {
    const nothing = rank([withoutData('a')], []);
    expect(refusal(() => chosenSource(nothing, null, unexpectedLookup)).message).toMatch(
      /^There is no usable source/,
    );
    expect(refusal(() => chosenSource(nothing, 'this-node', unexpectedLookup)).message).toContain(
      'no answer (deadline)',
    );
  });
});
