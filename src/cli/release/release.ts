import { resolve } from 'node:path';
import { joinWithAnd } from '../../../machines/join-with-and.ts';
import type { StatusReport } from '../../../machines/status-report.ts';
import { systemClock } from '../../clock/clock.ts';
import { pause } from '../../clock/pause.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { sanitizeLines } from '../../errors/sanitize.ts';
import { volatilePrefix } from '../../etcd/membership/keys.ts';
import { readPidFile } from '../../etcd/process/pid-file.ts';
import { configFileOf, serviceOf } from '../adopt/own-service.ts';
import { disabledManifestPath } from '../adopt/take-over.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import type { Invocation } from '../command.ts';
import { nodeConfigOf, withOwnCluster, withOwnEtcd } from '../etcd/own-cluster.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { hasSystemd } from '../systemd/systemctl.ts';
import { commandOf, type EtcdLaunch, etcdUnit } from './etcd-unit.ts';
import { killAndDisableE2d, readEtcdLaunch, startUnit, unitPath } from './steps.ts';
import { refused, refuseReturn, returnToKubelet } from './to-kubelet.ts';

/** How this node's etcd will run after e2d releases it. */
interface Release {
  readonly etcd: EtcdLaunch;
  readonly config: NodeConfig;
  readonly report: StatusReport | null;
  /** The service that runs e2d, if any. */
  readonly service: string | null;
  /** The unit that will run etcd, or null if this machine does not use systemd. */
  readonly unit: string | null;
  /** The static pod manifest to restore, if the kubelet is to run etcd again. */
  readonly manifest: string | null;
}

/** Runs `e2d release`: stops e2d permanently and leaves etcd running. */
export async function run(invocation: Invocation): Promise<number> {
  return inSession(invocation, async (session) => {
    const { terminal } = invocation;
    const release = await planRelease(invocation, session);
    const { service, manifest } = release;
    const returning = manifest === null ? null : { name: release.etcd.name, service, manifest };
    if (returning !== null) {
      await withOwnCluster(invocation, session, (cluster) =>
        refuseReturn(returning, cluster, session.signal),
      );
    }
    const removesKeys = isOn('remove-keys', invocation);
    if (removesKeys) await refuseWhileOtherNodesRun(release, invocation, session.signal);
    const steps = [...stepsOf(release), ...(removesKeys ? [`Delete ${e2dKeysText}`] : [])];
    const stepLines = steps.map((step, at) => `  ${at + 1}. ${step}\n`).join('');
    terminal.out(
      sanitizeLines(`Steps to release etcd ${release.etcd.name} from e2d:\n${stepLines}`),
    );
    if (isOn('dry-run', invocation)) return 0;
    const message = 'This member will no longer be repaired automatically.';
    await confirmUnlessYes(
      { sentence: message, word: release.etcd.name },
      invocation,
      session.signal,
    );
    if (returning === null) await executeRelease(release, session.signal);
    else {
      await withOwnCluster(invocation, session, (cluster) =>
        returnToKubelet(returning, cluster, session.signal),
      );
    }
    if (removesKeys) {
      await withOwnEtcd(invocation, session, async (etcd) => {
        const keys = { key: `${volatilePrefix}/`, end: `${volatilePrefix}0` };
        const success = [{ kind: 'delete', ...keys }] as const;
        await etcd.transact({ conditions: [], success }, { timeoutMs: 10_000 });
      });
    }
    terminal.out(sanitizeLines(`e2d no longer manages ${release.etcd.name}. ${undoHint}\n`));
    return 0;
  });
}

const e2dKeysText = `all keys under ${volatilePrefix}/`;
const undoHint = 'To undo this, run "e2d adopt".';

async function planRelease(invocation: Invocation, session: Session): Promise<Release> {
  const config = await nodeConfigOf(invocation, session);
  const record = await readPidFile(config.stateDir);
  const etcd = record === null || record === 'damaged' ? null : await readEtcdLaunch(record);
  if (etcd === null) {
    throw refused(
      `No etcd managed by e2d is running on ${config.dataDir}.`,
      'Start the node first, or pass its data directory with --data-dir.',
    );
  }
  const { signal, environment } = session;
  const manifest = commandFlag('manifest', invocation);
  const file = configFileOf(invocation, environment);
  return {
    etcd,
    config,
    report: await askLocalStatus(config.stateDir),
    service: await serviceOf(file, signal),
    unit: hasSystemd() ? String(commandFlag('unit', invocation)) : null,
    manifest: typeof manifest === 'string' ? resolve(environment.cwd, manifest) : null,
  };
}

/** Gossip takes some seconds to notice that a released e2d is gone. */
const gossipDetectionMs = 20_000;

/** Throws `E2D_ADOPT_REFUSED` while e2d runs on other nodes, because they need its keys in etcd. */
async function refuseWhileOtherNodesRun(
  { config, report }: Release,
  invocation: Invocation,
  signal: AbortSignal,
): Promise<void> {
  const shouldWait = !isOn('dry-run', invocation);
  const untilMs = systemClock.nowMs() + (shouldWait ? gossipDetectionMs : 0);
  for (let status = report; ; status = await askLocalStatus(config.stateDir)) {
    const others = (status?.peers ?? []).filter(({ liveness }) => liveness === 'alive');
    if (others.length === 0) return;
    if (systemClock.nowMs() >= untilMs) {
      const names = others.map(({ name }) => name).sort();
      throw refused(
        `Cannot remove e2d's keys while e2d is running on ${joinWithAnd(names)}.`,
        'Release the other nodes first, and pass --remove-keys on the last one.',
      );
    }
    await pause(500, systemClock, signal);
  }
}

function stepsOf({ etcd, config, service, unit, manifest, report }: Release): readonly string[] {
  const running =
    report === null ? 'e2d is already stopped' : `Stop e2d (process ${report.node.pid})`;
  if (manifest !== null) {
    return [
      `Stop and disable ${service ?? 'e2d'}. This also stops etcd`,
      `Move ${disabledManifestPath(manifest)} back to ${manifest}. The kubelet then starts etcd`,
    ];
  }
  const stopStep = service === null ? running : `${running}. Disable ${service}`;
  return [
    `${stopStep}. etcd keeps running without a restart`,
    unit === null
      ? 'Nothing will restart etcd if it exits. Set up a supervisor that runs ' +
        `${commandOf(etcd, config.etcd.extraArgs)}`
      : `Write and enable ${unitPath(unit)}, which restarts etcd with the same flags if it exits`,
  ];
}

async function executeRelease(release: Release, signal: AbortSignal): Promise<void> {
  const { etcd, service, unit, report } = release;
  await killAndDisableE2d({ unit: service, pid: report?.node.pid ?? null }, signal);
  if (unit !== null) await startUnit(unit, etcdUnit(etcd), signal);
}
