import { setTimeout as pause } from 'node:timers/promises';
import { machine } from '../../machines/advice/wording.ts';
import type { HostEnvironment } from '../base/config/host-environment.ts';
import type { CommandLine } from '../base/config/load-config.ts';
import { missingAddress } from '../base/config/missing-address.ts';
import type { NodeConfig } from '../base/config/node-config.ts';
import { hasNodeData } from '../base/config/node-data.ts';
import type { Paths } from '../base/config/paths.ts';
import { E2dError } from '../base/errors/e2d-error.ts';
import { say } from '../base/errors/say.ts';
import { markerPathOf } from '../cluster/disk/machine-marker.ts';
import { loadNodeConfig } from './load-node-config.ts';

const firstPauseMs = 250;
const longestPauseMs = 5_000;
const reportAgainAfterMs = 60_000;
/** After this time, a missing address is no longer expected to appear. */
const addressGraceMs = 60_000;
/** The wait for a host name's further addresses. At boot, IPv6 is often ready after IPv4. */
const furtherAddressGraceMs = 10_000;

export interface AwaitConfigOptions {
  readonly stop: AbortSignal;
  /** Reports what is missing: immediately, on every change, and once a minute. */
  readonly onMissing: (message: string) => Promise<void>;
}

/**
 * Returns the configuration once everything that it refers to exists. At boot, addresses, DNS names
 * and disks can appear late. Returns null if `stop` aborts first. Rejects with `E2D_BAD_CONFIG`, or
 * with `E2D_NOT_READY` if an address is missing for a minute, because a supervisor such as
 * Kubernetes may restart e2d with a different address.
 */
export async function awaitConfig(
  flags: CommandLine,
  environment: HostEnvironment,
  { stop, onMissing }: AwaitConfigOptions,
): Promise<NodeConfig | null> {
  // An unresponsive resolver must not delay shutdown.
  const stopped = new Promise<null>((resolve) => {
    stop.addEventListener('abort', () => resolve(null), { once: true });
  });
  let lastReported = '';
  let sinceReportedMs = 0;
  /** How long the same thing has been missing. */
  let waitedMs = 0;
  for (let pauseMs = firstPauseMs; !stop.aborted; pauseMs = Math.min(2 * pauseMs, longestPauseMs)) {
    const found = await Promise.race([configOrMissing(flags, environment, waitedMs), stopped]);
    if (found === null) return null;
    if (found.kind === 'ready') return found.config;
    const isNew = found.message !== lastReported;
    if (isNew) waitedMs = 0;
    if (isNew || sinceReportedMs >= reportAgainAfterMs) {
      await onMissing(found.message);
      lastReported = found.message;
      sinceReportedMs = 0;
    }
    sinceReportedMs += pauseMs;
    waitedMs += pauseMs;
    await pause(pauseMs, undefined, { signal: stop }).catch(() => undefined);
  }
  return null;
}

type ConfigAttempt =
  | { readonly kind: 'ready'; readonly config: NodeConfig }
  | { readonly kind: 'missing'; readonly message: string };

async function configOrMissing(
  flags: CommandLine,
  environment: HostEnvironment,
  waitedMs: number,
): Promise<ConfigAttempt> {
  const isWithinGrace = waitedMs < addressGraceMs;
  let config: NodeConfig;
  try {
    config = await loadNodeConfig(flags, environment, {
      awaitsKnown: isWithinGrace,
      isNewNode: async (paths) => !(await isExistingNode(paths, environment)),
    });
  } catch (problem) {
    if (problem instanceof E2dError && problem.code === 'E2D_NOT_READY') {
      return { kind: 'missing', message: problem.message };
    }
    throw problem;
  }
  if (config.absentHosts !== undefined && waitedMs < furtherAddressGraceMs) {
    const absent = config.absentHosts.join(', ');
    const message = say`This node's host name resolves to ${absent}, which this ${machine} does not have yet.`;
    return { kind: 'missing', message };
  }
  const missing = await missingAddress(config);
  if (missing === null) return { kind: 'ready', config };
  if (isWithinGrace) return { kind: 'missing', message: missing };
  throw new E2dError(missing, { code: 'E2D_NOT_READY' });
}

/** The marker file identifies an existing node even while its data disk is not mounted yet. */
async function isExistingNode(paths: Paths, environment: HostEnvironment): Promise<boolean> {
  if (hasNodeData(paths, environment)) return true;
  const location = { dataDir: paths.dataDir, env: environment.env };
  // The node itself reports a marker that cannot be read.
  return markerPathOf(location).then(
    (path) => path !== null,
    () => true,
  );
}
