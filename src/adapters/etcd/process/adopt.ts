import { realpath } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { isSameAddress } from '../../../../machines/quorum.ts';
import { isUnspecified } from '../../../base/config/address.ts';
import { hostOf, portOf, tcpListeners } from '../../../base/config/host-of.ts';
import { EtcdLog } from './etcd-log.ts';
import { type EtcdPidFile, readLaunchRecord, readPidFile, writePidFile } from './pid-file.ts';
import {
  commandLines,
  identifyProcess,
  isSameProcessAlive,
  readMachineId,
  readProcessLink,
} from './proc.ts';
import { RunningEtcd } from './running-etcd.ts';
import { readStartedFlags, startedFlags } from './started-flags.ts';

export interface AdoptOptions {
  readonly stateDir: string;
  readonly dataDir: string;
  readonly name: string;
  /** The peer and client URLs that the etcd must advertise. If absent, any URL is accepted. */
  readonly peerUrl?: string;
  readonly clientUrl?: string;
  /** The URL at which e2d connects to it, if that is not `clientUrl`. */
  readonly dialUrl?: string | undefined;
}

/** Each reason is a clause for "no etcd was adopted: ...". */
export type Adoption =
  | {
      readonly kind: 'adopted';
      readonly etcd: RunningEtcd;
      /** Its command line. */
      readonly args: readonly string[];
    }
  /** No etcd runs on this data dir, so one may be launched. */
  | { readonly kind: 'not-running'; readonly reason: string }
  /** A different etcd runs on this data dir, so none may be launched. */
  | { readonly kind: 'conflict'; readonly pid: number; readonly reason: string };

interface FoundEtcd {
  readonly pid: number;
  readonly name: string | null;
  readonly args: readonly string[];
}

/**
 * Takes over an etcd that an earlier e2d launched (S16). Its pid, start time and boot id must match
 * the pid file, and its command line must have this node's name and data dir. The caller must check
 * that it belongs to the right cluster. If e2d died before it wrote the pid file, the etcd is
 * recognized by its command line and by the fact that it writes to e2d's log file.
 */
export async function adoptEtcd(options: AdoptOptions): Promise<Adoption> {
  const recorded = await readPidFile(options.stateDir);
  const found = await findEtcd(options.dataDir);
  if (found === null) return { kind: 'not-running', reason: await notRunningReason(recorded) };
  if (found.name !== options.name) {
    const reason =
      `process ${found.pid} uses the data directory under the name ` +
      `"${found.name ?? 'default'}", not "${options.name}"`;
    return { kind: 'conflict', pid: found.pid, reason };
  }
  const reason =
    addressMismatch(found, 'initial-advertise-peer-urls', options.peerUrl) ??
    addressMismatch(found, 'advertise-client-urls', options.clientUrl) ??
    listenerMismatch(found, options.dialUrl);
  if (reason !== null) return { kind: 'conflict', pid: found.pid, reason };
  const log = new EtcdLog(options.stateDir);
  const record = await recordFor(found, recorded, { ...options, log });
  if (record === null) {
    const reason = `process ${found.pid} uses the data directory but was not started by e2d`;
    return { kind: 'conflict', pid: found.pid, reason };
  }
  if (record !== recorded) await writePidFile(options.stateDir, record);
  return {
    kind: 'adopted',
    etcd: new RunningEtcd({ stateDir: options.stateDir, record, log }),
    args: found.args,
  };
}

/**
 * Returns a reason if etcd does not advertise the expected address, or else null. A running etcd
 * cannot change its addresses, so it would be unreachable at the new one.
 */
function addressMismatch({ pid, args }: FoundEtcd, flag: string, wanted?: string): string | null {
  const advertised = flagValue(args, flag)?.split(',');
  if (wanted === undefined || advertised === undefined) return null;
  if (advertised.some((url) => isSameAddress(url, wanted))) return null;
  return `process ${pid} still advertises ${advertised.join(', ')}, not ${wanted}`;
}

function listenerMismatch({ pid, args }: FoundEtcd, dialUrl?: string): string | null {
  const urls = flagValue(args, 'listen-client-urls')?.split(',');
  if (dialUrl === undefined || urls === undefined) return null;
  const isListening = tcpListeners(urls).some(
    ({ host, port }) =>
      port === portOf(dialUrl) && (isUnspecified(host) || host === hostOf(dialUrl)),
  );
  return isListening ? null : `process ${pid} still listens on ${urls.join(', ')}, not ${dialUrl}`;
}

/** Returns true if any etcd runs on this data dir, whoever launched it. */
export async function isEtcdOn(dataDir: string): Promise<boolean> {
  return (await pidOfEtcdOn(dataDir)) !== null;
}

/** Returns the pid of the etcd that runs on this data dir, whoever launched it, or null. */
export async function pidOfEtcdOn(dataDir: string): Promise<number | null> {
  return (await findEtcd(dataDir))?.pid ?? null;
}

async function notRunningReason(recorded: EtcdPidFile | 'damaged' | null): Promise<string> {
  if (recorded === null) return 'no etcd was left running';
  if (recorded === 'damaged')
    return 'the PID file is damaged, and no etcd is using this data directory';
  const alive = await isSameProcessAlive(recorded);
  return alive
    ? `process ${recorded.pid} is now a different program`
    : `the recorded process ${recorded.pid} has exited`;
}

/** Finds the running process named etcd that uses this data dir. */
export async function findEtcd(dataDir: string): Promise<FoundEtcd | null> {
  const wanted = await realpath(dataDir).catch(() => resolve(dataDir));
  for await (const { pid, args } of commandLines()) {
    if (basename(args[0] ?? '') !== 'etcd') continue;
    // Other managers configure etcd entirely through environment variables.
    const started = (await readStartedFlags(pid).catch(() => null)) ?? startedFlags(args, []);
    const given = started.get('data-dir');
    if (given === undefined) continue;
    const path = resolve((await readProcessLink(pid, 'cwd')) ?? '/', given);
    if ((await realpath(path).catch(() => path)) !== wanted) continue;
    if ((await identifyProcess(pid)) === null) continue;
    return { pid, name: started.get('name') ?? null, args };
  }
  return null;
}

/** Returns the pid file record, or rebuilds it from the process. Null if e2d did not launch it. */
async function recordFor(
  found: FoundEtcd,
  recorded: EtcdPidFile | 'damaged' | null,
  options: AdoptOptions & { readonly log: EtcdLog },
): Promise<EtcdPidFile | null> {
  if (recorded !== null && recorded !== 'damaged' && recorded.pid === found.pid) {
    if (await isSameProcessAlive(recorded)) return recorded;
  }
  const identity = await identifyProcess(found.pid);
  const logPath = await realpath(options.log.path).catch(() => options.log.path);
  const ours = (await readProcessLink(found.pid, 'fd/2')) === logPath;
  const exe = await readProcessLink(found.pid, 'exe');
  const clientUrl = flagValue(found.args, 'advertise-client-urls')?.split(',')[0];
  if (identity === null || !ours || exe === null || clientUrl === undefined) return null;
  return {
    ...identity,
    machineId: await readMachineId(),
    exe,
    name: options.name,
    dataDir: resolve(options.dataDir),
    clientUrl,
    version: 'unknown',
    logOffset: 0,
    ...(await readLaunchRecord(options.stateDir)),
  };
}

/**
 * Returns the value of a flag on a command line, in any form that etcd takes. Null when there is
 * none.
 */
export function flagValue(args: readonly string[], flag: string): string | null {
  for (const [index, argument] of args.entries()) {
    const bare = argument.replace(/^--?/, '');
    if (bare === argument) continue;
    if (bare === flag) return args[index + 1] ?? null;
    if (bare.startsWith(`${flag}=`)) return bare.slice(flag.length + 1);
  }
  return null;
}
