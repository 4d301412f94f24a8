import { BackupReader } from '../../../cluster/backup/listing/backup-reader.ts';
import { storeIdentityVerifier } from '../../../cluster/backup/listing/store-identity.ts';
import type { E2dProcess } from '../machine.ts';
import { ProcessTime } from '../process-time.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { simulatedBackupHost } from '../store/simulated-backup-host.ts';

/** Returns what a command can reach when the operator runs it on this machine. */
export function commandEnvironmentOn(machine: SimulatedMachine) {
  const { store, time } = machine.world;
  const { signal } = new AbortController();
  const e2dProcess: E2dProcess = { machine, time: new ProcessTime(time, 1), reach: (act) => act() };
  return {
    signal,
    nowMs: e2dProcess.time.wallTime().getTime(),
    /** Resolves to null if no backup store is configured. */
    openBackup: async (): Promise<BackupReader | null> => {
      if (store === null || machine.config.snapshots === null) return null;
      const { openSnapshots, record } = simulatedBackupHost(e2dProcess, store);
      const snapshots = await openSnapshots(machine.config.snapshots, (url) =>
        storeIdentityVerifier({ url, record, onProblem: () => undefined, isVisitor: true }),
      );
      return BackupReader.open(snapshots, { signal });
    },
  };
}
