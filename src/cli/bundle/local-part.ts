import { z } from 'zod';
import { readIdentity } from '../../adapters/etcd/data-dir/identity-file.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { readBundleContent } from '../../node/bundle/evidence.ts';
import { listSegments, readSegment } from '../../node/bundle/state-files.ts';
import { askStatus } from '../client/ask-reports.ts';
import { type CollectOptions, type NodePart, settingsIn } from './node-part.ts';

const headerSchema = z.object({
  node: z.string().nullish(),
  config: z.record(z.string(), z.unknown()),
});

/** After a power loss, the newest segments can be empty. */
const headersToTry = 5;

/** Reads this node's part from its state directory. Only the status needs a running e2d. */
export async function localPart(
  stateDir: string,
  extraArgs: readonly string[],
  { sinceMs, timeoutMs }: CollectOptions,
): Promise<NodePart> {
  const warnings: string[] = [];
  const status = await askStatus(stateDir, { timeoutMs }).catch((error: unknown) => {
    if (error instanceof E2dError && /_(DENIED|UNTRUSTED)$/.test(error.code)) throw error;
    warnings.push(`No status: ${textOf(error)}`);
    return null;
  });
  const header = await newestHeader(stateDir);
  const { dataDir = null } = settingsIn(header?.config);
  const collected = await readBundleContent({ stateDir, dataDir, extraArgs, sinceMs });
  if (status === null && collected.segments.length === 0 && collected.etcdLog.length === 0) {
    const cause = collected.warnings[0] ?? 'It has no logs, and no e2d is running there.';
    throw new E2dError(`Found nothing to collect in ${stateDir}. ${cause}`, {
      code: 'E2D_LOG_UNREADABLE',
      remedy: "Pass the node's --config, --data-dir or --state-dir, and run as its user or root.",
    });
  }
  const identity = await readIdentity(stateDir).catch(() => null);
  return {
    name: status?.node.name || identity?.name || header?.node || 'this node',
    source: stateDir,
    clockOffsetMs: 0,
    warnings: warnings.concat(collected.warnings),
    status,
    config: header?.config ?? null,
    etcdLog: collected.etcdLog,
    eventLog: { names: collected.segments, read: (name) => readSegment(stateDir, name) },
  };
}

/** The header holds the redacted configuration that e2d ran with, including its flags. */
async function newestHeader(stateDir: string) {
  // Unreadable files are reported when they are collected.
  const segments = await listSegments(stateDir).catch(() => []);
  for (const { name } of segments.slice(0, headersToTry)) {
    const content = await readSegment(stateDir, name).catch(() => Buffer.alloc(0));
    const line = content.toString('utf8', 0, content.indexOf(0x0a));
    const header = headerSchema.safeParse(jsonOrNull(line));
    if (header.success) return header.data;
  }
  return null;
}
