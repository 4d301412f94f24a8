import { readFileSync } from 'node:fs';
import { z } from 'zod';
import type { Scenario } from '../../src/simulation/draw.ts';
import { faultKinds } from '../../src/simulation/faults.ts';

const scenarioSchema: z.ZodType<Scenario, unknown> = z.object({
  seed: z.int().nonnegative(),
  draft: z.object({
    size: z.union([z.literal(1), z.literal(3), z.literal(5)]),
    healthCheckTimeoutMs: z.int().positive(),
    learnerTimeoutMs: z.int().positive(),
    maxRemovalsPerHour: z.int().nonnegative(),
    bootstrapTimeoutMs: z.int().positive(),
    onExit: z.enum(['stop-etcd', 'keep-etcd']),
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
  faults: z.array(
    z.object({
      kind: z.enum(faultKinds),
      atMs: z.number().nonnegative(),
      forMs: z.number().nonnegative(),
      machines: z.array(z.int().nonnegative()).min(1),
      strength: z.number().min(0).lt(1),
    }),
  ),
});

/** What once failed: the whole scenario, since a seed means another one when the draw changes. */
const entrySchema = z.object({ sentence: z.string().endsWith('.'), scenario: scenarioSchema });

const pattern = z.string().transform((source) => new RegExp(source));

/** A bug that is not fixed yet, with all of its violations and one action of the operator. */
const knownFailureSchema = entrySchema.extend({
  violations: z.array(pattern).min(1),
  remedy: pattern,
});

export const readCorpus = () => readEntries('./corpus.json', entrySchema);
export const readKnownFailures = () => readEntries('./known-failures.json', knownFailureSchema);

function readEntries<Entry>(file: string, schema: z.ZodType<Entry>): readonly Entry[] {
  return z.array(schema).parse(JSON.parse(readFileSync(new URL(file, import.meta.url), 'utf8')));
}
