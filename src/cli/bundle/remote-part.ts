import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { z } from 'zod';
import { runOn } from '../../../machines/advice/wording.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { formatDuration } from '../../base/config/durations.ts';
import { E2dError, textOf } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { maxSegmentBytes } from '../../node/bundle/state-files.ts';
import {
  bundleLimits,
  type EtcdLogLine,
  isEtcdLogLine,
} from '../../tools/inspect-page/page/bundle-format.ts';
import { askStatus } from '../client/ask-reports.ts';
import { askNode, UnknownMethodError } from '../client/control-client.ts';
import { isDeniedByOlderNode } from '../client/older-nodes.ts';
import { formatNodeAddress, type RemoteNode } from '../client/remote-node.ts';
import { type CollectOptions, emptyPart, type NodePart } from './node-part.ts';

/** The admin API closes a connection after this time. */
const requestTimeoutMs = 30_000;
const downloadTimeoutMs = 120_000;
/** A smaller clock difference is not worth a warning. */
const clockToleranceMs = 500;
/** Leaves room in the node's record for the status and the list of segments. */
const maxOverviewBytes = bundleLimits.recordBytes * 0.75;

const overviewSchema = z.object({
  receivedAtMs: z.int().nonnegative(),
  answeredAtMs: z.int().nonnegative(),
  config: z.record(z.string(), z.unknown()),
  segments: z.array(z.string().max(100)),
  etcdLog: z.array(z.custom<EtcdLogLine>(isEtcdLogLine)),
  warnings: z.array(z.string()),
});
const segmentSchema = z.object({ gzip: z.string() });

/** Gets a node's part through its admin API. Throws only if the node gives no status. */
export async function remotePart(node: RemoteNode, options: CollectOptions): Promise<NodePart> {
  const status = await askStatus(node, { timeoutMs: options.timeoutMs });
  const { name, version } = status.node;
  const source = formatNodeAddress(node);
  try {
    return { name, source, status, ...(await askOverview(node, options.sinceMs)) };
  } catch (error) {
    const warning = isUnknownMethod(error)
      ? say`Status only: its e2d (${version}) is too old to send logs. ${runOn('it', 'inspect', '--bundle', 'FILE')} with a newer binary, or copy <state-dir>/events.`
      : `Status only: ${textOf(error)}`;
    return { ...emptyPart(name, source, warning), status };
  }
}

function isUnknownMethod(error: unknown): boolean {
  return error instanceof UnknownMethodError || isDeniedByOlderNode(textOf(error));
}

async function askOverview(node: RemoteNode, sinceMs: number) {
  const sentAtMs = systemClock.wallTime().getTime();
  const answer = await askNode(
    node,
    { method: 'bundle', sinceMs },
    { timeoutMs: requestTimeoutMs },
  );
  const roundTripMs = systemClock.wallTime().getTime() - sentAtMs;
  const { receivedAtMs, answeredAtMs, segments, ...overview } = parseAnswer(overviewSchema, answer);
  if (Buffer.byteLength(JSON.stringify(overview)) > maxOverviewBytes) {
    throw new Error('its answer is too large.');
  }
  // As in NTP, the offset is exact to within half of the time spent on the network.
  const errorMs = Math.max(0, roundTripMs - (answeredAtMs - receivedAtMs)) / 2;
  const clockOffsetMs = Math.round(receivedAtMs - sentAtMs - errorMs);
  const isSkewed = Math.abs(clockOffsetMs) > errorMs + clockToleranceMs;
  return {
    ...overview,
    clockOffsetMs,
    warnings: overview.warnings.concat(isSkewed ? [clockWarning(clockOffsetMs)] : []),
    eventLog: { names: segments, read: segmentReader(node) },
  };
}

function clockWarning(offsetMs: number): string {
  const amount = formatDuration(Math.round(Math.abs(offsetMs) / 100) * 100);
  return (
    `Its clock is ${amount} ${offsetMs > 0 ? 'ahead of' : 'behind'} the collecting machine's. ` +
    `Times are not corrected, so its entries appear too ${offsetMs > 0 ? 'late' : 'early'}.`
  );
}

function segmentReader(node: RemoteNode): (name: string) => Promise<Buffer> {
  let endMs: number | undefined;
  return async (segment) => {
    endMs ??= systemClock.nowMs() + downloadTimeoutMs;
    if (systemClock.nowMs() > endMs) {
      const message = `the download took more than ${formatDuration(downloadTimeoutMs)}.`;
      throw new E2dError(message, { code: 'E2D_CONTROL_TIMEOUT' });
    }
    const answer = await askNode(
      node,
      { method: 'bundle', segment },
      { timeoutMs: requestTimeoutMs },
    );
    const packed = Buffer.from(parseAnswer(segmentSchema, answer).gzip, 'base64');
    return promisify(gunzip)(packed, { maxOutputLength: maxSegmentBytes });
  };
}

function parseAnswer<T>(schema: z.ZodType<T>, answer: unknown): T {
  const result = schema.safeParse(answer);
  if (result.success) return result.data;
  throw new Error('its answer has an unknown format.');
}
