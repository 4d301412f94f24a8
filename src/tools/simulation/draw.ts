import { drawGroup } from './auto-scaling/draw-group.ts';
import type { GroupPlan } from './auto-scaling/plan.ts';
import { changeKinds } from './change-faults.ts';
import type { Fault, FaultKind } from './faults.ts';
import { faultKinds } from './faults.ts';
import { withRollout } from './images/draw-rollout.ts';
import { requestFaultKinds } from './request-faults.ts';
import { drawSecondDeployment } from './second-deployment/draw-plan.ts';
import type { SecondDeployment } from './second-deployment/plan.ts';
import { SeededRandom } from './seeded-random.ts';
import { damageKinds, withSilentDamage } from './silent-damage.ts';
import type { ClusterSettings } from './world.ts';

/** The run that a seed determines: a cluster and its faults. */
export interface Scenario {
  readonly seed: number;
  /** The cluster settings that the seed chose. */
  readonly draft: ClusterSettings;
  readonly faults: readonly Fault[];
  /** What happens once the cluster has recovered from `faults`. Absent for most seeds. */
  readonly second?: SecondDeployment;
  /** The Auto Scaling group that the machines belong to. Absent for most seeds. */
  readonly group?: GroupPlan;
  /** The run ends as soon as its outcome is settled. */
  readonly isShort?: true;
}

/** The length of a run, including the time after all faults are healed. */
export const durationMs = 300_000;
/** No fault starts or lasts beyond this time. */
export const healAtMs = 150_000;

/** Generates a scenario from a seed. To draw a value means to choose it at random. */
export function drawScenario(seed: number, kinds: readonly FaultKind[] = faultKinds): Scenario {
  const scenario = drawWithoutRollout(seed, kinds);
  if (scenario.second !== undefined || scenario.group !== undefined) return scenario;
  const { size, snapshots } = scenario.draft;
  const drawn = kinds.includes('image-replaced') ? withRollout(scenario, healAtMs) : scenario;
  if (snapshots === null) return drawn;
  const faults = withSilentDamage(drawn.faults, { seed, size, kinds: damageKinds });
  const isLeftOut = faults.some((one) => !drawn.faults.includes(one) && !kinds.includes(one.kind));
  return isLeftOut ? drawn : { ...drawn, faults };
}

function drawWithoutRollout(seed: number, kinds: readonly FaultKind[]): Scenario {
  const random = new SeededRandom(seed);
  const draft = drawClusterSettings(random);
  const scenario = { seed, draft, faults: drawFaults(random, draft, kinds) };
  const withChanges = drawContinuousBackup(random, scenario, kinds);
  const choice = { size: draft.size, drawn: kinds };
  const added = [...drawDamage(random, choice), ...drawAdoption(random, withChanges, choice)];
  const faults = [
    ...withChanges.faults,
    ...added,
    ...drawHiddenRollbacks(random, withChanges, choice),
  ].sort((a, b) => a.atMs - b.atMs);
  const scanMs = new SeededRandom(seed).fork().pick([20, 20, 3_000]);
  const drawn = { seed, draft: { ...withChanges.draft, scanMs }, faults };
  return { ...drawn, ...(drawSecondDeployment(seed, drawn.draft) ?? drawGroup(drawn)) };
}

/** An outage of the backup store lets a reverted cluster pass the stored revision unnoticed. */
function drawHiddenRollbacks(
  random: SeededRandom,
  { draft, faults }: Scenario,
  { drawn }: DrawOptions,
): readonly Fault[] {
  if (!draft.snapshots?.changes || !drawn.includes('store-down')) return [];
  return faults
    .filter(({ kind }) => kind === 'cluster-rolled-back' && random.chance(0.5))
    .map(
      (fault): Fault => ({
        ...fault,
        kind: 'store-down',
        atMs: fault.atMs + fault.forMs,
        forMs: fault.forMs + 10_000,
      }),
    )
    .filter(({ atMs, forMs }) => atMs + forMs <= healAtMs);
}

function drawDamage(random: SeededRandom, { size, drawn }: DrawOptions): readonly Fault[] {
  if (!drawn.includes('database-damaged') || !random.chance(0.2)) return [];
  return [drawFault(random, { kind: 'database-damaged', size, fromMs: 20_000 })];
}

/** `e2d adopt` accepts only a healthy cluster, so the adoption ends before the first fault. */
function drawAdoption(
  random: SeededRandom,
  { faults }: Scenario,
  choice: DrawOptions,
): readonly Fault[] {
  const faultFreeMs = Math.min(20_000, ...faults.map(({ atMs }) => atMs));
  if (!choice.drawn.includes('members-adopted') || faultFreeMs < 12_000 || !random.chance(0.3))
    return [];
  const fault = drawFault(random, { kind: 'members-adopted', size: choice.size, fromMs: 0 });
  return [{ ...fault, atMs: 0, forMs: faultFreeMs - 4_000 }];
}

/** Enables continuous backup for most clusters with a backup store, and draws its faults. */
function drawContinuousBackup(
  random: SeededRandom,
  scenario: Scenario,
  drawn: readonly FaultKind[],
): Scenario {
  const { seed, draft } = scenario;
  const { size, snapshots } = draft;
  const changes = {
    delayMs: random.pick([1_000, 5_000]),
    fullIntervalMs: random.pick([40_000, 86_400_000]),
  };
  if (snapshots === null || random.chance(0.4)) return scenario;
  const kinds = changeLogFaultKinds.filter((kind) => drawn.includes(kind));
  const count = kinds.length === 0 ? 0 : random.integer(1, 4);
  const changeLogFaults = Array.from({ length: count }, () =>
    drawFault(random, { kind: random.pick(kinds), size, fromMs: 20_000 }),
  );
  // Damage to the change log only shows in a restore.
  const followUps = changeLogFaults
    .slice(0, 1)
    .flatMap((fault) => drawFollowUpFault(random, fault, { size, drawn }));
  const faults = [...scenario.faults, ...changeLogFaults, ...followUps].sort(
    (a, b) => a.atMs - b.atMs,
  );
  return { seed, draft: { ...draft, snapshots: { ...snapshots, changes } }, faults };
}

function drawClusterSettings(random: SeededRandom): ClusterSettings {
  return {
    size: random.pick([1, 3, 3, 3, 3, 5, 5, 5]),
    healthCheckTimeoutMs: random.pick([5_000, 10_000, 20_000]),
    learnerTimeoutMs: random.pick([5_000, 15_000]),
    maxRemovalsPerHour: random.pick([0, 1, 2, 3, 3]),
    bootstrapTimeoutMs: random.pick([20_000, 60_000, 1_800_000]),
    onExit: random.pick(['stop-etcd', 'keep-etcd']),
    snapshots: random.chance(0.6) ? drawSnapshots(random) : null,
    workload: 'mixed',
  };
}

function drawSnapshots(random: SeededRandom): ClusterSettings['snapshots'] {
  return {
    intervalMs: random.pick([5_000, 10_000, 30_000]),
    restorePolicy: random.pick(['auto', 'auto', 'manual']),
    verifyIntervalMs: random.pick([null, 20_000, 60_000]),
    keepAllMs: random.pick([10_000, 3_600_000]),
    keepCount: random.pick([null, 2, 5]),
  };
}

/** Faults that need a backup store. */
const backupStoreFaultKinds: readonly FaultKind[] = [
  'store-down',
  'store-slow',
  'store-flaky',
  'store-stale',
  'store-unmounted',
  'snapshot-corrupt',
  'snapshot-foreign',
  'restore-crash',
  'operator-restore',
  'operator-approve',
  'order-abandoned',
];

/** Operator requests. They are drawn separately, so that most clusters get none. */
const operatorRequestKinds: readonly FaultKind[] = requestFaultKinds;

const changeLogFaultKinds: readonly FaultKind[] = changeKinds;

const tlsFaultKinds: readonly FaultKind[] = ['authority-change', 'tls-migration'];

/** These are drawn last, so that they leave the other faults of a seed unchanged. */
const drawnLast: readonly FaultKind[] = [
  'database-damaged',
  'members-adopted',
  'image-replaced',
  ...damageKinds,
];

/** Faults that only apply before a cluster has formed. */
const newMachineFaultKinds: readonly FaultKind[] = ['machines-cloned'];

/** Faults that lose the whole cluster, so that a restore must follow. */
const clusterLossKinds = [
  'total-loss',
  'total-loss',
  'operator-restore',
  'operator-rebuild',
] as const;

/** Follow-up faults to draw soon after another one ends. Neither reveals much alone. */
const followUpKinds: Readonly<Partial<Record<FaultKind, readonly FaultKind[]>>> = {
  'cluster-rolled-back': ['total-loss'],
  'clock-far': ['total-loss', 'operator-restore'],
  'database-full': ['total-loss'],
  ...Object.fromEntries(changeLogFaultKinds.map((kind) => [kind, ['total-loss']])),
};

/** Faults for the last machine of a rolling outage, while it is the only one running. */
const lastMachineFaultKinds: readonly FaultKind[] = [
  'data-removed',
  'disk-away',
  'disk-late',
  'crash-etcd',
];

/** Draws the faults of a seed. Each seed omits some kinds and draws the others more often. */
function drawFaults(
  random: SeededRandom,
  { size, snapshots }: ClusterSettings,
  drawn: readonly FaultKind[],
): readonly Fault[] {
  const applicable = drawn.filter(
    (kind) =>
      !drawnLast.includes(kind) &&
      !tlsFaultKinds.includes(kind) &&
      !operatorRequestKinds.includes(kind) &&
      !changeLogFaultKinds.includes(kind) &&
      (snapshots !== null || !backupStoreFaultKinds.includes(kind)),
  );
  const mix = applicable.filter(() => random.chance(0.35));
  const kinds: readonly FaultKind[] = mix.length === 0 ? applicable : mix;
  const beginMs = random.pick([0, 0, 5_000, 20_000]);
  const count = kinds.length === 0 ? 0 : random.integer(3, 18);
  const losesCluster = snapshots !== null && random.chance(0.5);
  const selectedKinds = Array.from({ length: count }, (_, at) =>
    at === 0 && losesCluster ? random.pick(clusterLossKinds) : random.pick(kinds),
  );
  const faults = selectedKinds.map((kind, at) => {
    const fromMs = at === 0 && losesCluster ? 30_000 : beginMs;
    return drawFault(random, { kind, size, fromMs });
  });
  const others = [
    ...faults.flatMap((fault) => drawFollowUpFault(random, fault, { size, drawn: applicable })),
    ...drawRollingOutage(random, { size, drawn: applicable }),
    ...drawTlsChange(random, { size, drawn }),
    ...drawOperatorRequests(random, { size, drawn }),
  ];
  return [...faults, ...others].sort((a, b) => a.atMs - b.atMs);
}

interface FaultSpec {
  readonly kind: FaultKind;
  readonly size: number;
  readonly fromMs: number;
}

function drawFault(random: SeededRandom, { kind, size, fromMs }: FaultSpec): Fault {
  const drawnMs = random.integer(fromMs, healAtMs - 10_000);
  const atMs = newMachineFaultKinds.includes(kind) ? 0 : drawnMs;
  const maxDurationMs = Math.min(random.pick([3_000, 15_000, 60_000]), healAtMs - atMs);
  const order = shuffledIndexes(random, size);
  const involved = random.integer(1, Math.max(1, size - 1));
  return {
    kind,
    atMs,
    forMs: random.integer(500, Math.max(500, maxDurationMs)),
    machines: order.slice(0, involved),
    strength: random.next(),
  };
}

/** Returns the indexes of all machines in random order. */
function shuffledIndexes(random: SeededRandom, size: number): readonly number[] {
  return Array.from({ length: size }, (_, index) => ({ index, key: random.next() }))
    .sort((a, b) => a.key - b.key)
    .map(({ index }) => index);
}

interface DrawOptions {
  readonly size: number;
  /** The kinds of fault that may be drawn. */
  readonly drawn: readonly FaultKind[];
}

function drawFollowUpFault(
  random: SeededRandom,
  first: Fault,
  { size, drawn }: DrawOptions,
): readonly Fault[] {
  const kinds = (followUpKinds[first.kind] ?? []).filter((kind) => drawn.includes(kind));
  const atMs = first.atMs + first.forMs + random.integer(2_000, 20_000);
  if (kinds.length === 0 || atMs > healAtMs - 10_000 || random.chance(0.25)) return [];
  const kind = random.pick(kinds);
  return [{ ...drawFault(random, { kind, size, fromMs: 0 }), atMs, forMs: 2_000 }];
}

/**
 * Draws a CA rotation or a TLS migration. These are drawn separately, because they take a minute
 * and most clusters should have neither.
 */
function drawTlsChange(random: SeededRandom, { size, drawn }: DrawOptions): readonly Fault[] {
  const kinds = tlsFaultKinds.filter((kind) => drawn.includes(kind));
  if (kinds.length === 0 || random.chance(0.7)) return [];
  const fault = drawFault(random, { kind: random.pick(kinds), size, fromMs: 0 });
  return [{ ...fault, atMs: random.integer(20_000, 90_000) }];
}

function drawOperatorRequests(
  random: SeededRandom,
  { size, drawn }: DrawOptions,
): readonly Fault[] {
  const kinds = operatorRequestKinds.filter((kind) => drawn.includes(kind));
  if (kinds.length === 0 || random.chance(0.7)) return [];
  const fault = drawFault(random, { kind: random.pick(kinds), size, fromMs: 20_000 });
  return [{ ...fault, forMs: Math.min(healAtMs - fault.atMs, random.integer(5_000, 90_000)) }];
}

/**
 * Draws a rolling outage: the machines go down one by one, and return in the same order. The first
 * to return lacks what the others wrote without it, and finds only the last one running.
 */
function drawRollingOutage(random: SeededRandom, { size, drawn }: DrawOptions): readonly Fault[] {
  const lastKinds = lastMachineFaultKinds.filter((kind) => drawn.includes(kind));
  if (size === 1 || !drawn.includes('machine-away') || random.chance(0.7)) return [];
  const startMs = random.integer(20_000, 60_000);
  const stepMs = random.integer(2_000, 8_000);
  const order = shuffledIndexes(random, size);
  const faults = order.map((index, at): Fault => {
    const isLast = at === size - 1;
    return {
      kind: isLast ? random.pick(lastKinds) : 'machine-away',
      atMs: startMs + at * stepMs,
      forMs: (isLast ? 2 : size) * stepMs,
      machines: [index],
      strength: random.next() / 2,
    };
  });
  return faults;
}
