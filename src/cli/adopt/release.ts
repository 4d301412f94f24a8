import { resolve } from 'node:path';
import { z } from 'zod';
import { volatilePrefix } from '../../adapters/etcd/e2d-keys/keys.ts';
import { controlSocketOf } from '../../base/config/paths.ts';
import { sanitizeLines } from '../../base/errors/sanitize.ts';
import { commandOf } from '../../cluster/adoption/etcd-unit.ts';
import { configFileOf } from '../../cluster/adoption/own-service.ts';
import {
  checkRelease,
  planRelease,
  type ReleaseHost,
  type ReleasePlan,
  type ReleaseRequest,
  release,
  unitPath,
} from '../../cluster/adoption/release.ts';
import { disabledManifestPath } from '../../cluster/adoption/supervisor.ts';
import { askNode } from '../client/control-client.ts';
import type { Invocation } from '../command.ts';
import { nodeConfigOf, withOwnCluster } from '../etcd/own-cluster.ts';
import { confirmUnlessYes } from '../output/confirm.ts';
import { commandFlag, isOn } from '../own-flags.ts';
import { inSession, type Session } from '../session.ts';
import { handOverHost } from './host.ts';

/** Runs `e2d release`: stops e2d permanently and leaves etcd running. */
export async function run(invocation: Invocation): Promise<number> {
  const { terminal } = invocation;
  return inSession(invocation, async (session) => {
    const { signal } = session;
    const host = releaseHost(invocation, session);
    const isDryRun = isOn('dry-run', invocation);
    const plan = await planRelease(await requestOf(invocation, session), host);
    await checkRelease(plan, { shouldWait: !isDryRun }, host);
    const { name } = plan.etcd;
    const keySteps = plan.removesKeys ? [`Delete all keys under ${volatilePrefix}/`] : [];
    const lines = [...stepsOf(plan), ...keySteps].map((step, at) => `  ${at + 1}. ${step}\n`);
    terminal.out(sanitizeLines(`Steps to release etcd ${name} from e2d:\n${lines.join('')}`));
    if (isDryRun) return 0;
    const message = 'This member will no longer be repaired automatically.';
    await confirmUnlessYes({ sentence: message, word: name }, invocation, signal);
    await release(plan, host);
    terminal.out(
      sanitizeLines(`e2d no longer manages ${name}. To reverse this, run "e2d adopt".\n`),
    );
    return 0;
  });
}

/** Longer than the node takes to give up. */
const flushTimeoutMs = 50_000;

function releaseHost(invocation: Invocation, session: Session): ReleaseHost {
  const { signal } = session;
  return {
    ...handOverHost(signal),
    withCluster: (work) => withOwnCluster(invocation, session, work),
    async flushBackup(stateDir) {
      const options = { timeoutMs: flushTimeoutMs, signal };
      const answer = await askNode(controlSocketOf(stateDir), { method: 'flushBackup' }, options);
      return flushedSchema.parse(answer);
    },
    inform: (message) => invocation.terminal.out(sanitizeLines(`${message}\n`)),
  };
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
    removesKeys: isOn('remove-keys', invocation),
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
