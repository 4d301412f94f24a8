import { expect, test } from 'vitest';
import { impliedFlags } from '../../../../src/cli/backup/implied-flags.ts';
import { parseInvocation } from '../../../../src/cli/run-cli.ts';
import { usageCommand } from '../../../../src/cli/usage/command.ts';

test.each([
  ['/missing/e2d-backup', [], 2],
  ['/missing/e2d-backup', ['--state-dir', '/missing/e2d-backup'], 1],
  ['/missing/e2d-backup', ['--state-dir', '/other'], 0],
  ['/missing/of-a-node', [], 0],
  ['/missing/e2d-backup', ['--etcd-endpoints=b.test'], 0],
  ['/missing/e2d-backup', ['snapshot.db'], 0],
])('S22: with the state dir %s and %j, %i flags are implied', async (stateDir, args, count) => {
  const env = { ETCDCTL_ENDPOINTS: 'a.test', E2D_STATE_DIR: stateDir };
  const parsed = parseInvocation(usageCommand, args);
  expect(await impliedFlags(usageCommand, parsed, env)).toHaveLength(count);
});
