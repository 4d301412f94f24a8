import type { HostSurvey } from '../../machines/disk-facts.ts';
import type { Clock } from '../clock/clock.ts';

/** The longest time for a look: a disk that takes longer for a few small reads counts as hung. */
const patienceMs = 10_000;
const tickMs = 1_000;

/**
 * Returns a look at the disks that always ends: the data is `unknown` when the disk hangs (S1). No
 * new look begins before the disk has answered, since each look that hangs holds one of the few
 * threads that read files. S17: time in which this process itself stood still does not count.
 */
export function patientLook(
  look: () => Promise<HostSurvey>,
  { dataDir, clock }: { readonly dataDir: string; readonly clock: Clock },
): () => Promise<HostSurvey> {
  const hanging: HostSurvey = {
    data: {
      kind: 'unknown',
      problem: `the disk of ${dataDir} has not answered for ${patienceMs / 1000} s`,
      remedy: 'look at the kernel log, and at the server if the disk is a remote one',
    },
    abandonedStart: false,
    stamp: null,
  };
  let isHanging = false;
  return () => {
    if (isHanging) return Promise.resolve(hanging);
    return new Promise((resolve, reject) => {
      let waitedMs = 0;
      let timer: unknown;
      const wait = () => {
        const dueMs = clock.nowMs() + tickMs;
        timer = clock.setTimeout(() => {
          if (clock.nowMs() < dueMs + tickMs) waitedMs += tickMs;
          isHanging = waitedMs >= patienceMs;
          if (isHanging) resolve(hanging);
          else wait();
        }, tickMs);
      };
      wait();
      const end = () => {
        isHanging = false;
        clock.clearTimeout(timer);
      };
      look().finally(end).then(resolve, reject);
    });
  };
}
