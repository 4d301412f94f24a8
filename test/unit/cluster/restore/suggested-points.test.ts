import { expect, test } from 'vitest';
import type { RestorePlan } from '../../../../machines/backup/planner/types.ts';
import { E2dError, textWithRemedy } from '../../../../src/base/errors/e2d-error.ts';
import { renderApproval } from '../../../../src/cli/restore/preview.ts';
import { BrokenChangeLogError } from '../../../../src/cluster/backup/change-log/segments/change-log-errors.ts';
import { DigestError } from '../../../../src/cluster/backup/digests/digest-error.ts';
import {
  chooseSource,
  recoveryViewOf,
  sourceRemedies,
} from '../../../../src/cluster/recovery/plan-recovery.ts';
import {
  bestPointFor,
  laterChangesWarnings,
  ownBestPointFor,
  pointsGivenUp,
} from '../../../../src/cluster/recovery/restore-point.ts';
import { plannedSources } from '../../../../src/cluster/recovery/stored-sources.ts';
import { chooseFromListing } from '../../../../src/cluster/restore/choose-from-listing.ts';
import { CopySource } from '../../../../src/cluster/restore/copy-source.ts';
import { RepeatedFailure } from '../../../../src/cluster/restore/repeated-failure.ts';
import {
  findRunningOriginal,
  runningOriginalError,
} from '../../../../src/cluster/restore/running-original.ts';
import { ForkedBackup, seeker } from '../../../support/forked-backup.ts';
import { nodesAt, parentAt, takenOn } from '../../../support/shared-store.ts';
import { load } from '../../base/config/machine.ts';
import { degraded } from '../../cli/status-example.ts';

// S37: each restore point in a message has the data that its sentence promises.

const pointPattern = /\d{4}-\S+Z-\d+-[0-9a-f]{6}(?:@[\w-]+)?/g;

/** A snapshot with the state `ab`, whose change log continues to `abcde`. */
async function backup() {
  const store = new ForkedBackup();
  const base = store.snapshotOf('ab', takenOn(['a1']));
  await store.write(base, 'ab|c|d|e');
  const statesIn = (text = '') =>
    Promise.all(
      (text.match(pointPattern) ?? []).map(async (point) => (await store.restore(point)).state),
    );
  return { store, base, statesIn };
}

test('the point that includes the changes after a snapshot has all of them', async () => {
  const { store, base, statesIn } = await backup();
  const alone = await store.restore(base.id);
  const [warning] = await laterChangesWarnings(alone, await store.reader());
  expect([alone.state, await statesIn(warning)]).toEqual(['ab', ['abcde']]);
});

test('the point with the writes after a rollback has all of them', async () => {
  const { store, base, statesIn } = await backup();
  await store.write(store.snapshotOf('x', { ordinal: 1 }), 'x|y');
  const { warnings } = await store.restore(`${base.id}@latest`);
  expect(await statesIn(warnings.join())).toEqual(['xy']);
});

test('each lineage to choose from is offered up to its last write', async () => {
  const { store, statesIn } = await backup();
  await store.write(store.snapshotOf('x', { lineage: 'elm' }), 'x|y');
  const question = await store.restore('latest').then(String, textWithRemedy);
  expect((await statesIn(question)).sort()).toEqual(['abcde', 'xy']);
});

test('S6: a node that cannot tell which lineage is its own suggests neither', async () => {
  const { store } = await backup();
  await store.write(store.snapshotOf('x', { lineage: 'elm' }), 'x|y');
  const deps = { backup: await store.reader(), seeker, failure: new RepeatedFailure() };
  const approval = { kind: 'approve', snapshotId: null, lineage: null } as const;
  const error = await chooseFromListing(approval, deps).catch((thrown) => thrown);
  expect(error.message).toContain('several lineages');
  expect(error.restorePoints).toEqual([]);
});

test('a damaged snapshot that was named is followed by a point of its own lineage', async () => {
  const { store, base, statesIn } = await backup();
  const named = store.snapshotOf('abcdef', takenOn(['a1']));
  store.snapshotOf('abx', { lineage: 'elm', parent: parentAt(base) });
  const deps = {
    ...{ backup: await store.reader(), seeker, failure: new RepeatedFailure() },
    askMember: async () => [],
    admit: async () => {
      throw new E2dError('It is damaged.', { code: 'E2D_SNAPSHOT_CORRUPT' });
    },
  };
  const approval = { kind: 'approve', snapshotId: named.id, lineage: null } as const;
  const { restorePoints } = await chooseFromListing(approval, deps).catch((thrown) => thrown);
  expect(await statesIn(restorePoints.join())).toEqual(['abcde']);
});

test('S6: a recovery is offered only a backup with the node’s history or address', async () => {
  const { store, base } = await backup();
  const offered = async (more: object, parentLineage: string | null = null) =>
    (await ownBestPointFor({ ...degraded, ...more }, await store.reader(), parentLineage))?.entry
      .id;
  expect(await offered({})).toBeUndefined();
  expect(await offered({}, base.lineage)).toBe(base.id);
  expect(await offered({ cluster: { ...degraded.cluster, lineage: base.lineage } })).toBe(base.id);
  expect(await offered({ etcd: { ...degraded.etcd, clientUrl: 'http://a1:2379' } })).toBe(base.id);
});

test('an original is offered its own last write instead of its copy', async () => {
  const { store, base, statesIn } = await backup();
  const copy = store.snapshotOf('abx', {
    ...{ lineage: 'copy', parent: parentAt(base) },
    ...takenOn(['b1']),
  });
  const { entry } = await store.restore(copy.id);
  const { entries } = (await store.reader()).listing;
  const running = await findRunningOriginal(entry, entries, {
    seeker: { lineages: [], nodes: nodesAt(['a1']) },
    askMember: async () => [{ clusterId: 'of-b1', memberIds: [] }],
  });
  expect(await statesIn(textWithRemedy(runningOriginalError(running)))).toEqual(['abcde']);

  const otherClusters = entries.filter(({ id }) => id === base.id);
  const preview = { report: degraded, entry, position: null, otherClusters, nowMs: 0 };
  expect((await statesIn(renderApproval(preview))).at(-1)).toBe('abcde');
});

test('a failed verification offers the writes before it, and all data unverified', async () => {
  const { store, statesIn } = await backup();
  const plan = await store.restore('latest');
  const { remedy } = new DigestError({ plan, what: 'it differs', lastGoodRevision: 3 });
  expect(await statesIn(remedy)).toEqual(['abc', 'abcde']);
});

test('a replay that keeps failing offers every write before the failure', async () => {
  const { store, statesIn } = await backup();
  const deps = {
    ...{ backup: await store.reader(), seeker, failure: new RepeatedFailure() },
    refuseWhileAnswering: async () => undefined,
    admit: async ({ revision }: RestorePlan) => {
      if (revision === 5) throw new BrokenChangeLogError('It failed.', { lastGoodRevision: 4 });
    },
  };
  const fail = () => chooseFromListing(null, deps).catch((error) => error);
  await fail();
  expect(await statesIn((await fail()).remedy)).toEqual(['abcd']);
});

test('a recovery and a copy are offered every write before a gap', async () => {
  const { store, base, statesIn } = await backup();
  const { signal } = new AbortController();
  await (await store.objects.open()).objects.remove(store.segmentKey(base, 4), { signal });
  const best = await bestPointFor(degraded, await store.reader());
  const [remedy] = sourceRemedies({ sources: [] }, { point: best?.name, commandFor: String });
  expect(await statesIn(remedy.args.join(' '))).toEqual(['abc']);

  const { restoreFrom } = await load({ flags: { 'restore-from': 's3://replica/e2d' } });
  const source = new CopySource(restoreFrom, {
    etcdVersion: async () => seeker.etcdVersion,
    openStore: async () => store.objects.open(),
  });
  expect(await statesIn((await source.read(signal)).point)).toEqual(['abc']);
});

test('S15: a node with an older etcd is told of the backups that a newer one wrote', async () => {
  const { store, base, statesIn } = await backup();
  await store.write(store.snapshotOf('abcdef', { etcdVersion: '3.7.3' }), 'abcdef');
  const report = { ...degraded, etcd: { ...degraded.etcd, version: '3.6.14' } };
  const best = await bestPointFor(report, await store.reader());
  expect(await statesIn(best?.name)).toEqual(['abcdef']);
  const older = await store.restore(`${base.id}@5`);
  const givenUp = await pointsGivenUp(older, await store.reader(), report);
  expect(givenUp.map(({ name }) => name)).toEqual([best?.name]);
});

function nodeOfOak(version: string) {
  const cluster = { ...degraded.cluster, lineage: 'oak' };
  return { ...degraded, cluster, etcd: { ...degraded.etcd, version } };
}

test('S28: a recovery from the suggested point names the etcd that it needs', async () => {
  const { store, statesIn } = await backup();
  await store.write(store.snapshotOf('abcdef', { etcdVersion: '3.7.3' }), 'abcdef');
  const recover = async (version: string) => {
    const report = nodeOfOak(version);
    const reader = await store.reader();
    const named = (await bestPointFor(report, reader))?.name;
    const stored = await plannedSources(reader, { report, identity: null, named, nowMs: 0 });
    const { ranked } = recoveryViewOf(report, { survivors: [], stored, movedAside: [] });
    return chooseSource(ranked, stored, { named, commandFor: String }).source.snapshot.id;
  };
  expect(await recover('3.6.14').catch(textWithRemedy)).toContain(
    'Restart e2d with --etcd-version 3.7, or choose another source',
  );
  expect(await statesIn(await recover('3.7.3'))).toEqual(['abcdef']);
});

test('S15: a recovery names the most complete backup, even if it needs a newer etcd', async () => {
  const { store } = await backup();
  const newest = store.snapshotOf('abcdef', { etcdVersion: '3.7.3' });
  await store.write(newest, 'abcdef|g|h');
  const warningsWith = async (version: string) => {
    const query = { report: nodeOfOak(version), identity: null, named: 'this-node', nowMs: 0 };
    return (await plannedSources(await store.reader(), query)).warnings;
  };
  const warning = (await warningsWith('3.6.14')).at(-1);
  expect(warning).toContain('needs etcd 3.7.3. Restart e2d with --etcd-version 3.7,');
  expect(warning).toContain(`Backup ${newest.id}@8 `);
  expect(await warningsWith('3.7.3')).toEqual([]);
});
