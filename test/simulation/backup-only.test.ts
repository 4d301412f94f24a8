import { expect, onTestFinished, test, vi } from 'vitest';
import { CatchUpChecker } from '../../src/tools/simulation/backup-only/checkers/catch-up.ts';
import {
  type BackupFaultKind,
  backupFaults,
} from '../../src/tools/simulation/backup-only/faults.ts';
import { runBackupScenario } from '../../src/tools/simulation/backup-only/run.ts';
import {
  type BackupFault,
  drawBackupScenario,
} from '../../src/tools/simulation/backup-only/scenario.ts';
import type { BackupSettings } from '../../src/tools/simulation/backup-only/settings.ts';
import { BackupWorld } from '../../src/tools/simulation/backup-only/world.ts';
import { failureLines } from '../../src/tools/simulation/report-failure.ts';

const usual: BackupSettings = {
  size: 1,
  endpoints: 'all',
  delayMs: 5_000,
  snapshotEveryMs: 90_000,
  verifyIntervalMs: 60_000,
  keepMs: 3_600_000,
  keepCount: null,
};

function fault(kind: BackupFaultKind, fromS: number, toS: number, strength = 0.5): BackupFault {
  return { kind, atMs: fromS * 1_000, forMs: (toS - fromS) * 1_000, machines: [0], strength };
}

async function passing(faults: readonly BackupFault[], settings: Partial<BackupSettings> = {}) {
  const result = await runBackupScenario({ seed: 1, backup: { ...usual, ...settings }, faults });
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
  expect(result.restoredPoints).toBeGreaterThan(10);
  return result;
}

test('a failover and a clean stop continue the lineage', async () => {
  const faults = [fault('members-killed', 20, 40), fault('backup-stopped', 60, 70)];
  expect((await passing(faults, { size: 3 })).lineages).toBe(1);
});

test('the change log continues after a short cut has interrupted its watch', async () => {
  const backup = { ...usual, size: 3, delayMs: 3_000, verifyIntervalMs: 20_000, keepCount: 2 };
  const { violations } = await runBackupScenario({
    seed: 31696130,
    backup: { ...backup, workload: 'mixed', scanMs: 20 },
    faults: [
      {
        kind: 'reboot-loop',
        atMs: 136_026,
        forMs: 48_988,
        machines: [0],
        strength: 0.6317353686317801,
      },
      { kind: 'backup-cut-off', atMs: 149_000, forMs: 1_000, machines: [0, 1, 2], strength: 0 },
    ],
  });
  expect(violations).toEqual([]);
});

test('S35: a gap in the previous lineage is not filled after a rollback', async () => {
  const backup = { ...usual, size: 3, endpoints: 'one-wrong', delayMs: 3_000, keepCount: 2 };
  const { violations } = await runBackupScenario({
    seed: 31699001,
    backup: { ...backup, snapshotEveryMs: 60_000, workload: 'mixed', scanMs: 4_000 },
    faults: [
      {
        kind: 'members-killed',
        atMs: 26810,
        forMs: 19730,
        machines: [2],
        strength: 0.06905076955445111,
      },
      {
        kind: 'replaced',
        atMs: 35775,
        forMs: 5524,
        machines: [0, 1, 2],
        strength: 0.18767312029376626,
      },
      { kind: 'save', atMs: 81000, forMs: 42288, machines: [0], strength: 0.9517550140153617 },
      {
        kind: 'same-revision',
        atMs: 136003,
        forMs: 995,
        machines: [2, 0, 1],
        strength: 0.9134221728891134,
      },
    ],
  });
  expect(violations).toEqual([]);
});

test('a rollback to the same revision while e2d is stopped starts a lineage', async () => {
  const faults = [fault('backup-stopped', 40, 60), fault('same-revision', 41, 45)];
  expect((await passing(faults)).lineages).toBe(2);
});

test('a rollback to the same revision while e2d runs starts a lineage', async () => {
  expect((await passing([fault('same-revision', 41, 45)])).lineages).toBe(2);
});

test.each([0, 10_000])(
  'a rollback with repeated writes starts a lineage (read: %i ms)',
  async (scanMs) => {
    const faults = [fault('backup-stopped', 40, 60), fault('same-revision', 41, 45, 0.7)];
    expect((await passing(faults, { workload: 'mixed', delayMs: 1_000, scanMs })).lineages).toBe(2);
  },
);

test.each([
  ['an etcd that is wiped with a new ID', 'replaced', 41.001, []],
  ['an etcd that is wiped with the same cluster ID', 'replaced', 41, []],
  [
    'an etcd that is reinstalled while e2d is stopped',
    'reinstalled',
    41,
    [fault('backup-stopped', 40, 60)],
  ],
  ['an etcd that is wiped twice', 'replaced', 41, [fault('replaced', 80, 82)]],
] as const)('S40: %s does not displace its backup', async (_, kind, atS, more) => {
  const loss = { ...fault(kind, 41, 45), atMs: Math.round(atS * 1_000) };
  const retention = { keepMs: 20_000, snapshotEveryMs: 30_000, verifyIntervalMs: 20_000 };
  const { lineages } = await passing([loss, ...more], retention);
  expect(lineages).toBeGreaterThan(1);
});

test('S40: a bumped export of any age is no loss', async () => {
  const faults = [fault('restored-with-bump', 41, 45, 0.85)];
  expect((await passing(faults)).lineages).toBe(2);
});

test('another cluster at other endpoints prunes nothing of the original', async () => {
  const faults = [fault('backup-killed', 30, 150), fault('other-cluster', 40, 140, 0.9)];
  await passing(faults, { keepMs: 20_000, snapshotEveryMs: 30_000, verifyIntervalMs: 20_000 });
});

test('S6: without continuous backup, an idle clone keeps its last snapshot', async () => {
  const settings = {
    delayMs: null,
    snapshotEveryMs: 30_000,
    verifyIntervalMs: 20_000,
    keepCount: 2,
    keepMs: 20_000,
  };
  const faults = [fault('clone', 40, 130, 0.1)];
  const result = await runBackupScenario({ seed: 1, backup: { ...usual, ...settings }, faults });
  expect([result.violations, result.knownRisks]).toEqual([[], []]);
});

test('S6: an idle clone whose snapshots have expired does not prune its restored original', async () => {
  const settings = { size: 3, endpoints: 'first', delayMs: null, snapshotEveryMs: 60_000 } as const;
  const retention = { verifyIntervalMs: 20_000, keepMs: 20_000, keepCount: 3 };
  const { violations } = await runBackupScenario({
    seed: 43000195,
    backup: { ...settings, ...retention, workload: 'mixed', scanMs: 20 },
    faults: [
      { kind: 'restored-with-bump', atMs: 115_227, forMs: 123, machines: [0], strength: 0.03 },
      { kind: 'clone', atMs: 115_252, forMs: 88_026, machines: [0], strength: 0.16 },
      { kind: 'backup-stopped', atMs: 115_258, forMs: 18_078, machines: [0], strength: 0.05 },
      { kind: 'same-revision', atMs: 149_000, forMs: 309, machines: [0], strength: 0.394 },
    ],
  });
  expect(violations).toEqual([]);
});

test('a crash loop continues the lineage, and gets restore tests', async () => {
  const faults = [fault('crash-loop', 10, 150, 0)];
  expect((await passing(faults, { verifyIntervalMs: 40_000 })).lineages).toBe(1);
});

test('a reboot loop keeps no more lineages than the count allows', async () => {
  const { lineages } = await passing([fault('reboot-loop', 10, 110, 0.2)], { keepCount: 2 });
  expect(lineages).toBeGreaterThan(10);
});

test('a lineage keeps running after a requested snapshot, and outlives a second copy', async () => {
  const faults = [fault('save', 20, 21), fault('second-backup', 30, 40)];
  await passing(faults, { snapshotEveryMs: 600_000 });
});

test('the backup moves to a member that is not listed', async () => {
  const faults = [fault('member-lost', 20, 21), fault('backup-killed', 60, 70, 0)];
  await passing(faults, { size: 3, endpoints: 'first' });
});

test('a restart finds its cluster, although another wrote to the backup store last', async () => {
  const faults = [fault('other-cluster', 50, 60, 0.9), fault('backup-killed', 80, 82)];
  await passing(faults, { endpoints: 'one-wrong' });
});

test.each([1, 2, 3])('seed %i of e2d backup passes', async (seed) => {
  const result = await runBackupScenario(drawBackupScenario(seed));
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
  if (seed > 1) return;
  const again = await runBackupScenario(drawBackupScenario(seed));
  expect(again.traceHash).toBe(result.traceHash);
});

test('a write that is repeated after a restore has its own time', async () => {
  const result = await runBackupScenario(drawBackupScenario(33_000_021));
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
});

test('S38: damage after a connection was compared is not taken for a rollback', async () => {
  const result = await runBackupScenario(drawBackupScenario(118));
  expect([result.violations, result.knownRisks]).toEqual([[], []]);
});

test('S38: a damaged member is not backed up after a reboot next to a clone', async () => {
  const { violations, knownRisks } = await runBackupScenario({
    seed: 31800034,
    backup: {
      ...{ ...usual, size: 3, delayMs: 3_000, snapshotEveryMs: 60_000, keepCount: 3 },
      ...{ workload: 'mixed', scanMs: 20 },
    },
    faults: [
      { kind: 'value-damaged', atMs: 22_569, forMs: 4_000, machines: [0], strength: 0.58 },
      { kind: 'clone', atMs: 64_407, forMs: 534, machines: [0], strength: 0.71 },
      { kind: 'reboot-loop', atMs: 115_077, forMs: 11_470, machines: [0], strength: 0.4844 },
    ],
  });
  expect([violations, knownRisks]).toEqual([[], ['shared-store']]);
});

test("S38: an idle clone's backup does not vouch for its original's later writes", async () => {
  const faults = [
    { ...fault('clone', 15, 16, 0.3), forMs: 534 },
    fault('value-damaged', 36, 40),
    fault('reboot-loop', 40, 41),
  ];
  const backup = { ...usual, size: 3, delayMs: 3_000 };
  const { violations, knownRisks } = await runBackupScenario({ seed: 1, backup, faults });
  expect([violations, knownRisks]).toEqual([[], ['shared-store']]);
});

test('S26: no time gives the unverified changes of a cluster that was reverted', async () => {
  const result = await runBackupScenario(drawBackupScenario(31_781_014));
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
});

/** The only member is reverted just after a reboot has started a lineage. */
const revertAfterReboot = drawBackupScenario(31_781_006);

test('S38: the lineages before a reboot tell a revert from damage', async () => {
  const kinds = ['reboot-loop', 'same-revision'];
  const faults = revertAfterReboot.faults.filter(({ kind }) => kinds.includes(kind));
  const result = await runBackupScenario({ ...revertAfterReboot, faults });
  expect([result.violations, result.knownRisks]).toEqual([[], []]);
});

test('S38: an operator accepts a revert whose other changes are compacted', async () => {
  const result = await runBackupScenario(revertAfterReboot);
  expect([result.violations, result.knownRisks]).toEqual([[], ['rollback-like-damage']]);
});

test('S30, S38: a first snapshot is taken although the only listed member is damaged', async () => {
  const result = await runBackupScenario(drawBackupScenario(90));
  expect([result.violations, result.knownRisks]).toEqual([[], []]);
});

test('S38: damage after the watch has sent the true value is not taken for a revert', async () => {
  const result = await runBackupScenario(drawBackupScenario(433));
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
});

test('S38: a member that is known to be damaged disputes no later snapshot', async () => {
  const result = await runBackupScenario(drawBackupScenario(284));
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
  expect(result.tail.join()).not.toContain('disputed');
});

test.each([
  ['a follower that skips writes is named', 0.801, []],
  [
    'the member that e2d reads skips writes, and an operator replaces it',
    0.201,
    ['followed-damage'],
  ],
  ['the member that e2d reads loses writes, which is no revert', 0.211, []],
])('S38: %s', async (_, strength, risks) => {
  const faults = [{ ...fault('writes-skipped', 40, 41, strength), machines: [2] }];
  expect((await passing(faults, { size: 3, delayMs: 1_000 })).knownRisks).toEqual(risks);
});

test('S28, S38: an operator ends a dispute between the last two members', async () => {
  const result = await runBackupScenario(drawBackupScenario(31_900_036));
  expect(result.violations, failureLines(result).join('\n')).toEqual([]);
});

test('the first 50 seeds draw every kind of fault', () => {
  const scenarios = Array.from({ length: 50 }, (_, at) => drawBackupScenario(at + 1));
  const drawn = new Set(scenarios.flatMap(({ faults }) => faults.map(({ kind }) => kind)));
  expect([...drawn].sort()).toEqual(Object.keys(backupFaults).sort());
});

test('a backup that ends with keys that the cluster never had is unsafe', async () => {
  const world = new BackupWorld(1, usual);
  await world.time.runUntil(20_000);
  vi.spyOn(world.original.cluster.history, 'has').mockReturnValue(false);
  const rules: string[] = [];
  await new CatchUpChecker(world, (rule) => void rules.push(rule)).finish();
  expect(rules).toContain('S26');
});

test('S38: two first snapshots of members that differ show no revert', async () => {
  const { violations } = await runBackupScenario(drawBackupScenario(43_000_066));
  expect(violations).toEqual([]);
});

test('a second writer does not take the writes since its first snapshot for a revert', async () => {
  const { violations } = await runBackupScenario(drawBackupScenario(44_000_167));
  expect(violations).toEqual([]);
});

test('S38: the changes that an outage has held back contradict a damaged snapshot', async () => {
  const { violations } = await runBackupScenario(drawBackupScenario(44_000_290));
  expect(violations).toEqual([]);
});

test.each([
  ['a second writer that starts during the first snapshot reports no revert', 45_000_144],
  ["S38: a second writer's disputed snapshot shows no revert", 46_100_006],
  ['S26: a value that was damaged during a gap is no second history', 31_940_859],
  ['S38: the checker follows two histories that meet and part again', 47_000_146],
  ['S22: a failed read at the start does not lead to the wrong cluster', 31_943_004],
  ['S6: two writers keep the tested snapshots of each other', 44_000_062],
  ['S40: a wiped cluster of nine keys is lost, although it has passed its revision', 45_000_130],
  ['S33: a clone is not noticed next to an original that soon goes idle', 31_948_569],
  ['S38: a cluster that counted as lost returns with a damaged value', 32_186_679],
  ['S38: a snapshot that a revert undid exposes no later damage', 32_208_448],
  ['S38: a clone does not end the dispute of its original', 32_208_362],
  ['S38: one other value after a gap is no revert', 32_209_811],
  ['S38: the members of a restored cluster disagree at its first snapshot', 32_210_081],
  ['S38: the operator accepts a damaged member after a revert', 32_210_108],
  ['S38: only a second writer has the true value of a damaged key', 32_210_366],
  ['S22: e2d restarts before its first snapshot, while the cluster is down', 32_233_025],
  ['S38: the other side of a dispute is no revert after a compaction', 32_233_231],
  ['S38: the keys of a member that was found damaged show no revert', 32_237_471],
])('%s', async (_, seed) => {
  const { violations } = await runBackupScenario(drawBackupScenario(seed));
  expect(violations).toEqual([]);
});

test.each([
  ['restarts', { cloneStopsMs: 20_000, originalStopsAtMs: null }],
  ['claims a handover', { cloneStopsMs: 2_000, originalStopsAtMs: 124_000 }],
])("S38: a clone's writer that %s does not end the dispute of its original", async (_, times) => {
  const { addMachine } = BackupWorld.prototype;
  const spy = vi.spyOn(BackupWorld.prototype, 'addMachine');
  onTestFinished(() => spy.mockRestore());
  const written: string[] = [];
  spy.mockImplementation(function (this: BackupWorld, site) {
    const clone = addMachine.call(this, site);
    if (site === this.original) return clone;
    const { time, machine, onStoreChange } = this;
    this.onStoreChange = (change, writer) => {
      if (writer.name === clone.name) written.push(change.key);
      onStoreChange(change, writer);
    };
    const afterMs = times.originalStopsAtMs === null ? 0 : times.originalStopsAtMs - time.nowMs();
    time.setTimeout(() => clone.running?.stop(), afterMs + times.cloneStopsMs);
    if (times.originalStopsAtMs === null) return clone;
    time.setTimeout(() => {
      machine.running?.stop();
      time.setTimeout(machine.hold(), 21_000);
    }, afterMs);
    return clone;
  });
  expect((await runBackupScenario(drawBackupScenario(32_208_362))).violations).toEqual([]);
  expect(written).not.toEqual([]);
  expect(written.filter((key) => key.startsWith('e2d.verdicts/settled/'))).toEqual([]);
});

test('S40: the checker knows the keys that were backed up since its last check', async () => {
  const scenario = {
    seed: 428386875,
    isShort: true,
    backup: {
      size: 1,
      endpoints: 'all',
      delayMs: 1000,
      snapshotEveryMs: 20000,
      verifyIntervalMs: 20000,
      keepMs: 20000,
      keepCount: null,
      workload: 'mixed',
      scanMs: 20,
    },
    faults: [
      {
        kind: 'store-unmounted',
        atMs: 15323,
        forMs: 15977,
        machines: [0],
        strength: 0.5425001711118966,
      },
      { atMs: 23300, forMs: 500, machines: [0], strength: 0.9240804559085518, kind: 'replaced' },
    ],
  };
  expect((await runBackupScenario(scenario)).violations).toEqual([]);
});

test('S40: an export from before an earlier bump may be reported as a loss', async () => {
  const { violations } = await runBackupScenario({
    seed: 32295950,
    backup: {
      size: 3,
      endpoints: 'all',
      delayMs: 3000,
      snapshotEveryMs: 90000,
      verifyIntervalMs: 60000,
      keepMs: 3600000,
      keepCount: 2,
      workload: 'mixed',
      scanMs: 20,
    },
    faults: [
      {
        kind: 'restored-with-bump',
        atMs: 102398,
        forMs: 16756,
        machines: [2, 0],
        strength: 0.052685879869386554,
      },
      {
        kind: 'restored-with-bump',
        atMs: 148274,
        forMs: 1598,
        machines: [0],
        strength: 0.9927351768128574,
      },
    ],
  });
  expect(violations).toEqual([]);
});

test('S35: a stopping process may store unverified changes of a reverted cluster', async () => {
  const { violations } = await runBackupScenario({
    seed: 32312110,
    backup: {
      size: 3,
      endpoints: 'all',
      delayMs: 1000,
      snapshotEveryMs: 30000,
      verifyIntervalMs: 60000,
      keepMs: 3600000,
      keepCount: 3,
      workload: 'mixed',
      scanMs: 4000,
    },
    faults: [
      { kind: 'second-backup', atMs: 33546, forMs: 10415, machines: [2], strength: 0.07 },
      {
        kind: 'same-revision',
        atMs: 42160,
        forMs: 1477,
        machines: [2, 0, 1],
        strength: 0.9484974967781454,
      },
    ],
  });
  expect(violations).toEqual([]);
});

test('S38: the only member is no witness once its damaged value is overwritten', async () => {
  const { violations, knownRisks } = await runBackupScenario({
    seed: 32365225,
    backup: {
      size: 1,
      endpoints: 'one-wrong',
      delayMs: 1000,
      snapshotEveryMs: 60000,
      verifyIntervalMs: 20000,
      keepMs: 60000,
      keepCount: 2,
      workload: 'mixed',
      scanMs: 4000,
    },
    faults: [
      {
        kind: 'value-damaged',
        atMs: 30465,
        forMs: 4000,
        machines: [0],
        strength: 0.024457212071865797,
      },
      {
        kind: 'backup-stopped',
        atMs: 42087,
        forMs: 8004,
        machines: [0],
        strength: 0.7270279179792851,
      },
    ],
  });
  expect(violations).toEqual([]);
  expect(knownRisks).toContain('damage-like-rollback');
});
