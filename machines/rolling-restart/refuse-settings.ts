import type { EtcdSettings } from '../cluster-orders.ts';
import { timeoutsIn } from './next-settings.ts';

/** S25: the database needs room under a quota: at it etcd refuses every write, and every order. */
export function refuseQuota(quota: string, databaseBytes: number): string | null {
  const neededBytes = Math.ceil(databaseBytes * 1.25);
  if (Number(quota) > neededBytes) return null;
  return /^\d+$/.test(quota)
    ? `the database has ${databaseBytes} bytes, and needs a quota of more than ${neededBytes}, not ${quota}`
    : "etcd's --quota-backend-bytes is a number of bytes";
}

/** Flags that can only be right for one machine. */
const ofOneMachine = ['listen-metrics-urls', 'host-whitelist', 'cors'];

/** The least that e2d itself needs, or no later order could be given, and heard of. */
const least: EtcdSettings['flags'] = {
  'max-request-bytes': '262144',
  'max-txn-ops': '64',
  'max-concurrent-streams': '64',
};

/**
 * Says why the etcd of all members cannot run with these flags; null where nothing speaks against
 * them. Whether etcd knows a flag, only etcd can tell.
 */
export function refuseSettings(flags: EtcdSettings['flags']): string | null {
  const own = ofOneMachine.find((flag) => flag in flags);
  if (own !== undefined) {
    return `etcd's --${own} differs from machine to machine; use --etcd-extra-args there`;
  }
  const tooLow = Object.keys(least).find(
    (flag) => flag in flags && !(Number(flags[flag]) >= Number(least[flag])),
  );
  if (tooLow !== undefined) {
    return `e2d needs an etcd with --${tooLow}=${least[tooLow]} or more`;
  }
  const { heartbeat, election } = timeoutsIn({ flags });
  if (!(heartbeat > 0 && election > 0)) {
    return "etcd's --heartbeat-interval and --election-timeout are numbers of milliseconds";
  }
  if (election < 5 * heartbeat || election > 50_000) {
    return `etcd wants an --election-timeout of at least five times the --heartbeat-interval, and at most 50000; that would be ${election}, and ${heartbeat}`;
  }
  return null;
}
