import { systemClock } from '../../base/clock/clock.ts';
import { anySignal, deadline } from '../../base/clock/deadline.ts';
import { isInContainer } from '../../base/config/container.ts';
import { type HostEnvironment, realHostEnvironment } from '../../base/config/host-environment.ts';
import {
  type CommandLine,
  loadLocalAccessConfig,
  loadValues,
  loggingOf,
} from '../../base/config/load-config.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { createFindings } from '../../base/config/raw-values.ts';
import { redactedConfig } from '../../base/config/redact.ts';
import { fromVariables } from '../../base/config/variables.ts';
import { explainDiskError } from '../../base/errors/disk-errors.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { platformOf } from '../../base/errors/say.ts';
import type { Log } from '../../base/log/create-log.ts';
import { watchForDeletedMount } from '../../cluster/disk/deleted-mount.ts';
import { NodeControl } from '../../node/control.ts';
import { ResourceStack } from '../../node/driver/resource-stack.ts';
import type { RunDeps } from '../../node/run.ts';
import { stopLeftoverEtcd } from '../../node/stop-leftover-etcd.ts';
import { addNodeFlags } from '../advice/node-flags.ts';
import { awaitConfig } from '../await-config.ts';
import type { Invocation } from '../command.ts';
import { sendHeartbeats } from '../container/heartbeat.ts';
import { forceExitAfterLinger } from '../force-exit.ts';
import { limitHeapGrowth } from '../heap-growth.ts';
import { remedyOf } from '../present-error.ts';
import { listenForStop } from '../stop-signals.ts';
import { sendToSystemd } from '../systemd/notify-systemd.ts';

const reloadTimeoutMs = 2000;
/** After this time, a node has loaded the code that it needs to start etcd. */
const startUpMs = 10_000;

export async function run(invocation: Invocation): Promise<number> {
  const { flags } = invocation;
  // Make every file that e2d and etcd create private by default.
  process.umask(0o077);
  if (invocation.terminal.ownsProcess) setTimeout(limitHeapGrowth, startUpMs).unref();
  const environment = realHostEnvironment();
  const { stop, release } = listenForStop();
  const complete = nodeFlagAdder(invocation, environment);
  const resources = new ResourceStack();
  const openControl = async (log: Log) => {
    const control = resources.add(new NodeControl(log), (one) => one.close());
    const options = { env: environment.env, log, complete };
    resources.add(startSystemdNotifier(control, options), (notifier) => notifier.stop());
    return control;
  };
  let log: Log | null = null;
  let control: NodeControl | null = null;
  try {
    resources.add(
      startHeartbeats(environment.env, () => control),
      (one) => one.stop(),
    );
    const config = await awaitConfig(flags, environment, {
      stop: stop.graceful,
      onMissing: async (message) => {
        log ??= await openLog(await earlyLogging(flags, environment), complete);
        log.warn(`Waiting to start: ${message}`);
        const localAccess = await loadLocalAccessConfig(flags, environment).catch(() => null);
        // In observe mode, e2d must not create a data directory.
        if (localAccess === null || localAccess.observes) return;
        control ??= await openControl(log);
        await control.waitFor({ sentence: message }, localAccess);
      },
    });
    if (config === null) {
      const localAccess = await loadLocalAccessConfig(flags, environment).catch(() => null);
      // In observe mode, a running etcd belongs to another manager.
      if (localAccess !== null && !localAccess.observes) await stopLeftoverEtcd(localAccess);
      return 0;
    }
    log = await openLog(config, complete);
    // If the configuration is now incomplete or invalid, the caller keeps the previous one.
    const reload = () =>
      awaitConfig(flags, environment, {
        stop: deadline(reloadTimeoutMs, stop.graceful),
        onMissing: async () => undefined,
      }).catch(() => null);
    control ??= await openControl(log);
    return await runConfigured(config, log, { stop, reload, control });
  } finally {
    await resources.release();
    release();
    if (invocation.terminal.ownsProcess) forceExitAfterLinger(log);
  }
}

interface NotifierOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly log: Log;
  /** Adds the flags that reach this node to the commands in a text. */
  readonly complete: (text: string) => string;
}

/** Reports the node's state to systemd. Returns null if systemd did not ask for notifications. */
function startSystemdNotifier(control: NodeControl, options: NotifierOptions) {
  if ((options.env['NOTIFY_SOCKET'] ?? '') === '') return null;
  return sendToSystemd(control, { ...options, clock: systemClock });
}

/** Returns null unless `e2d-container` supervises this process. */
function startHeartbeats(env: NodeJS.ProcessEnv, control: () => NodeControl | null) {
  const fd = Number(env['E2D_CONTAINER_HEARTBEAT_FD']);
  if (!(fd > 2)) return null;
  return sendHeartbeats(fd, control, systemClock);
}

async function runConfigured(config: NodeConfig, log: Log, deps: RunDeps): Promise<number> {
  log.debug({ config: redactedConfig(config) }, 'Configuration loaded.');
  for (const warning of config.warnings) log.warn(warning);
  const deleted = new AbortController();
  const watch = config.observes
    ? null
    : watchForDeletedMount(config.dataDir, (error) => deleted.abort(error), systemClock);
  try {
    if (config.observes) {
      const { runShadow } = await import('../../node/shadow/run-shadow.ts');
      return await runShadow(config, log, deps);
    }
    const { runNode } = await import('../../node/run.ts');
    // An orderly stop comes first, because etcd may still have writes for the backup.
    const graceful = anySignal([deps.stop.graceful, deleted.signal]);
    const code = await runNode(config, log, { ...deps, stop: { ...deps.stop, graceful } });
    deleted.signal.throwIfAborted();
    return code;
  } catch (thrown) {
    const error = explainDiskError(thrown);
    // Log collectors get the fatal error as a log line. A terminal gets it as plain text.
    if (config.logFormat === 'pretty' || !(error instanceof E2dError)) throw error;
    log.fatal({ code: error.code, remedy: remedyOf(error) }, error.message);
    return error.exit;
  } finally {
    watch?.stop();
  }
}

type Logging = Pick<NodeConfig, 'logLevel' | 'logFormat'>;

async function openLog(
  { logLevel, logFormat }: Logging,
  complete: (text: string) => string,
): Promise<Log> {
  const { createLog } = await import('../../base/log/create-log.ts');
  const completesAll = platformOf(process.env).kind === 'helm';
  return createLog({ level: logLevel, format: logFormat, complete, completesAll });
}

/**
 * Returns a function that adds flags to the commands suggested in the log, because the reader does
 * not have this process's flags or environment.
 */
function nodeFlagAdder(
  { commands, flags }: Invocation,
  { env }: HostEnvironment,
): (text: string) => string {
  // A command in a container does have the environment.
  const variables = isInContainer(env) ? [] : fromVariables(env, createFindings());
  const given = [...variables, ...flags.given];
  return (text) => addNodeFlags(text, { commands, flags: { ...flags, given } });
}

/** Returns the log settings, or the defaults while the config file is missing. */
async function earlyLogging(flags: CommandLine, environment: HostEnvironment): Promise<Logging> {
  const request = { help: 'e2d run --help', flags, isStart: true };
  const values = await loadValues(request, environment).catch(() => ({
    'log-level': undefined,
    'log-format': undefined,
    verbose: false,
  }));
  return loggingOf(values, environment);
}
