import type { StateValue } from 'xstate';
import { z } from 'zod';
import { formatName, formatVersion } from './line-syntax.ts';

/**
 * The lines of the event log. A log covers one run of e2d and is split into segments. Each segment
 * is a file of JSON lines that starts with a header and can be replayed on its own. These schemas
 * also generate `docs/event-log.schema.json`.
 */

/** Increases with each release that adds to `intended-changes.ts` or `allowances.ts`. */
export const decisionRevision = 6;

const stateValue: z.ZodType<StateValue> = z.lazy(() =>
  z.union([z.string(), z.record(z.string(), stateValue)]),
);

/** Real states have a few hundred characters. Reading a deeply nested one overflows the stack. */
const maxStateLength = 2_000;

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
    seq: sequenceNumber.describe('Sequence number of the last entry before this segment.'),
    value: stateValue,
    context: plainObject,
    children: z.array(z.string()).describe('IDs of the running actors.'),
    actors: z.unknown().describe('The state of the child charts.').optional(),
  })
  .describe('The state before the segment’s first entry. Replay starts from it.');

export const headerSchema = z
  .object({
    format: z.literal(formatName),
    version: z.literal([1, formatVersion]),
    run: z
      .string()
      .min(1)
      .describe('Unique for each start of e2d. `seq` continues across the segments of a run.'),
    segment: z.int().positive().describe('Number of the segment in its run, starting at 1.'),
    node: z.string().nullable().describe('The node’s name, or null if it has none yet.'),
    begunAt: z.iso.datetime().describe('Wall-clock time at which the segment was started.'),
    begunAtMs: monotonicMs.describe('The same instant on the monotonic clock.'),
    e2d: z.string().describe('Version of e2d.'),
    commit: z
      .string()
      .nullish()
      .describe('The commit that e2d was built from, or null if unknown.'),
    etcd: z
      .string()
      .nullable()
      .describe('Version of etcd, or null if not known yet. The result of `prepare` then has it.'),
    decisionRevision: z
      .int()
      .describe('Tells replay which intended changes came after this log. Absent in format 1.')
      .optional(),
    charts: z.record(z.string(), z.string()).describe('Definition hash of each chart by its name.'),
    settings: plainObject.describe('The chart’s input.'),
    config: plainObject.describe('The configuration, with all secrets redacted.'),
    checkpoint: checkpointSchema
      .nullable()
      .describe('Null if the segment starts with the first step of the run.'),
  })
  .describe('The first line of every segment.');

const effectSchema = z.discriminatedUnion('kind', [
  z
    .object({ kind: z.literal('start'), id: z.string(), src: z.string(), input: z.unknown() })
    .describe('Starts an actor. An effect’s input includes its reason.'),
  z.object({ kind: z.literal('stop'), id: z.string() }).describe('Stops an actor.'),
  z
    .object({
      kind: z.literal('schedule'),
      id: z.string(),
      delayMs: z.number().nonnegative(),
      event: anyEvent,
    })
    .describe('Sets a timer that sends the event when it fires.'),
  z.object({ kind: z.literal('cancel'), id: z.string() }).describe('Cancels a timer.'),
]);

export const entrySchema = z
  .object({
    seq: sequenceNumber.describe(
      'Starts at 1 in each run. It has gaps only where recording failed.',
    ),
    atMs: monotonicMs,
    actor: z.string().describe('The chart that received the event.'),
    event: anyEvent,
    state: z
      .string()
      .max(maxStateLength)
      .describe('The state after the event, parallel regions in parentheses.'),
    effects: z.array(effectSchema),
    hash: chainHash,
  })
  .describe('One step of the chart: an event, and the resulting state and effects.');

/**
 * A repeat of the latest entry with the same type of event in this segment, at another time and
 * without effects. Event and state are those of that entry, except for the time.
 */
export const repeatSchema = z
  .object({
    seq: sequenceNumber,
    atMs: monotonicMs,
    again: sequenceNumber.describe(
      'Sequence number of the repeated entry: the latest of its type in this segment.',
    ),
    eventAtMs: monotonicMs
      .describe('The event’s own `atMs`, if it differs from that of the line.')
      .optional(),
    hash: chainHash,
  })
  .describe('A repeated event that led to the same state and had no effects.');

interface TamperEvidence {
  /** Set by the reader: the evidence that the log was changed after it was written. */
  readonly tampered?: string;
}

export type Header = Readonly<z.infer<typeof headerSchema>>;
export type Entry = Readonly<z.infer<typeof entrySchema>> & TamperEvidence;
export type Repeat = Readonly<z.infer<typeof repeatSchema>> & TamperEvidence;
export type LogLine = Header | Entry | Repeat;
