/** The extra time that a large database gets. These are limits for slow disks, not estimates. */

const stepBytes = 100_000_000;

/** Rounds down, so that a small database counts as none, and a growing one rarely changes. */
export function roundDatabaseBytes(bytes: number): number {
  return Math.floor(bytes / stepBytes) * stepBytes;
}

/** For etcd to read all keys, when it starts or hashes them: 30 s for each GB. */
export function loadingMs(databaseBytes = 0): number {
  return Math.floor(databaseBytes / 1_000_000) * 30;
}

/** For a learner to receive, store and load the leader's database: two minutes for each GB. */
export function receivingMs(databaseBytes = 0): number {
  return 4 * loadingMs(databaseBytes);
}

/** For etcd to serve under a new version or supervisor. It may first rewrite the database. */
export function serveTimeoutMs(databaseBytes = 0): number {
  return 300_000 + loadingMs(databaseBytes);
}
