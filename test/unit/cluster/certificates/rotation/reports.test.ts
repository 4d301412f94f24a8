import { expect, test } from 'vitest';
import { pkiNodesPrefix } from '../../../../../src/adapters/etcd/e2d-keys/keys.ts';
import { RotationFollower } from '../../../../../src/cluster/certificates/rotation/follow-rotation.ts';
import { now } from './authorities.ts';
import { FakeKeyspace } from './stage.ts';

test('a node reports its trusted CAs once, and again if the report is deleted', async () => {
  const keys = new FakeKeyspace();
  let takenUp = 0;
  const own = keys.endpoint([], async () => undefined);
  const follower = new RotationFollower({
    files: { trusted: [], pairs: [] },
    own,
    member: () => ({ id: 'a', name: 'a' }),
    trustOfEtcd: () => null,
    reloadCertificates: async () => {
      takenUp += 1;
    },
    clock: { wallTime: () => now, setTimeout: () => null, clearTimeout: () => undefined },
    log: { info: () => undefined, warn: () => undefined },
  });
  await follower.refresh();
  await follower.refresh();
  expect({ published: keys.texts.length, takenUp }).toEqual({ published: 1, takenUp: 1 });
  const success = [{ kind: 'delete', key: `${pkiNodesPrefix}a` }] as const;
  await own.transact({ conditions: [], success }, { timeoutMs: 1_000 });
  expect(keys.texts).toEqual([]);
  await follower.refresh();
  expect(keys.texts).toHaveLength(1);
});
