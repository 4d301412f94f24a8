import type { BackupScenario } from '../backup-only/scenario.ts';
import type { Scenario } from '../draw.ts';
import type { DrawnFault } from '../drawn-fault.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { BackupPair, NodePair, Part } from './pairs.ts';
import { turns } from './roles.ts';

/** By now, the backup has a snapshot and some segments. */
const firstStrikeMs = 15_000;
const overlapMs = 8_000;
/** How long the machines are off when they lose their disks. */
const lossMs = 500;
/** Faults that outlast the loss do so by this much, so the restore starts under them. */
const outlastMs = 8_000;

interface Timeline<Kind> {
  readonly faults: readonly (DrawnFault & { readonly kind: Kind })[];
  readonly loss: DrawnFault;
}

/** One fault strikes soon after the other, and both end together, before or after the loss. */
function drawTimeline<Kind>(
  random: SeededRandom,
  parts: readonly Part<Kind>[],
  size: number,
): Timeline<Kind> {
  const has = (wanted: Part<Kind>['turn']) => parts.some(({ turn }) => turn === wanted);
  // e2d refuses a rebuild until the quorum has been lost for a while.
  const awaitsRebuild = has('rebuild') && (has('damage') || has('outage'));
  const gapMs = random.pick([300, 1_000, 2_500]) + (awaitsRebuild ? random.pick([0, 12_000]) : 0);
  const overlapEndMs = firstStrikeMs + gapMs + overlapMs * (has('rebuild') ? 2 : 1);
  const outlasts = random.chance(1 / 3) || has('after-loss');
  const lossAtMs = overlapEndMs + (outlasts ? 0 : random.integer(1, 5_000));
  const endMs = overlapEndMs + (outlasts ? outlastMs : 0);
  const timesOf = ({ turn, leadMs }: Part<Kind>, strikeMs: number) => {
    if (turn === 'first-start') return { atMs: 0, forMs: endMs };
    if (turn === 'after-loss') return { atMs: lossAtMs + lossMs, forMs: 2 * outlastMs };
    if (leadMs !== undefined) return { atMs: strikeMs - leadMs, forMs: leadMs };
    return { atMs: strikeMs, forMs: endMs - strikeMs };
  };
  const faults = (random.chance(0.5) ? parts : parts.toReversed())
    .toSorted((a, b) => turns.indexOf(a.turn) - turns.indexOf(b.turn))
    .map((part, at) => {
      const first = random.integer(0, size - 1);
      return {
        kind: part.kind,
        // Some faults choose a variant by the last digits of their times.
        ...timesOf(part, firstStrikeMs + at * gapMs + random.integer(0, 50)),
        machines: size > 1 && random.chance(0.5) ? [first, (first + 1) % size] : [first],
        strength: random.next(),
      };
    });
  return {
    faults,
    loss: { atMs: lossAtMs, forMs: lossMs, machines: [0], strength: random.next() },
  };
}

export function drawNodePair({ target, parts }: NodePair, seed: number): Scenario {
  const random = new SeededRandom(seed);
  const size = target === 'one' ? 1 : 3;
  const { faults, loss } = drawTimeline(random, parts, size);
  // After another snapshot, the restore would not read the object that a fault has altered.
  const altersObject = parts.some(({ turn }) => turn === 'stored-object');
  const fullIntervalMs = altersObject || random.chance(0.5) ? 86_400_000 : 10_000;
  return {
    seed,
    isShort: true,
    draft: {
      size,
      healthCheckTimeoutMs: 5_000,
      learnerTimeoutMs: 5_000,
      maxRemovalsPerHour: 3,
      bootstrapTimeoutMs: 1_800_000,
      onExit: random.pick(['stop-etcd', 'keep-etcd']),
      workload: 'mixed',
      scanMs: 20,
      snapshots: {
        intervalMs: 10_000,
        restorePolicy: parts.some(({ kind }) => kind === 'operator-approve') ? 'manual' : 'auto',
        verifyIntervalMs: random.pick([null, 20_000]),
        keepAllMs: random.pick([10_000, 3_600_000]),
        keepCount: random.pick([null, 2]),
        changes: { delayMs: 1_000, fullIntervalMs },
      },
    },
    faults: [...faults, { ...loss, kind: 'total-loss' }],
  };
}

/** The loss leaves an empty cluster, and an `e2d backup` without its state directory. */
export function drawBackupPair({ parts }: BackupPair, seed: number): BackupScenario {
  const random = new SeededRandom(seed);
  const size = parts.some(({ needsPeers }) => needsPeers) ? 3 : random.pick([1, 3]);
  const { faults, loss } = drawTimeline(random, parts, size);
  return {
    seed,
    isShort: true,
    backup: {
      size,
      endpoints: 'all',
      delayMs: 1_000,
      snapshotEveryMs: random.pick([20_000, 90_000]),
      verifyIntervalMs: 20_000,
      keepMs: random.pick([20_000, 3_600_000]),
      keepCount: random.pick([null, 2]),
      workload: 'mixed',
      scanMs: 20,
    },
    faults: [
      ...faults,
      { ...loss, kind: 'backup-killed', strength: 0 },
      { ...loss, kind: 'replaced' },
    ],
  };
}
