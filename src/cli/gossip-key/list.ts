import { z } from 'zod';
import { realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import { controlSocketOf, resolvePaths } from '../../base/config/paths.ts';
import type { GossipKeysReport } from '../../cluster/peers/gossip-keys.ts';
import { versionMismatchError } from '../client/ask-reports.ts';
import { askNode } from '../client/control-client.ts';
import type { Invocation } from '../command.ts';
import { commandFlag, helpOf, isOn } from '../own-flags.ts';

const reportSchema = z.object({
  source: z.string().nullable(),
  ids: z.array(z.string()),
  problem: z.string().nullable(),
});

export async function run(invocation: Invocation): Promise<number> {
  const { command, flags, terminal } = invocation;
  const environment = realHostEnvironment();
  const values = await loadValues({ help: helpOf(command), flags }, environment);
  const { stateDir } = resolvePaths(values, environment);
  const timeoutMs = Number(commandFlag('timeout', invocation));
  const socket = controlSocketOf(stateDir);
  const answer = await askNode(socket, { method: 'gossipKeys' }, { timeoutMs });
  const report = reportSchema.safeParse(answer);
  if (!report.success) throw versionMismatchError(stateDir);
  const asJson = isOn('json', invocation);
  terminal.out(asJson ? `${JSON.stringify(report.data, null, 2)}\n` : renderKeys(report.data));
  return 0;
}

export function renderKeys({ source, ids, problem }: GossipKeysReport): string {
  if (source === null) return 'Gossip is not encrypted.\n';
  const lines = ids.map((id, index) => `${id}  ${index === 0 ? 'sends and accepts' : 'accepts'}`);
  const reloadWarning =
    problem === null ? [] : [`Reload failed, so these keys stay in use: ${problem}`];
  return `${[`Keys from ${source}:`, ...lines, ...reloadWarning].join('\n')}\n`;
}
