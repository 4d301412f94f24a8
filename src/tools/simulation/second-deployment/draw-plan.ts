import type { Fault, FaultKind } from '../faults.ts';
import { SeededRandom } from '../seeded-random.ts';
import type { ClusterSettings } from '../world.ts';
import type { CopyPlan, Loss, SecondDeployment } from './plan.ts';

/** Gives these draws their own random numbers, so that they change no other choice of a seed. */
const streamMask = 0x5ec0_0d00;
const share = 0.25;
const label = 'production';

/** These faults lose no data and stop no cluster cleanly, which would make a takeover right. */
const nodeFaultKinds: readonly FaultKind[] = [
  'message-loss',
  'partition-isolated',
  'crash-e2d',
  'crash-etcd',
  'pause-e2d',
  'machine-away',
  'clock-jump',
];
const storeFaultKinds: readonly FaultKind[] = [
  'store-down',
  'store-slow',
  'store-flaky',
  'store-stale',
];

/** Returns a seed's second deployment and the settings that it needs, or null if it has none. */
export function drawSecondDeployment(
  seed: number,
  draft: ClusterSettings,
): { readonly draft: ClusterSettings; readonly second: SecondDeployment } | null {
  const random = new SeededRandom(seed ^ streamMask).fork();
  if (!random.chance(share)) return null;
  const labelled = { ...draft, gossipLabel: label };
  if (draft.snapshots !== null) {
    return { draft: random.chance(0.5) ? labelled : draft, second: drawCopy(random, draft) };
  }
  if (draft.size === 1) return null;
  const faults = drawFaults(random, draft, nodeFaultKinds);
  return {
    draft: labelled,
    second: { kind: 'old-volumes', wasShrunk: random.chance(0.4), faults },
  };
}

function drawCopy(random: SeededRandom, draft: ClusterSettings): CopyPlan {
  const gossipLabel = random.pick([null, 'staging', 'staging', label]);
  const stops = random.chance(0.4);
  const drawLoss = (): Loss => ({
    of: stops || random.chance(0.75) ? 'original' : 'copy',
    strength: random.next(),
  });
  return {
    kind: 'copy',
    size: random.pick([1, 1, 1, 1, 3]),
    ...(gossipLabel === null ? {} : { gossipLabel }),
    reaches: random.pick(['always', 'after-restore', 'after-restore', 'never', 'never']),
    isOriginalIdle: random.chance(0.5),
    prunesAncestors: random.chance(0.3),
    overlapMs: random.chance(0.75) ? null : random.integer(1, 30) * 1_000,
    stops,
    losses: Array.from({ length: random.pick([1, 1, 2]) }, drawLoss),
    faults: drawFaults(random, draft, [...nodeFaultKinds, ...storeFaultKinds]),
  };
}

function drawFaults(
  random: SeededRandom,
  { size }: ClusterSettings,
  kinds: readonly FaultKind[],
): readonly Fault[] {
  const faults = Array.from({ length: random.integer(0, 3) }, () => ({
    kind: random.pick(kinds),
    atMs: random.integer(0, 30_000),
    forMs: random.integer(500, 15_000),
    machines: [random.integer(0, size - 1)],
    strength: random.next(),
  }));
  return faults.sort((a, b) => a.atMs - b.atMs);
}
