import { expect, test } from 'vitest';
import { chooseFromListing } from '../../../../src/cluster/restore/choose-from-listing.ts';
import { RepeatedFailure } from '../../../../src/cluster/restore/repeated-failure.ts';
import {
  findRunningOriginal,
  runningOriginalError,
} from '../../../../src/cluster/restore/running-original.ts';
import { nodesAt, SharedStore } from '../../../support/shared-store.ts';

/** The cluster ID that answers on each host. The other hosts are silent. */
const answering = (clusters: Record<string, string>) => async (member) =>
  member.name in clusters ? [{ clusterId: clusters[member.name], memberIds: [member.id] }] : [];

async function running(store: SharedStore, clusters: Record<string, string>, hosts = ['c1']) {
  const { entries } = await store.listing();
  const chosen = entries.find(({ id }) => id === store.live.id);
  const seeker = { lineages: [], nodes: nodesAt(hosts) };
  return findRunningOriginal(chosen, entries, { seeker, askMember: answering(clusters) });
}

test('S33: only an answer with the recorded cluster ID counts', async () => {
  const store = new SharedStore();
  expect(await running(store, {})).toBeNull();
  expect(await running(store, { a1: 'stranger' })).toBeNull();
  expect(await running(store, { a1: 'stranger', a2: 'of-a1' })).toEqual({
    lineage: 'live',
    members: ['a2 at http://a2:2380'],
  });
});

test('S33: a member ID stands in for the cluster ID that an earlier release did not record', async () => {
  const store = new SharedStore({ live: { clusterId: undefined } });
  expect(await running(store, { a1: 'any' })).toMatchObject({ lineage: 'live' });
});

test('S33: a later lineage is asked too, but a copy never blocks its original', async () => {
  const copyRuns = { b1: 'of-b1' };
  expect(await running(new SharedStore(), copyRuns)).toMatchObject({ lineage: 'copy' });
  expect(await running(new SharedStore(), copyRuns, ['a1'])).toBeNull();
  expect(await running(new SharedStore().alive('live', 'copy'), copyRuns)).toBeNull();
});

test('S33: the label of a cluster does not excuse a restore of its earlier lineage', async () => {
  const store = new SharedStore({ live: { gossipLabel: 'prod' }, copy: { gossipLabel: 'prod' } });
  const { entries } = await store.listing();
  const chosen = entries.find(({ id }) => id === store.live.id);
  const seeker = { lineages: [], nodes: nodesAt(['c1'], 'prod') };
  const askMember = answering({ b1: 'of-b1' });
  expect(await findRunningOriginal(chosen, entries, { seeker, askMember })).not.toBeNull();
});

test('S28: the refusal names the own backup of an original that was lost before it noticed its copy', async () => {
  const store = new SharedStore();
  const { entries } = await store.listing();
  const chosen = entries.find(({ id }) => id === store.copy.id);
  const refusalAt = async (host: string) => {
    const seeker = { lineages: [], nodes: nodesAt([host]) };
    const askMember = answering({ b1: 'of-b1' });
    return runningOriginalError(await findRunningOriginal(chosen, entries, { seeker, askMember }));
  };
  const point = `${store.live.id}@latest`;
  expect(await refusalAt('a1')).toMatchObject({
    remedy: expect.stringContaining(`e2d restore ${point}`),
    restorePoints: [point],
  });
  expect((await refusalAt('c1')).restorePoints).toEqual([]);
});

test('S33: the node refuses an approved restore while the original answers', async () => {
  const store = new SharedStore();
  const choose = async (kind: string) =>
    chooseFromListing(
      { kind, snapshotId: store.copy.id, lineage: 'copy' },
      {
        backup: await store.reader(),
        seeker: { lineages: [], etcdVersion: '3.6.14' },
        admit: async ({ entry }) => ({ choice: { id: entry.id, revision: 100 }, passedOver: [] }),
        askMember: answering({ b1: 'of-b1' }),
        failure: new RepeatedFailure(),
        ownRevision: 0,
      },
    ).then(
      () => 'chosen',
      (error) => `${error.message} ${error.remedy}`,
    );
  expect(await choose('approve')).toMatch(/S33.*b1 at .* answered.*--restore-from/);
  expect(await choose('goBack')).toBe('chosen');
});
