import type { BackupReader } from '../../backup/snapshots/backup-reader.ts';
import type { E2dProcess } from '../machine.ts';
import { ProcessTime } from '../process-time.ts';
import type { SimulatedMachine } from '../simulated-machine.ts';
import { openBackup } from '../store/simulated-restore.ts';

/** Returns what a command can reach when the operator runs it on this machine. */
export function commandEnvironmentOn(machine: SimulatedMachine) {
  const { store, time } = machine.world;
  const { signal } = new AbortController();
  const e2dProcess: E2dProcess = { machine, time: new ProcessTime(time, 1), reach: (act) => act() };
  return {
    signal,
    nowMs: e2dProcess.time.wallTime().getTime(),
    /** Resolves to null if no backup store is configured. */
    openBackup: async (): Promise<BackupReader | null> =>
      store && openBackup({ e2dProcess: e2dProcess, store, signal }),
  };
}
