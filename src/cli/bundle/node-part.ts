import { z } from 'zod';
import type { StatusReport } from '../../../machines/status-report.ts';
import type { BundleNode } from '../../tools/inspect-page/page/bundle-format.ts';
import { headline } from '../status/describe-cluster.ts';
import { takeSegments } from './collect-segments.ts';

/** One node's part of a bundle, before its event log is read. */
export interface NodePart extends Omit<BundleNode, 'headline' | 'status' | 'segments'> {
  readonly status: StatusReport | null;
  /** Null if the node's files are not accessible. */
  readonly eventLog: {
    readonly names: readonly string[];
    readonly read: (name: string) => Promise<Buffer>;
  } | null;
}

export interface CollectOptions {
  /** How far back to collect, as a duration. */
  readonly sinceMs: number;
  readonly timeoutMs: number;
}

/** Returns the part of a node from which nothing was collected. `warning` says why. */
export function emptyPart(name: string, source: string, warning: string): NodePart {
  return {
    name,
    source,
    clockOffsetMs: null,
    warnings: [warning],
    status: null,
    config: null,
    etcdLog: [],
    eventLog: null,
  };
}

/** Completes a node's part by reading up to `budgetBytes` of its event log. */
export async function withSegments(part: NodePart, budgetBytes: number): Promise<BundleNode> {
  const { eventLog, ...node } = part;
  const collected = eventLog && (await takeSegments(eventLog.names, eventLog.read, budgetBytes));
  return {
    ...node,
    headline: node.status && headline(node.status),
    warnings: node.warnings.concat(collected?.warnings ?? []),
    segments: collected?.segments ?? [],
  };
}

const endpoint = z.object({ host: z.string(), port: z.int().min(1).max(65_535) });

/** The fields of a redacted configuration that collection needs. Any e2d version may write it. */
const settingsSchema = z
  .object({
    dataDir: z.string(),
    remoteControl: endpoint.nullable(),
    tls: z.object({ caCertFile: z.string() }).nullable(),
    gossip: z.object({ advertise: endpoint }),
    bootstrapAddresses: z.array(endpoint),
  })
  .partial();

/** Picks the fields that collection needs from a redacted configuration. Empty if it is invalid. */
export function settingsIn(config: unknown): z.infer<typeof settingsSchema> {
  return settingsSchema.safeParse(config).data ?? {};
}
