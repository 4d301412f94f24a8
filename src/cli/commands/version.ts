import { e2dCommit, e2dVersion } from '../../base/config/e2d-version.ts';
import type { Invocation } from '../command.ts';
import { isOn, refuseBadFlags } from '../own-flags.ts';

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const version = e2dVersion();
  const node = process.versions.node;
  const platform = `${process.platform}-${process.arch}`;
  invocation.terminal.out(
    isOn('json', invocation)
      ? `${JSON.stringify({ e2d: version, commit: e2dCommit, node, platform })}\n`
      : `e2d ${version} (${e2dCommit === null ? '' : `commit ${e2dCommit}, `}Node.js ${node}, ${platform})\n`,
  );
  return 0;
}
