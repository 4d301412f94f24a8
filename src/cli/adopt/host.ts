import { anySignal } from '../../base/clock/deadline.ts';
import type { HandOverHost } from '../../cluster/adoption/restart.ts';
import { askLocalStatus } from '../client/ask-reports.ts';
import { listenForHangUp } from '../stop-signals.ts';

/** Connects an adoption or release to this process's signals and to the local admin socket. */
export function handOverHost(signal: AbortSignal): HandOverHost {
  return {
    signal,
    readStatus: askLocalStatus,
    async uninterrupted(work) {
      const { hangUp, release } = listenForHangUp();
      try {
        await work(anySignal([signal, hangUp.signal]));
      } finally {
        release();
      }
    },
  };
}
