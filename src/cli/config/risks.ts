import { existsSync } from 'node:fs';
import { BlockList, isIPv6 } from 'node:net';
import { resolve } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { findingText } from '../../../machines/preflight/finding.ts';
import { configuredFlags } from '../../adapters/etcd/flags/configured-flags.ts';
import { isLoopback } from '../../base/config/address.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import { parseStoreUrl } from '../../base/config/store-url.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { flagProblems } from '../../cluster/local-member/flag-problems.ts';

/** Warns about valid setups that put data at risk. A start does not, as they may be deliberate. */
export function riskWarnings(config: NodeConfig): readonly string[] {
  const risks = [backupRisk(config), gossipRisk(config), ...flagRisks(config)];
  return risks.filter((risk) => risk !== null);
}

function flagRisks(config: NodeConfig): readonly string[] {
  const isReported = (flag: string) => config.warnings.some((one) => one.includes(`--${flag},`));
  return flagProblems(configuredFlags(config.etcd), config)
    .filter(({ flag }) => !isReported(flag))
    .map(findingText);
}

function backupRisk({ snapshots, observes, dataDir }: NodeConfig): string | null {
  if (observes) return null;
  if (snapshots === null) {
    return say`No backups are taken, so losing the disks loses all data. Set ${option('snapshot-backup-url')}.`;
  }
  const location = locationOf(snapshots.url);
  if (location?.kind === 'file') {
    const path = resolve(location.path);
    if (`${path}/`.startsWith(`${dataDir}/`)) {
      return 'The backup store is inside the data directory. Put it on another disk.';
    }
    return existsSync(path)
      ? null
      : `The backup directory ${path} was not found. Until it exists, a new node waits and no ` +
          'backups are taken. Mount its disk, or create it if this backup store is new.';
  }
  return location === null || snapshots.encryptionKeyFile !== null
    ? null
    : 'Backups are not encrypted, so anyone who can read the backup store can read all data. Set ' +
        say`${option('snapshot-encryption-key-file')}.`;
}

/** Null for an invalid URL, which is already reported. */
function locationOf(url: string) {
  try {
    return parseStoreUrl(url);
  } catch (error) {
    if (error instanceof E2dError) return null;
    throw error;
  }
}

function gossipRisk({ gossip, gossipKeyFile, caKeyFile, tls, requiredSize }: NodeConfig) {
  const hosts = [gossip.advertise.host, ...(gossip.otherHosts ?? [])];
  const host = hosts.find((one) => !isLoopback(one) && !isPrivate(one)) ?? gossip.advertise.host;
  if (gossipKeyFile !== null || caKeyFile !== null || isLoopback(host)) return null;
  const isPublic = !isPrivate(host);
  // A single node does not gossip until its cluster grows. With TLS, a start already warns.
  if (!isPublic && (requiredSize === 1 || tls !== null)) return null;
  return (
    `Gossip is not encrypted on the ${isPublic ? 'public ' : ''}address ${host}, so ` +
    'anyone who can reach it can pose as a node. ' +
    say`Set ${{ action: 'gossip-key-options' }}.`
  );
}

const privateRanges = [
  ['10.0.0.0', 8],
  ['100.64.0.0', 10],
  ['169.254.0.0', 16],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['fc00::', 7],
  ['fe80::', 10],
] as const;

function isPrivate(ip: string): boolean {
  const familyOf = (address: string) => (isIPv6(address) ? 'ipv6' : 'ipv4');
  const ranges = new BlockList();
  for (const [network, bits] of privateRanges) ranges.addSubnet(network, bits, familyOf(network));
  return ranges.check(ip, familyOf(ip));
}
