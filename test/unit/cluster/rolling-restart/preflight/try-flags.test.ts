import { expect, test } from 'vitest';
import { fastElectionFlags } from '../../../../../src/cluster/rolling-restart/preflight/try-flags.ts';

test('S27: the test instance keeps its election timing if the operator has set any of it', () => {
  expect(fastElectionFlags({ extraArgs: ['--max-txn-ops=200'], passEnv: [] })).toHaveLength(2);
  expect(fastElectionFlags({ extraArgs: ['-heartbeat-interval', '900'], passEnv: [] })).toEqual([]);
  expect(fastElectionFlags({ extraArgs: [], passEnv: ['ETCD_ELECTION_TIMEOUT'] })).toEqual([]);
});
