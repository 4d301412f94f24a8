import { resolve } from 'node:path';
import { z } from 'zod';
import { commandOf } from '../../adoption/etcd-unit.ts';
import { configFileOf } from '../../adoption/own-service.ts';
import {
  planRelease,
  type ReleasePlan,
  type ReleaseRequest,
  refuseWhileOtherNodesRun,
  releaseRunningEtcd,
  removeE2dKeys,
  unitPath,
} from '../../adoption/release.ts';
import { disabledManifestPath } from '../../adoption/supervisor.ts';
import { refuseReturn, returnToKubelet } from '../../adoption/to-kubelet.ts';
import { controlSocketOf } from '../../config/paths.ts';
import { textOf } from '../../errors/e2d-error.ts';
import { sanitizeLines } from '../../errors/sanitize.ts';
import { volatilePrefix } from '../../etcd/membership/keys.ts';
import { askNode } from '../client/control-client.ts';
import type { Invocation } from '../command.ts';
import { nodeConfigOf, withOwnCluster, withOwnEtcd } from '../etcd/own-cluster.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { handOverHost } from './host.ts';

/** Runs `e2d release`: stops e2d permanently and leaves etcd running. */
export async function run(invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  return inSession(invocation, async (session) => {
    const { signal } = session;
    const host = handOverHost(signal);
    const plan = await planRelease(await requestOf(invocation, session), host);
    const { service, manifest } = plan;
    const { name } = plan.etcd;
    const returning = manifest === null ? null : { name, service, manifest };
    if (returning !== null) {
      await withOwnCluster(invocation, session, (cluster) =>
        refuseReturn(returning, cluster, signal),
      );
    }
    const removesKeys = isOn('remove-keys', invocation);
    const isDryRun = isOn('dry-run', invocation);
    if (removesKeys) await refuseWhileOtherNodesRun(plan, { shouldWait: !isDryRun }, host);
    const keySteps = removesKeys ? [`Delete all keys under ${volatilePrefix}/`] : [];
    const lines = [...stepsOf(plan), ...keySteps].map((step, at) => `  ${at + 1}. ${step}\n`);
    terminal.out(sanitizeLines(`Steps to release etcd ${name} from e2d:\n${lines.join('')}`));
    if (isDryRun) return 0;
    const message = 'This member will no longer be repaired automatically.';
    await confirmUnlessYes({ sentence: message, word: name }, invocation, signal);
    // The return to the kubelet is a graceful stop, which finishes the backup itself.
    if (returning === null) terminal.out(sanitizeLines(await flushBackup(plan, signal)));
    if (returning === null) await releaseRunningEtcd(plan, signal);
    else {
      await withOwnCluster(invocation, session, (cluster) =>
        returnToKubelet(returning, cluster, host),
      );
    }
    if (removesKeys) await withOwnEtcd(invocation, session, removeE2dKeys);
    terminal.out(sanitizeLines(`e2d no longer manages ${name}. To undo this, run "e2d adopt".\n`));
    return 0;
  });
}

/** Longer than the node takes to give up. */
const flushTimeoutMs = 50_000;

/** S30: has the node store all writes before it is killed. Returns what to tell the operator. */
async function flushBackup({ config, report }: ReleasePlan, signal: AbortSignal): Promise<string> {
  if (report === null || config.snapshots === null) return '';
  const socket = controlSocketOf(config.stateDir);
  try {
    const options = { timeoutMs: flushTimeoutMs, signal };
    const flushed = flushedSchema.parse(await askNode(socket, { method: 'flushBackup' }, options));
    return flushed === null
      ? ''
      : `The backup has all writes up to revision ${flushed.revision}.\n`;
  } catch (error) {
    signal.throwIfAborted();
    return `Warning: the last writes may not be backed up. "e2d snapshot list --ranges" shows where the backup ends. ${textOf(error)}\n`;
  }
}

const flushedSchema = z.object({ revision: z.number() }).nullable();

async function requestOf(invocation: Invocation, session: Session): Promise<ReleaseRequest> {
  const { environment } = session;
  const manifest = commandFlag('manifest', invocation);
  return {
    config: await nodeConfigOf(invocation, session),
    file: configFileOf(invocation.flags, environment),
    unit: String(commandFlag('unit', invocation)),
    manifest: typeof manifest === 'string' ? resolve(environment.cwd, manifest) : null,
  };
}

function stepsOf({
  etcd,
  config,
  service,
  unit,
  manifest,
  report,
}: ReleasePlan): readonly string[] {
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
