import { join } from 'node:path';
import { expect, test } from 'vitest';
import { callE2d } from '../../../support/call-e2d.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { second, storeOf, taken } from '../snapshot/stored-history.ts';

const external = (sequence: number) => ({
  parent: null,
  external: { clusterId: 'c1', endpoints: ['http://a:2379'], sequence },
});

test('S40: after a loss, "latest" prints the command for each cluster, the lost one first', async () => {
  const full = taken(0, 'oak', 61, external(1));
  const lost = {
    ...{ lineage: 'oak', clusterId: 'c1', snapshotId: full.id, revision: 61, keys: 60 },
    ...{ backedUpAtMs: second(0), endedByMs: second(10) },
  };
  const empty = taken(10, 'elm', 1, { ...external(2), dataLoss: { keys: 0, lost: [lost] } });
  const store = `file://${await storeOf([full, {}], [empty, {}])}`;
  const dataDir = join(temporaryDirectory('member'), 'data');
  const flags = ['--unmanaged', '--data-dir', dataDir, '--snapshot-backup-url', store];
  const { err } = await callE2d('restore', 'latest', ...flags);
  const commands = [full, empty].map(({ id }) => `\n  e2d restore ${id} ${flags.join(' ')}`);
  expect(err).toContain(`Run one of:${commands.join('')}\n`);
});
