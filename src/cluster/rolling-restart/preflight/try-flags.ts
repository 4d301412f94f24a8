import { open, rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { machine, option } from '../../../../machines/advice/wording.ts';
import { blocker, type Finding, warning } from '../../../../machines/preflight/finding.ts';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { Connection } from '../../../adapters/etcd/client/connection.ts';
import { etcdArguments } from '../../../adapters/etcd/flags/etcd-arguments.ts';
import { etcdEnvironment } from '../../../adapters/etcd/flags/etcd-environment.ts';
import { classifyExit } from '../../../adapters/etcd/process/classify-exit.ts';
import { systemClock } from '../../../base/clock/clock.ts';
import { deadline } from '../../../base/clock/deadline.ts';
import { pause } from '../../../base/clock/pause.ts';
import { flagsOfEnvironment, parseExtraArguments } from '../../../base/config/extra-arguments.ts';
import { say } from '../../../base/errors/say.ts';
import { runTool } from '../../restore/offline/run-tool.ts';
import {
  makeScratchDirectory,
  removeStaleScratch,
} from '../../restore/offline/scratch-directory.ts';
import { ScratchProcess, sockets } from '../../restore/offline/scratch-process.ts';

/** A binary, and the operator's flags and variables that it will be launched with. */
export interface TestLaunch {
  readonly binaries: EtcdBinaries;
  readonly extraArgs: readonly string[];
  readonly passEnv: readonly string[];
}

const timeoutMs = 30_000;

/** Has etcd parse its flags and exit. This needs no disk space, but misses invalid combinations. */
export async function parseFlags(
  trial: TestLaunch,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const args = [...scratchArguments(trial), '--version'];
  const run = { args, environment: {}, signal, timeoutMs };
  const { stderr, ...exit } = await runTool(trial.binaries.etcd, run);
  return exit.code === 0 ? [] : [rejection(trial, exit, stderr)];
}

/** Starts an empty one-member etcd on Unix sockets in `workDir`, and waits until it serves. */
export async function startWithFlags(
  trial: TestLaunch,
  { workDir, signal }: { readonly workDir: string; readonly signal: AbortSignal },
): Promise<readonly Finding[]> {
  await removeStaleScratch(workDir);
  const directory = await makeScratchDirectory(workDir);
  try {
    // The running etcd holds the extra ports, and the scratch etcd must not be reachable.
    const args = [...scratchArguments(trial), ...fastElectionFlags(trial)]
      .filter((arg) => !/^--listen-(?:metrics|client-http)-urls=/.test(arg))
      .map(withAbsolutePaths);
    const passEnv = trial.passEnv.filter((name) => !name.startsWith('ETCD_LISTEN_'));
    const command = { args, environment: etcdEnvironment(process.env, passEnv) };
    const { binaries } = trial;
    const etcd = new ScratchProcess({ binaries, directory, dataDir, name, signal, command });
    try {
      await etcd.started();
      return await outcomeOf(etcd, { trial, directory, signal });
    } finally {
      await etcd.kill();
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

const name = 'preflight';
/** It is relative, so that a search for the member's data directory never finds this process. */
const dataDir = 'data';

function scratchArguments({ binaries, extraArgs, passEnv }: TestLaunch): readonly string[] {
  const [client, peer] = [`unix://${sockets.client}`, `unix://${sockets.peer}`];
  return etcdArguments({
    name,
    dataDir,
    listenPeerUrls: [peer],
    advertisePeerUrls: [peer],
    listenClientUrls: [client],
    advertiseClientUrls: [client],
    launch: { initialCluster: `${name}=${peer}`, clusterState: 'new', clusterToken: name },
    etcdVersion: binaries.version,
    extraArgs,
    passEnv,
  }).map((arg) => (arg.startsWith('--data-dir=') ? `--data-dir=${dataDir}` : arg));
}

/**
 * Even a single member waits up to a second for its election. The timeouts are shortened only if
 * the operator has set neither, because they would otherwise be part of the test.
 */
export function fastElectionFlags({
  extraArgs,
  passEnv,
}: Omit<TestLaunch, 'binaries'>): readonly string[] {
  const timeouts = { 'heartbeat-interval': 10, 'election-timeout': 100 };
  const given = parseExtraArguments(extraArgs).flags.map(({ flag }) => flag);
  if ([...given, ...flagsOfEnvironment(passEnv)].some((flag) => flag in timeouts)) return [];
  return Object.entries(timeouts).map(([flag, ms]) => `--${flag}=${ms}`);
}

/** The real etcd runs in e2d's working directory, but the scratch etcd runs in its own. */
function withAbsolutePaths(arg: string): string {
  return arg.replace(/(?<=^--[a-z-]+-file=|,p(?:ub|riv)-key=)[^,]+/g, (path) => resolve(path));
}

async function outcomeOf(
  etcd: ScratchProcess,
  { trial, directory, signal }: { trial: TestLaunch; directory: string; signal: AbortSignal },
): Promise<readonly Finding[]> {
  // The path through the descriptor stays within the length limit of a socket address.
  const handle = await open(directory, 'r');
  const connection = new Connection(`unix:/proc/self/fd/${handle.fd}/${sockets.client}`, {});
  const bounds = { signal, timeoutMs: 1_000 };
  try {
    for (const limit = deadline(timeoutMs); !limit.aborted;) {
      const status = connection.local(({ maintenance }, call) => maintenance.status(call), bounds);
      if ((await status.catch(() => null)) !== null) return [];
      await pause(50, systemClock, signal);
      const { ended } = etcd;
      if (ended !== null) return [rejection(trial, ended.exit, ended.log)];
    }
  } finally {
    connection.close();
    await handle.close();
  }
  // S1: a timeout proves nothing. The machine may be busy, or the election timeout long.
  return [
    warning(
      `A test instance of etcd ${trial.binaries.version} did not serve within ${timeoutMs / 1000} s.`,
      say`Check the load of this ${machine}.`,
    ),
  ];
}

function rejection(
  { binaries: { etcd, version } }: TestLaunch,
  exit: { readonly code: number | null; readonly signal: string | null },
  log: string,
): Finding {
  const flagRemedy = say`Nothing was changed. Correct the flag in your command. If it was set earlier, remove it with "e2d cluster set --etcd FLAG=", from ${option('etcd-extra-args')}, or from the etcd that you adopt.`;
  const [, unknown] = /flag provided but not defined: -+(\S+)/.exec(log) ?? [];
  if (unknown !== undefined) {
    return blocker(`etcd ${version} has no flag --${unknown}.`, flagRemedy);
  }
  const { kind, sentence, evidence } = classifyExit(exit, log);
  const cause = `A test instance of etcd ${version} failed to start: ${sentence}`;
  if (kind === 'bad-flags') return blocker(cause, flagRemedy);
  const lastLine = (evidence ?? log.trim().split('\n').at(-1) ?? '').slice(0, 300);
  const quote = sentence.includes(lastLine.slice(0, 40)) ? '' : ` Its last error: ${lastLine}.`;
  return blocker(
    `${cause}${quote}`,
    say`Check the flags, and that ${etcd} runs on this ${machine}.`,
  );
}
