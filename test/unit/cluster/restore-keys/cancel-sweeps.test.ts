import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../../../src/base/clock/clock.ts';
import { cancelSweeps } from '../../../../src/cluster/restore-keys/cancel-sweeps.ts';
import { writeKeys } from '../../../../src/cluster/restore-keys/put-back.ts';
import type { RestoreContext } from '../../../../src/cluster/restore-keys/request.ts';
import { type Objects, outcomeOf, plan } from './memory-plan.ts';

describe('S39: a namespace whose deletion is cancelled', () => {
  const key = 'namespaces/old';
  const active = { kind: 'Namespace', spec: { finalizers: ['kubernetes'] } };
  const marked = { ...active, metadata: { deletionTimestamp: 'then' } };
  const swept = { kind: 'Namespace', spec: {} };
  const labelled = { ...swept, metadata: { labels: { a: 'b' } } };
  const laterChange = { kind: 'put', revision: 9, time: '', likelyWriter: null } as const;

  /** Undoes the deletion. `now` is the namespace at first, and `afterPass` after the wait. */
  async function undo(
    [now, afterPass = now]: readonly [Objects[string], Objects[string]?],
    { isSweeping = false, isBusy = false, late = {} as Objects } = {},
  ) {
    const outcome = {
      ...(await outcomeOf(key, active, marked)),
      ...(now !== marked && { laterChange, edits: (await outcomeOf(key, active, active)).edits }),
      isSweeping,
    };
    const outcomes = new Map([[`/registry/${key}`, outcome]]);
    const live = { 'namespaces/shop': {}, [key]: now };
    const planned = await plan({ [key]: active }, live, { outcomes });
    const { cluster, groups, options } = planned;
    const wait = vi.spyOn(systemClock, 'setTimeout').mockImplementation((run) => {
      cluster.set({ [key]: afterPass });
      return setTimeout(run, 0);
    });
    onTestFinished(() => wait.mockRestore());
    let revision = 0;
    const event = { kind: 'delete', key: Buffer.from('/registry/configmaps/old/a') };
    const etcd = {
      transact: async () => ({ revision: String(++revision) }),
      watch: async () => [{ events: isBusy ? [{ revision, event }] : [] }],
    };
    const { signal } = new AbortController();
    const context = { keys: cluster, etcd, signal, inform: vi.fn() } as unknown as RestoreContext;
    const reread = () => plan({ [key]: active, ...late });
    await writeKeys(await cancelSweeps(groups, { options, reread }, context), cluster);
    const { spec } = JSON.parse(String(cluster.values.get(`/registry/${key}`)?.value));
    return { spec, reason: planned.outcome(key), written: cluster.transactions.flat() };
  }

  test('gets its finalizer back from a second run', async () => {
    expect(await undo([swept])).toMatchObject({ reason: 'overwrite', spec: active.spec });
  });

  test('is waited for by a second run, if it is still being emptied', async () => {
    const late = { 'configmaps/old/late': {} };
    const { spec, written } = await undo([active, swept], { isSweeping: true, late });
    expect([spec, written]).toEqual([active.spec, [key, 'configmaps/old/late']]);
  });

  test('is refused if its finalizer cannot return, or if the deletions go on', async () => {
    expect((await undo([labelled])).reason).toBe('conflict');
    expect((await undo([marked, labelled])).reason).toBe('conflict');
    expect((await undo([marked, active], { isBusy: true })).reason).toBe('terminating');
  });

  test('adds only its contents and their volumes to the preview', async () => {
    const [claim, volume] = ['persistentvolumeclaims/old/a', 'persistentvolumes/v'];
    const late = {
      [claim]: {},
      [volume]: { spec: { claimRef: { uid: claim } } },
      'secrets/shop/deleted-on-purpose': {},
    };
    expect((await undo([marked, active], { late })).written).toEqual([key, claim, volume]);
  });
});
