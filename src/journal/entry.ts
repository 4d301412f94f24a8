import type { StateValue } from 'xstate';
import { z } from 'zod';

/**
 * The lines of the event log. A log covers one run of e2d and is split into segments. Each segment
 * is a file of JSON lines that starts with a header and can be replayed on its own. These schemas
 * also generate `docs/event-log.schema.json`.
 */

export const formatName = 'e2d-events';

/** The version that e2d writes. Version 1 is translated when it is read (`format-1.ts`). */
export const formatVersion = 2;

/** Increases with each release that adds to `intended-changes.ts` or `allowances.ts`. */
export const decisionRevision = 2;

const stateValue: z.ZodType<StateValue> = z.lazy(() =>
  z.union([z.string(), z.record(z.string(), stateValue)]),
);

const plainObject = z.record(z.string(), z.unknown());
const anyEvent = z.looseObject({ type: z.string().min(1) });
const sequenceNumber = z.int().positive();
const monotonicMs = z
  .int()
  .nonnegative()
  .describe('Whole milliseconds on the recording process’s monotonic clock.');

const chainHash = z
  .string()
  .describe('Hash of this line and of all lines before it in the segment. Absent in format 1.')
  .optional();

const checkpointSchema = z
  .object({
    seq: sequenceNumber.describe('Of the last entry before this segment.'),
    value: stateValue,
    context: plainObject,
    children: z.array(z.string()).describe('Ids of the actors that run.'),
    actors: z.unknown().describe('The state of the child charts.').optional(),
  })
  .describe('The chart at rest before the segment’s first entry: replay goes on from it.');

export const headerSchema = z
  .object({
    format: z.literal(formatName),
    version: z.literal([1, formatVersion]),
    run: z
      .string()
      .min(1)
      .describe('Another for every start of e2d; `seq` counts on from segment to segment.'),
    segment: z.int().positive().describe('From 1.'),
    node: z.string().nullable().describe('The node’s name; null while it has none yet.'),
    begunAt: z.iso.datetime().describe('Wall time at which the segment was begun, for people.'),
    begunAtMs: monotonicMs.describe('The same instant on the monotonic clock.'),
    e2d: z.string().describe('Version of e2d.'),
    commit: z
      .string()
      .nullish()
      .describe('The commit that e2d was built from; null where that is not known.'),
    etcd: z
      .string()
      .nullable()
      .describe(
        'Version of etcd; null while it is not found yet: the result of `prepare` says it.',
      ),
    decisionRevision: z
      .int()
      .describe('Tells replay which intended changes came after this log. Absent in format 1.')
      .optional(),
    charts: z.record(z.string(), z.string()).describe('Definition hash of each chart by its name.'),
    settings: plainObject.describe('The chart’s input.'),
    config: plainObject.describe('The configuration with every secret taken out.'),
    checkpoint: checkpointSchema
      .nullable()
      .describe('Null where the segment begins with the first step of the run.'),
  })
  .describe('The first line of every segment.');

const effectSchema = z.discriminatedUnion('kind', [
  z
    .object({ kind: z.literal('start'), id: z.string(), src: z.string(), input: z.unknown() })
    .describe('An actor is started; the input of an effect holds its reason.'),
  z.object({ kind: z.literal('stop'), id: z.string() }).describe('An actor is stopped.'),
  z
    .object({
      kind: z.literal('schedule'),
      id: z.string(),
      delayMs: z.number().nonnegative(),
      event: anyEvent,
    })
    .describe('A timer is set; the event comes when it fires.'),
  z.object({ kind: z.literal('cancel'), id: z.string() }).describe('A timer is cancelled.'),
]);

export const entrySchema = z
  .object({
    seq: sequenceNumber.describe(
      'Counts from 1 in each run, without a gap but where recording was not possible.',
    ),
    atMs: monotonicMs,
    actor: z.string().describe('The chart that the event was for.'),
    event: anyEvent,
    state: z.string().describe('The state after the event, parallel regions in parentheses.'),
    effects: z.array(effectSchema),
    hash: chainHash,
  })
  .describe('One step of the chart: what came in, and what followed from it.');

/**
 * A repeat of the latest entry with the same type of event in this segment, at another time and
 * without effects. Event and state are those of that entry, except for the time.
 */
export const repeatSchema = z
  .object({
    seq: sequenceNumber,
    atMs: monotonicMs,
    again: sequenceNumber.describe(
      'Sequence number of the entry whose event came again: the latest of its type here.',
    ),
    eventAtMs: monotonicMs
      .describe('The event’s own `atMs`, where it has one that is another than the line’s.')
      .optional(),
    hash: chainHash,
  })
  .describe('A repeated event that led to the same state and had no effects.');

interface Checked {
  /** Set by the reader: the evidence that the log was changed after it was written. */
  readonly tampered?: string;
}

export type Header = Readonly<z.infer<typeof headerSchema>>;
export type Entry = Readonly<z.infer<typeof entrySchema>> & Checked;
export type Repeat = Readonly<z.infer<typeof repeatSchema>> & Checked;
export type LogLine = Header | Entry | Repeat;
