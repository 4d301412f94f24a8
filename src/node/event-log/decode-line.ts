import type { z } from 'zod';
import { truncateText } from '../../base/errors/sanitize.ts';
import { entrySchema, type Header, headerSchema, type LogLine, repeatSchema } from './entry.ts';
import {
  foreignHeader,
  HeaderProblem,
  LineProblem,
  parseHeader,
  parseLine,
} from './line-syntax.ts';

const textDecoder = new TextDecoder('utf-8', { fatal: true });

/** Decodes a segment's first line. */
export function decodeHeader(bytes: Uint8Array): Header | HeaderProblem {
  const text = decodeText(bytes);
  const value = text instanceof LineProblem ? foreignHeader(text) : parseHeader(text);
  if (value instanceof HeaderProblem) return value;
  const checked = headerOf(value);
  if (checked.success) return checked.data;
  return new HeaderProblem('damaged', `its first line ${describeIssue(checked.error)}`);
}

/** Decodes any line after the first. A header is an error there. */
export function decodeLine(bytes: Uint8Array): Exclude<LogLine, Header> | LineProblem {
  const text = decodeText(bytes);
  const value = text instanceof LineProblem ? text : parseLine(text);
  if (value instanceof LineProblem) return value;
  const schema = 'again' in value ? repeatSchema : entrySchema;
  const checked = schema.safeParse(value);
  return checked.success ? checked.data : new LineProblem(describeIssue(checked.error));
}

function decodeText(bytes: Uint8Array): string | LineProblem {
  try {
    return textDecoder.decode(bytes);
  } catch {
    return new LineProblem('is not valid UTF-8');
  }
}

function describeIssue(error: z.ZodError | null): string {
  if (error === null) return 'is nested too deeply';
  const [issue] = error.issues;
  const fieldPath = issue === undefined ? '' : truncateText(issue.path.map(String).join('.'), 100);
  const what = truncateText(issue?.message ?? 'unexpected structure', 200);
  return fieldPath === '' ? `is invalid: ${what}` : `is invalid at ${fieldPath}: ${what}`;
}

/** A deeply nested checkpoint can overflow the stack during validation. */
function headerOf(value: unknown): ReturnType<typeof headerSchema.safeParse> | TooDeep {
  try {
    return headerSchema.safeParse(value);
  } catch (error) {
    if (error instanceof RangeError) return { success: false, error: null };
    throw error;
  }
}

interface TooDeep {
  readonly success: false;
  readonly error: null;
}
