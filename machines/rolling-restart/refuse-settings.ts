import type { Platform } from '../advice/platform.ts';
import { sayOn } from '../advice/render.ts';
import { machine, option, outsideHelm } from '../advice/wording.ts';
import type { EtcdSettings } from '../desired-state.ts';
import { timeoutsIn } from './next-settings.ts';

/**
 * S25: the quota must leave free space. At the quota, etcd rejects all writes, even e2d's requests.
 */
export function refuseQuota(quota: string, databaseBytes: number): string | null {
  const neededBytes = Math.ceil(databaseBytes * 1.25);
  if (Number(quota) > neededBytes) return null;
  return /^\d+$/.test(quota)
    ? `the quota must be more than ${neededBytes} bytes, not ${quota}, because the database ` +
        `already has ${databaseBytes} bytes`
    : "etcd's --quota-backend-bytes must be a number of bytes";
}

/** Flags whose value is specific to one machine. */
const perMachineFlags = ['listen-metrics-urls', 'host-whitelist', 'cors'];

/** The minimum values that e2d needs to write and receive requests, and to add a member. */
export const minimums: EtcdSettings['flags'] = {
  'max-request-bytes': '262144',
  'max-txn-ops': '64',
  'max-concurrent-streams': '64',
  'max-learners': '1',
};

/**
 * Returns why these flags cannot be used on all members, or null if nothing forbids them. Only etcd
 * itself can tell whether it knows a flag.
 */
export function refuseSettings(flags: EtcdSettings['flags'], platform?: Platform): string | null {
  const perMachineFlag = perMachineFlags.find((flag) => flag in flags);
  const say = sayOn(platform);
  if (perMachineFlag !== undefined) {
    return say`etcd's --${perMachineFlag} is specific to each ${machine}. Set it with ${option('etcd-extra-args')}${outsideHelm(' on each node')}`;
  }
  const limited = Object.keys(minimums).filter((flag) => flag in flags);
  const malformed = limited.find((flag) => Number.isNaN(Number(flags[flag])));
  if (malformed !== undefined) {
    return `etcd's --${malformed} must be a number, not ${JSON.stringify(flags[malformed])}`;
  }
  const tooLow = limited.find((flag) => Number(flags[flag]) < Number(minimums[flag]));
  if (tooLow !== undefined) {
    return `e2d needs etcd's --${tooLow} to be at least ${minimums[tooLow]}`;
  }
  const { heartbeat, election } = timeoutsIn({ flags });
  if (!(heartbeat > 0 && election > 0)) {
    return (
      "etcd's --heartbeat-interval and --election-timeout must be positive numbers of " +
      'milliseconds'
    );
  }
  if (election < 5 * heartbeat || election > 50_000) {
    return (
      `etcd's --election-timeout (${election}) must be at least five times the ` +
      `--heartbeat-interval (${heartbeat}), and at most 50000`
    );
  }
  return null;
}
