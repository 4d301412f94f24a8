import { json } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import type { MemberStatus } from '../../../../machines/facts.ts';
import {
  type Candidate,
  lineageToContinue,
} from '../../../../src/cluster/backup-only/choose-lineage.ts';
import { handOver } from '../../../../src/cluster/backup-only/handover.ts';
import { status } from '../../../support/builders.ts';
import { BackupFixture } from '../../../support/built-backup.ts';

const { signal } = new AbortController();
const position = { revision: 20, raftTerm: 3, raftIndex: 40 };
const evidence = { lineage: 'oak', clusterId: 'c1', position };
const external = { clusterId: 'c1', endpoints: ['http://a:2379'], sequence: 1 };

/** A snapshot at revision 10, and its changes up to revision 20. */
async function backedUp() {
  const store = new BackupFixture();
  const record = store.snapshot(10, { external, hashKv: null });
  await store.log(record, 20);
  return { store, record };
}

function candidateFor(store: BackupFixture, changes: Partial<MemberStatus> = {}): Candidate {
  const now = { clusterId: 'c1', revision: 25, raftTerm: 3, raftAppliedIndex: 50 };
  return { status: status('a', { ...now, ...changes }), store: store.view, signal };
}

const doubt = (text: string) => ({ text: expect.stringContaining(text) });

describe('S26: a new connection', () => {
  test('continues the lineage if its status shows no restore', async () => {
    const { store } = await backedUp();
    expect(await lineageToContinue(evidence, candidateFor(store))).toEqual(evidence);
  });

  test.each([
    ['another cluster ID', { clusterId: 'c2' }, 'the cluster ID is now c2'],
    ['an earlier Raft term', { raftTerm: 2 }, 'etcd is behind it'],
  ])('starts a new lineage for %s', async (_, cluster, reason) => {
    const { store } = await backedUp();
    const result = await lineageToContinue(evidence, candidateFor(store, cluster));
    expect(result).toEqual({ ...doubt(reason), isOtherHistory: true });
  });
});

describe('S26: a new process', () => {
  test('continues the lineage of a crashed one unless its status shows a restore', async () => {
    const { store } = await backedUp();
    const start = (cluster = {}) => lineageToContinue(null, candidateFor(store, cluster), evidence);
    expect(await start()).toEqual(evidence);
    expect(await start({ revision: 19 })).toMatchObject(doubt('etcd is behind it'));
  });

  test('never continues a lineage that was not handed over', async () => {
    const { store } = await backedUp();
    expect(await lineageToContinue(null, candidateFor(store))).toMatchObject(
      doubt('did not stop cleanly'),
    );
  });

  test('reads and writes a handover as release 0.4.0 does', async () => {
    const { store, record } = await backedUp();
    const old = { ...evidence, checkpoint: { revision: 10, compactRevision: 5, hash: 77 } };
    store.objects.put(`${record.id}/e2d.handover-${'0'.repeat(16)}.json`, JSON.stringify(old));
    expect(await lineageToContinue(null, candidateFor(store))).toEqual(evidence);
    const before = [...store.objects.keys];
    await handOver(store.view, evidence, { signal });
    const key = store.objects.keys.find((one) => !before.includes(one)) ?? '';
    const written = await json(await store.objects.read(key, { signal }));
    expect(written).toEqual({ ...evidence, checkpoint: null });
  });

  test('is the only one to continue a lineage, even if another starts with it', async () => {
    const { store } = await backedUp();
    await handOver(store.view, evidence, { signal });
    const start = () => lineageToContinue(null, candidateFor(store));
    const results = [...(await Promise.all([start(), start()])), await start()];
    expect(results.filter((result) => 'lineage' in result)).toEqual([evidence]);
  });
});
