import type { DrawnFault } from '../drawn-fault.ts';
import { SeededRandom } from '../seeded-random.ts';
import { withSilentDamage } from '../silent-damage.ts';
import { backupDamageKinds } from './damage-faults.ts';
import { type BackupFaultKind, backupFaults } from './faults.ts';
import type { BackupSettings } from './settings.ts';
import { firstFaultMs, healAtMs } from './timing.ts';

export interface BackupFault extends DrawnFault {
  readonly kind: BackupFaultKind;
}

export interface BackupScenario {
  readonly seed: number;
  readonly backup: BackupSettings;
  readonly faults: readonly BackupFault[];
  /** The run ends as soon as its outcome is settled. */
  readonly isShort?: true;
}

const weightedKinds = (Object.keys(backupFaults) as BackupFaultKind[]).flatMap((kind) =>
  Array.from({ length: backupFaults[kind].weight }, () => kind),
);

export function drawBackupScenario(seed: number): BackupScenario {
  // The generator's first numbers are similar for neighboring seeds.
  const random = new SeededRandom(seed).fork();
  const backup: BackupSettings = {
    size: random.pick([1, 3, 3]),
    endpoints: random.pick(['all', 'all', 'first', 'one-wrong'] as const),
    delayMs: random.pick([1_000, 3_000, 3_000, 5_000, 5_000, null]),
    snapshotEveryMs: random.pick([30_000, 60_000, 90_000]),
    verifyIntervalMs: random.pick([20_000, 60_000]),
    keepMs: random.pick([20_000, 60_000, 3_600_000, 3_600_000]),
    keepCount: random.pick([null, 2, 3]),
    workload: 'mixed',
  };
  const faults: BackupFault[] = [];
  for (let left = random.integer(3, 9); left > 0; left -= 1) {
    faults.push(drawFault(random, backup.size, faults.at(-1)));
  }
  const scanMs = random.pick([20, 20, 4_000]);
  faults.sort((a, b) => a.atMs - b.atMs);
  return {
    seed,
    backup: { ...backup, scanMs },
    faults: withSilentDamage(faults, { seed, size: backup.size, kinds: backupDamageKinds }),
  };
}

/** Half of the faults begin during the previous one, such as a restore while e2d is stopped. */
function drawFault(random: SeededRandom, size: number, previous?: BackupFault): BackupFault {
  const kind = random.pick(weightedKinds);
  const startMs =
    previous && random.chance(0.5)
      ? previous.atMs + random.integer(0, random.pick([100, previous.forMs]))
      : random.integer(firstFaultMs, healAtMs);
  const atMs = Math.min(startMs, healAtMs - 1_000);
  const { longestMs } = backupFaults[kind];
  const forMs = random.integer(100, random.pick([longestMs / 10, longestMs, longestMs]));
  const first = random.integer(0, size - 1);
  const count = random.pick([1, 1, 2, 3]);
  const machines = Array.from({ length: Math.min(count, size) }, (_, at) => (first + at) % size);
  const strength = random.next();
  const isInstalled = kind === 'replaced' && strength >= 0.5;
  return { kind: isInstalled ? 'reinstalled' : kind, atMs, forMs, machines, strength };
}
