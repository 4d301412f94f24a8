import type { SnapshotEntry } from './snapshot-entry.ts';
import type { RestoreTestRecord } from './snapshot-record.ts';

/** Describes what the listing shows to be wrong with a snapshot. Returns null if nothing is. */
export function defectOf(entry: SnapshotEntry): string | null {
  if (entry.kind !== 'e2d') return entry.storedBytes === 0 ? 'It is empty.' : null;
  const { stored, content } = entry.record;
  if (content.sizeBytes === 0) return 'It is empty.';
  if (entry.storedBytes !== stored.sizeBytes) {
    return (
      `Its size in the backup store is ${entry.storedBytes} bytes, but ${stored.sizeBytes} ` +
      'bytes were uploaded.'
    );
  }
  // An older etcd rejects even intact data, so its failed restore test does not count.
  const { proof } = entry;
  if (proof?.outcome === 'failed' && !needsNewerEtcd(entry, proof.etcdVersion)) {
    return `Its restore test failed at ${proof.provenAt}: ${proof.sentence}`;
  }
  return null;
}

/** Tells whether the stored snapshot is smaller than what was uploaded. */
export function isSnapshotTruncated(entry: SnapshotEntry): boolean {
  return entry.kind === 'e2d' && entry.storedBytes < entry.record.stored.sizeBytes;
}

/**
 * Data from a newer minor version must not be opened by an older etcd. Patch versions do not change
 * the data format.
 */
export function snapshotVersionBlocker(entry: SnapshotEntry, installed: string): string | null {
  if (entry.kind === 'single') return null;
  const version = entry.kind === 'e2d' ? entry.record.etcdVersion : entry.etcdVersion;
  const snapshotMinor = minorOf(version);
  const installedMinor = minorOf(installed);
  if (snapshotMinor === null) return `Its recorded etcd version "${version}" is invalid.`;
  if (installedMinor === null)
    return (
      `It was written by etcd ${version}, and the installed etcd reports the invalid version ` +
      `"${installed}".`
    );
  if (snapshotMinor.major < 3)
    return `It was written by etcd ${version}, and etcd 3 cannot restore that format.`;
  return needsNewerEtcd(entry, installed)
    ? `It was written by etcd ${version}, which is newer than the installed etcd ${installed}.`
    : null;
}

/** Tells whether a snapshot needs a newer etcd. Returns false if its version is unknown. */
export function needsNewerEtcd(entry: SnapshotEntry, installed: string): boolean {
  if (entry.kind === 'single') return false;
  const snapshotMinor = minorOf(
    entry.kind === 'e2d' ? entry.record.etcdVersion : entry.etcdVersion,
  );
  const installedMinor = minorOf(installed);
  if (snapshotMinor === null || installedMinor === null) return false;
  return (
    snapshotMinor.major > installedMinor.major ||
    (snapshotMinor.major === installedMinor.major && snapshotMinor.minor > installedMinor.minor)
  );
}

function minorOf(version: string): { major: number; minor: number } | null {
  const [, major, minor] = /^v?(\d+)\.(\d+)(?:[.+-]|$)/.exec(version) ?? [];
  return major === undefined ? null : { major: Number(major), minor: Number(minor) };
}

/**
 * Returns the outcome of a restore test as it is reported. The test also counts as failed if the
 * snapshot is intact but its change log is unusable. The snapshot itself can still be restored.
 */
export function reportedTestOutcome({
  outcome,
  withoutChanges,
}: RestoreTestRecord): RestoreTestRecord['outcome'] {
  return withoutChanges === undefined ? outcome : 'failed';
}

/** Tells whether an error code means that a backup is damaged, incomplete or cannot be opened. */
export function isBackupDamage(code: string): boolean {
  return code.startsWith('E2D_SNAPSHOT_') || code.startsWith('E2D_CHAIN_');
}
