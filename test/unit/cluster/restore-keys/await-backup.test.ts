import { expect, test } from 'vitest';
import { catchUpWithCluster } from '../../../../src/cluster/restore-keys/await-backup.ts';
import type { RestoreContext } from '../../../../src/cluster/restore-keys/request.ts';
import { selectorOf } from '../../../../src/cluster/restore-keys/selector.ts';
import { putOf } from '../backup/change-log/segments/samples.ts';

test('S26: the last value of a key is not read before its last write is backed up', async () => {
  const stop = new AbortController();
  const events = [
    { revision: 12, event: putOf('/a', 'new') },
    { revision: 13, event: putOf('/other', '') },
  ];
  const context = {
    signal: stop.signal,
    lived: [{ lineage: 'oak' }],
    seeker: { lineages: [] },
    backup: { plan: async () => ({ revision: 11 }), listing: { entries: [] } },
    etcd: {
      get: async () => null,
      transact: async () => ({ revision: '13' }),
      watch: async () => [{ events }],
    },
    inform: (message: string) => stop.abort(message),
  } as unknown as RestoreContext;
  const request = { selector: selectorOf({ names: ['/a'] }), at: null, waitMs: 60_000 };
  await catchUpWithCluster(request, context, 'write').catch(String);
  expect(stop.signal.reason).toBe('Waiting for the backup to reach revision 12.');
});
