import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open, readFile, rename, rm } from 'node:fs/promises';
import { serveTimeoutMs } from '../../../machines/database-time.ts';
import { minorOf } from '../../../machines/versions/version-conflicts.ts';
import { databaseBytesIn } from '../../adapters/etcd/data-dir/database-size.ts';
import { adoptEtcd } from '../../adapters/etcd/process/adopt.ts';
import { readProcessLink } from '../../adapters/etcd/process/proc.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { pause } from '../../base/clock/pause.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { type E2dError, textWithRemedy } from '../../base/errors/e2d-error.ts';
import { writeFileAtomically } from '../../base/files/atomic-file.ts';
import { exists, isFile } from '../../base/files/exists.ts';
import { nullIfMissing } from '../../base/files/missing.ts';
import { type Answer, describeAnswers, missingAnswers } from './answers.ts';
import { rolledBackError, unfinishedError } from './errors.ts';
import { readClusterFromData } from './find-etcd.ts';
import { dropInPath, writeOptions } from './own-service.ts';
import type { AdoptionPlan } from './plan.ts';
import { killAndDisableE2d } from './release.ts';
import { neverAborts } from './restart.ts';
import { disabledManifestPath } from './supervisor.ts';
import { propertyOf, systemctl } from './systemd.ts';

/** What it takes to undo an adoption. It is read before anything is changed. */
export interface Undo {
  /** The previous text of each file that the adoption writes. Null if it did not exist. */
  readonly files: ReadonlyMap<string, string | null>;
  readonly hadStateDir: boolean;
  /** True if etcd's unit started at boot. */
  readonly wasEnabled: boolean;
  /** The binary, working directory and log file of the running etcd. */
  readonly exe: string;
  readonly cwd: string;
  readonly logFile: string;
}

type RestartingPlan = AdoptionPlan & { readonly unit: string };

export async function readUndo(plan: RestartingPlan): Promise<Undo> {
  const { file, unit, found, supervisor, config } = plan;
  const files = new Map<string, string | null>();
  for (const path of [file, dropInPath(unit)]) {
    files.set(path, await readFile(path, 'utf8').catch(nullIfMissing));
  }
  const link = async (name: string) => (await readProcessLink(found.pid ?? 0, name)) ?? '/';
  const log = await link('fd/2');
  const state =
    supervisor.kind === 'unit'
      ? await propertyOf(supervisor.name, 'UnitFileState', neverAborts)
      : '';
  return {
    files,
    hadStateDir: await exists(config.stateDir),
    wasEnabled: state === 'enabled',
    exe: (await link('exe')).replace(/ \(deleted\)$/, ''),
    cwd: await link('cwd'),
    logFile: (await isFile(log)) ? log : '/dev/null',
  };
}

interface FailedAdoption {
  /** What went wrong under e2d, as a clause. */
  readonly problem: string;
  readonly undo: Undo;
  /** What etcd answered before the adoption. */
  readonly answers: readonly Answer[];
}

/** S27: gives etcd back to its previous manager. Returns the error that reports the outcome. */
export async function fallBack(
  plan: RestartingPlan,
  { problem, undo, answers }: FailedAdoption,
): Promise<E2dError> {
  const log = `"journalctl -u ${plan.unit}" has e2d's log`;
  try {
    await refuseOtherData(plan);
    await killAndDisableE2d({ unit: plan.unit, pid: null }, neverAborts);
    await stopEtcd(plan.config);
    // e2d could have replaced the member until it was killed.
    await refuseOtherData(plan);
    await restoreFiles(plan, undo);
    await startAsBefore(plan, undo);
    await waitForAnswers(plan, answers);
  } catch (cause) {
    return unfinishedError(
      `The adoption failed: ${problem}. e2d could not reverse it: ${textWithRemedy(cause)}`,
      `Check etcd now. ${log}.`,
      cause,
    );
  }
  return rolledBackError(
    `The adoption failed and was reversed: ${problem}.`,
    `etcd runs and answers as before. Fix the cause, and run this command again. ${log}.`,
  );
}

/** S8, S23: the previous etcd may start only on its own data, in a format that it can read. */
async function refuseOtherData(plan: RestartingPlan): Promise<void> {
  const { found, comparison, config } = plan;
  const { clusterId, memberId } = await readClusterFromData(found.dataDir, config.walDir);
  if (clusterId !== plan.clusterId || memberId !== plan.memberId) {
    throw new Error(`${found.dataDir} now holds the data of another member (S8).`);
  }
  const pinned = config.etcd.version;
  if (pinned !== null && minorOf(pinned) !== minorOf(comparison?.version ?? pinned)) {
    throw new Error(`etcd ${pinned} may have upgraded the data (S23).`);
  }
}

const stopGraceMs = 60_000;

async function stopEtcd({ stateDir, dataDir, name }: NodeConfig): Promise<void> {
  const adoption = await adoptEtcd({ stateDir, dataDir, name: name ?? '' });
  if (adoption.kind === 'conflict') throw new Error(`${adoption.reason}.`);
  if (adoption.kind === 'not-running') return;
  // The wait for an adopted process does not keep Node.js running.
  const keepAlive = setInterval(() => undefined, stopGraceMs);
  await adoption.etcd.stop({ graceMs: stopGraceMs }).finally(() => clearInterval(keepAlive));
}

async function restoreFiles({ file, owner, config }: RestartingPlan, undo: Undo): Promise<void> {
  for (const [path, text] of undo.files) {
    if (text === null) await rm(path, { force: true });
    else if (path === file) await writeOptions(path, text, owner);
    else await writeFileAtomically(path, text);
  }
  if (!undo.hadStateDir) await rm(config.stateDir, { recursive: true, force: true });
  await systemctl(['daemon-reload'], neverAborts);
}

async function startAsBefore(plan: RestartingPlan, undo: Undo): Promise<void> {
  const { supervisor, waiting } = plan;
  if (supervisor.kind === 'manifest') {
    await rename(disabledManifestPath(supervisor.path), supervisor.path);
  } else if (supervisor.kind === 'unit') {
    if (undo.wasEnabled) await systemctl(['enable', supervisor.name], neverAborts);
    await systemctl(['start', '--no-block', supervisor.name], neverAborts);
  } else {
    if (waiting !== null) await systemctl(['enable', waiting], neverAborts);
    await startDetached(plan, undo);
  }
}

/** Starts an etcd that had no manager with its old user, arguments and variables. */
async function startDetached({ found, owner }: RestartingPlan, undo: Undo): Promise<void> {
  const { commandLine: [, ...args] = [], environment = [] } = found.start ?? {};
  const env = Object.fromEntries(environment.map((entry) => entry.split(/=(.*)/s, 2)));
  const log = await open(undo.logFile, 'a');
  try {
    const child = spawn(undo.exe, args, {
      ...{ uid: owner.uid, gid: owner.gid, cwd: undo.cwd, env },
      detached: true,
      stdio: ['ignore', log.fd, log.fd],
    });
    await once(child, 'spawn');
    child.unref();
  } finally {
    await log.close();
  }
}

async function waitForAnswers(plan: RestartingPlan, answers: readonly Answer[]): Promise<void> {
  const limit = deadline(serveTimeoutMs(await databaseBytesIn(plan.config.dataDir)));
  for (;;) {
    const missing = await missingAnswers(answers, { tls: plan.config.tls, signal: neverAborts });
    if (missing.length === 0) return;
    if (limit.aborted) throw new Error(`etcd does not answer ${describeAnswers(missing)}.`);
    await pause(500, systemClock, neverAborts);
  }
}
