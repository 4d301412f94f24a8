import { expect, test } from 'vitest';
import type { CoverageRecord } from '../../../../../machines/backup/coverage-records.ts';
import { digestAt } from '../../../../../machines/backup/digests.ts';
import { systemClock } from '../../../../../src/base/clock/clock.ts';
import { LogVerifier } from '../../../../../src/cluster/backup/change-log/log-verifier.ts';
import { KeyChanges, KeyDigests } from '../../../../../src/cluster/backup/digests/key-digests.ts';
import { readVerifiedRecord } from '../../../../../src/cluster/backup/digests/stored-proofs.ts';
import { SnapshotKey } from '../../../../../src/cluster/backup/formats/snapshot-key.ts';

test('S35: the record of a very long unverified stretch can be read', async () => {
  const { signal } = new AbortController();
  const [revision, hash] = [3_200_000, '0'.repeat(64)];
  const point = { revision, mark: hash.slice(0, 16) };
  const log = {
    start: { lineage: 'oak', snapshotId: 'base', revision: 1 },
    key: new SnapshotKey(Buffer.alloc(32)),
    end: { point, hash, verified: { revision: 1, hash, digest: null }, run: undefined },
  };
  const added: [unknown, CoverageRecord, string][] = [];
  const records = { add: (...one: (typeof added)[0]) => added.push(one), startFlush() {} };
  const keys = KeyDigests.of(new KeyChanges(), { first: 1, revision });
  const verifier = new LogVerifier({ records, clock: systemClock } as never, log);
  verifier.conclude({ verdict: 'same', keys }, signal);
  const [[, record, body]] = added;
  const objects = { read: async () => [Buffer.from(body)] };
  const proof = await readVerifiedRecord(log, record, { objects, signal } as never);
  expect(digestAt(proof, revision)).toBe(keys.at(revision));
});
