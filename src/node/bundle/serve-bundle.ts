import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { systemClock } from '../../base/clock/clock.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { redactedConfig } from '../../base/config/redact.ts';
import type { ControlParameters } from '../admin-api/requests.ts';
import { readBundleContent } from './evidence.ts';
import { listSegments, readSegment } from './state-files.ts';

const defaultSinceMs = 3_600_000;
const maxWaiting = 4;
let queue: Promise<unknown> = Promise.resolve();
let waiting = 0;

/**
 * Answers the admin API method `bundle`: one segment if the request names it, and otherwise the
 * rest of this node's content. Requests run one at a time, which bounds the memory that they use.
 */
export async function serveBundle(config: NodeConfig, request: ControlParameters) {
  if (waiting >= maxWaiting) throw new Error('too many bundles are being collected');
  const receivedAtMs = systemClock.wallTime().getTime();
  const { segment, sinceMs = defaultSinceMs } = request;
  const response = queue.then(
    (): Promise<object> =>
      segment === undefined ? overview(config, sinceMs) : compressSegment(config.stateDir, segment),
  );
  waiting += 1;
  queue = response.catch(() => undefined).finally(() => (waiting -= 1));
  return { ...(await response), receivedAtMs, answeredAtMs: systemClock.wallTime().getTime() };
}

async function overview(config: NodeConfig, sinceMs: number) {
  const { stateDir, dataDir, etcd } = config;
  const content = await readBundleContent({
    stateDir,
    dataDir,
    extraArgs: etcd.extraArgs,
    sinceMs,
  });
  return { ...content, config: redactedConfig(config) };
}

async function compressSegment(stateDir: string, name: string) {
  // S20: the name comes from the client, so it must never be used as a path unchecked.
  if (!(await listSegments(stateDir)).some((segment) => segment.name === name)) {
    throw new Error('there is no such event log segment');
  }
  const compressed = await promisify(gzip)(await readSegment(stateDir, name));
  return { gzip: compressed.toString('base64') };
}
