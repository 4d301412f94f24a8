import type { ReadOnlySnapshotHost, SnapshotHost } from '../cluster/backup/host.ts';
import type { CertificateHost, ReadOnlyCertificateHost } from '../cluster/certificates/host.ts';
import type { DiskHost, ReadOnlyDiskHost } from '../cluster/disk/host.ts';
import type { EtcdHost } from '../cluster/local-member/host.ts';
import type { LockHost } from '../cluster/membership/host.ts';
import type { PeersHost } from '../cluster/peers/host.ts';
import type { RestoreHost } from '../cluster/restore/host.ts';
import type { HasShutdownHost } from '../cluster/shutdown/host.ts';
import type { TlsMigrationHost } from '../cluster/tls-migration/host.ts';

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
    Partial<Pick<EtcdHost, 'runs' | 'runningFlags' | 'installedVersion'>>,
    ReadOnlySnapshotHost,
    ReadOnlyCertificateHost,
    PeersHost,
    HasShutdownHost {}
