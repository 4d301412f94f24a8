import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { type OptionValues, optionNames } from '../../src/base/config/options.ts';
import { outageKinds } from '../../src/tools/simulation/auto-scaling/plan.ts';
import type { Scenario } from '../../src/tools/simulation/draw.ts';
import { faultKinds } from '../../src/tools/simulation/faults.ts';

const faultsSchema = z.array(
  z.object({
    kind: z.enum(faultKinds),
    atMs: z.number().nonnegative(),
    forMs: z.number().nonnegative(),
    machines: z.array(z.int().nonnegative()).min(1),
    strength: z.number().min(0).lt(1),
  }),
);

const secondSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('copy'),
    size: z.union([z.literal(1), z.literal(3)]),
    gossipLabel: z.string().exactOptional(),
    reaches: z.enum(['always', 'after-restore', 'never']),
    isOriginalIdle: z.boolean(),
    prunesAncestors: z.boolean(),
    overlapMs: z.int().positive().nullable(),
    stops: z.boolean(),
    losses: z.array(
      z.object({ of: z.enum(['original', 'copy']), strength: z.number().min(0).lt(1) }),
    ),
    faults: faultsSchema,
  }),
  z.object({ kind: z.literal('old-volumes'), wasShrunk: z.boolean(), faults: faultsSchema }),
]);

const atMs = z.number().nonnegative();
const forMs = z.number().nonnegative();

const groupSchema = z.object({
  heartbeatTimeoutMs: z.int().min(30_000),
  maxBootMs: z.int().nonnegative(),
  activities: z.array(
    z.discriminatedUnion('kind', [
      z.object({
        kind: z.literal('refresh'),
        atMs,
        launchesFirst: z.boolean(),
        batchSize: z.int().positive(),
      }),
      z.object({ kind: z.literal('rebalance'), atMs }),
      z.object({ kind: z.literal('scale-in'), atMs, capacity: z.int().nonnegative(), forMs }),
    ]),
  ),
  outages: z.array(z.object({ kind: z.enum(outageKinds), atMs, forMs })),
});

const scenarioSchema: z.ZodType<Scenario, unknown> = z.object({
  seed: z.int().nonnegative(),
  draft: z.object({
    size: z.union([z.literal(1), z.literal(3), z.literal(5)]),
    healthCheckTimeoutMs: z.int().positive(),
    learnerTimeoutMs: z.int().positive(),
    maxRemovalsPerHour: z.int().nonnegative(),
    bootstrapTimeoutMs: z.int().positive(),
    onExit: z.enum(['stop-etcd', 'keep-etcd']),
    gossipLabel: z.string().exactOptional(),
    workload: z.enum(['unique', 'mixed']).exactOptional(),
    scanMs: z.int().nonnegative().exactOptional(),
    options: z
      .partialRecord(z.enum(optionNames), z.unknown())
      .transform((options) => options as Partial<OptionValues>)
      .exactOptional(),
    snapshots: z
      .object({
        intervalMs: z.int().positive(),
        restorePolicy: z.enum(['auto', 'manual']),
        verifyIntervalMs: z.int().positive().nullable(),
        keepAllMs: z.int().positive(),
        keepCount: z.int().positive().nullable(),
        changes: z
          .object({ delayMs: z.int().positive(), fullIntervalMs: z.int().positive() })
          .exactOptional(),
      })
      .nullable()
      .default(null),
  }),
  faults: faultsSchema,
  second: secondSchema.exactOptional(),
  group: groupSchema.exactOptional(),
  isShort: z.literal(true).exactOptional(),
});

/** What once failed: the whole scenario, since a seed means another one when the draw changes. */
const entrySchema = z.object({
  sentence: z.string().endsWith('.'),
  /** The known risk that the run must name. */
  knownRisk: z.string().exactOptional(),
  scenario: scenarioSchema,
});

export function readCorpus() {
  const text = readFileSync(new URL('./corpus.json', import.meta.url), 'utf8');
  return z.array(entrySchema).parse(JSON.parse(text));
}
