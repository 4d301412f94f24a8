import type { ReadOnlySnapshotHost, SnapshotHost } from '../backup/host.ts';
import type { RestoreHost } from '../backup/restore/host.ts';
import type { CertificateHost, ReadOnlyCertificateHost } from '../certificates/host.ts';
import type { DiskHost, ReadOnlyDiskHost } from '../disk/host.ts';
import type { EtcdHost } from '../member/host.ts';
import type { LockHost } from '../membership/host.ts';
import type { PeersHost } from '../peers/host.ts';
import type { HasShutdownHost } from '../shutdown/shutdown-host.ts';
import type { TlsMigrationHost } from '../tls-migration/host.ts';

/**
 * The machine that a node runs on, as each subject declares it. The rest of a node is the same on
 * real and simulated hosts.
 */
export interface Host
  extends DiskHost,
    EtcdHost,
    SnapshotHost,
    RestoreHost,
    CertificateHost,
    PeersHost,
    TlsMigrationHost,
    LockHost,
    HasShutdownHost {
  /** Returns a new random node id: 12 hexadecimal digits. */
  newNodeId(): string;
}

/** The read-only part of a host. It is all that an observing e2d has. */
export interface ReadOnlyHost
  extends ReadOnlyDiskHost,
    ReadOnlySnapshotHost,
    ReadOnlyCertificateHost,
    PeersHost,
    HasShutdownHost {}
