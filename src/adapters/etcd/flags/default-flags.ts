import { option } from '../../../../machines/advice/wording.ts';
import { say } from '../../../base/errors/say.ts';
import type { EtcdVersion } from '../binaries/etcd-version.ts';
/** All of e2d's defaults for etcd flags are defined in this file. */

/** The spelling of a flag in a range of etcd versions. */
export interface FlagSpelling {
  readonly since: EtcdVersion;
  readonly flag: string;
  /** Set where the flag has become a key of `--feature-gates`. */
  readonly gate?: string;
}

export interface DefaultFlag {
  readonly value: string;
  /**
   * Oldest first. The last spelling whose `since` is reached applies. Older versions get no flag.
   */
  readonly spellings: readonly FlagSpelling[];
  readonly why: string;
  /** Omitted if the launch skips etcd's comparison of the data. */
  readonly notOfRestored?: true;
  /** Omitted if etcd compares its members after each compaction. */
  readonly notWithCompactionCheck?: true;
  /** The flag is passed only if etcd requires client certificates. */
  readonly withClientCertificates?: true;
}

function inAllVersions(flag: string): readonly FlagSpelling[] {
  return [{ since: '3.4.0', flag }];
}

export const defaultQuotaBytes = 8 * 1024 ** 3;

export const defaultFlags: readonly DefaultFlag[] = [
  {
    value: 'periodic',
    spellings: inAllVersions('auto-compaction-mode'),
    why: 'Compacts history by age, which is easier to reason about than a number of revisions.',
  },
  {
    value: '1h',
    spellings: inAllVersions('auto-compaction-retention'),
    why:
      'By default etcd keeps every revision until the quota blocks all writes. One hour lets ' +
      'watchers and backups catch up after a typical interruption.',
  },
  {
    value: String(defaultQuotaBytes),
    spellings: inAllVersions('quota-backend-bytes'),
    why:
      '8 GiB is the largest size that etcd recommends. Its default of 2 GiB makes busy ' +
      'clusters read-only too early.',
  },
  {
    value: 'true',
    spellings: inAllVersions('pre-vote'),
    why:
      'Keeps a member that returns from a network partition from disrupting a healthy leader. ' +
      'Off by default in 3.4.',
  },
  {
    value: 'true',
    spellings: inAllVersions('strict-reconfig-check'),
    why:
      "Makes etcd reject a membership change that would lose quorum, in addition to e2d's own " +
      'checks.',
  },
  {
    value: 'true',
    spellings: [
      { since: '3.4.0', flag: 'experimental-initial-corrupt-check' },
      { since: '3.6.0', flag: 'feature-gates', gate: 'InitialCorruptCheck' },
    ],
    why:
      'A member compares its data with its peers before serving clients, so it cannot spread ' +
      'corruption after an unclean shutdown. It pauses the writes of each peer, so it is skipped ' +
      'after an orderly exit or a restore. Also skipped while no member is serving, because each ' +
      'would wait for the others; e2d compares those members once they are serving.',
    notOfRestored: true,
  },
  {
    value: '12h',
    spellings: [
      { since: '3.4.0', flag: 'experimental-corrupt-check-time' },
      { since: '3.6.0', flag: 'corrupt-check-time' },
    ],
    why:
      'The leader compares all members and raises the CORRUPT alarm on a mismatch. The check ' +
      'pauses writes while it reads the whole database, so it runs only twice a day.',
    notWithCompactionCheck: true,
  },
  {
    value: 'true',
    spellings: [
      { since: '3.5.5', flag: 'experimental-compact-hash-check-enabled' },
      { since: '3.6.0', flag: 'feature-gates', gate: 'CompactHashCheck' },
    ],
    why:
      'Compares the hashes that compaction already computes. This detects corruption within an ' +
      'hour at almost no cost.',
  },
  {
    value: '1m',
    spellings: [
      { since: '3.4.11', flag: 'experimental-watch-progress-notify-interval' },
      { since: '3.6.0', flag: 'watch-progress-notify-interval' },
    ],
    why:
      'Gives watchers of idle keys a recent revision to resume from, well within the one hour ' +
      'of retained history. The default is 10 minutes.',
  },
  {
    value: 'extensive',
    spellings: inAllVersions('metrics'),
    why: 'Adds a latency histogram for each RPC, which helps to diagnose incidents.',
  },
  {
    value: 'false',
    spellings: inAllVersions('enable-grpc-gateway'),
    why:
      'The JSON gateway connects to etcd with its own certificate. With authentication ' +
      "enabled, gateway clients would get the permissions of that certificate's user. e2d does " +
      say`not need the gateway. ${option('grpc-gateway')} turns it on.`,
    withClientCertificates: true,
  },
  {
    value: 'zap',
    spellings: inAllVersions('logger'),
    why: 'Writes structured logs in every version. By default 3.4 uses an older format.',
  },
  {
    value: 'stderr',
    spellings: inAllVersions('log-outputs'),
    why:
      'Sends the log to the file that e2d opened, even under systemd, so that e2d can find out ' +
      'why etcd exited.',
  },
];
