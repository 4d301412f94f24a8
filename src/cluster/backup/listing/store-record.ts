import { fileStoreError } from '../../../adapters/object-stores/directory/errors.ts';
import { withCallLimit } from '../../../adapters/object-stores/limited-files.ts';
import { missingMount, readMounts, realPathOf } from '../../../base/files/mounts.ts';
import {
  type MachineMarker,
  type MarkerLocation,
  markerPathOf,
  readOwnMarker,
  writeMachineMarker,
} from '../../disk/machine-marker.ts';

/** What a machine has on record about its backup store. */
export interface StoreRecord {
  read(): Promise<MachineMarker['store']>;
  write(store: MachineMarker['store']): Promise<unknown>;
  /** The file that an operator removes to make the machine forget its backup store. */
  path(): Promise<string | null>;
  /** Returns the mount point that a backup store belongs on, if nothing is mounted there. */
  missingMount(url: string): Promise<string | null>;
}

/** Keeps the record in the machine's marker file. */
export function storeRecordAt(location: MarkerLocation): StoreRecord {
  // Each listing reads the record, and then asks for its path only to prepare a message.
  let lastPath: string | undefined;
  return {
    async read() {
      const found = await readOwnMarker(location);
      lastPath = found?.path;
      return found?.mark?.store ?? null;
    },
    async write(store) {
      lastPath = await writeMachineMarker(location, { store });
    },
    path: async () => lastPath ?? markerPathOf(location),
    async missingMount(url) {
      const [, path] = /^file:\/\/(\/.*)$/s.exec(url) ?? [];
      if (path === undefined) return null;
      const real = await withCallLimit(realPathOf)(path).catch((problem: unknown) => {
        throw fileStoreError(problem, url, 'resolve its path');
      });
      return missingMount(real, await readMounts());
    },
  };
}
