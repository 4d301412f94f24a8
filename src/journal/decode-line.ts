import type { z } from 'zod';
import { truncateText } from '../errors/sanitize.ts';
import {
  entrySchema,
  formatName,
  formatVersion,
  type Header,
  headerSchema,
  type LogLine,
  repeatSchema,
} from './entry.ts';
import { isPlainObject } from './replay/same-json.ts';

/** Why a line is not a valid event log line, phrased as the end of a sentence. */
export class LineProblem {
  readonly problem: string;

  constructor(problem: string) {
    this.problem = problem;
  }
}

export class HeaderProblem extends LineProblem {
  /**
   * `foreign`: not an event log. `version`: an unsupported format. `damaged`: an invalid header.
   */
  readonly kind: 'foreign' | 'version' | 'damaged';

  constructor(kind: HeaderProblem['kind'], problem: string) {
    super(problem);
    this.kind = kind;
  }
}

const textDecoder = new TextDecoder('utf-8', { fatal: true });

/** Decodes a segment's first line. */
export function decodeHeader(bytes: Uint8Array): Header | HeaderProblem {
  const value = parse(bytes);
  if (value instanceof LineProblem) {
    return new HeaderProblem('foreign', `its first line ${value.problem}`);
  }
  if (!isPlainObject(value) || value['format'] !== formatName) {
    return new HeaderProblem('foreign', `its first line does not contain "format":"${formatName}"`);
  }
  const { version } = value;
  if (version !== 1 && version !== formatVersion) {
    const versionText = version === undefined ? 'none' : scalarText(version);
    return new HeaderProblem('version', `its format version is ${versionText}`);
  }
  const checked = headerOf(value);
  if (checked.success) return checked.data;
  return new HeaderProblem('damaged', `its first line ${describeIssue(checked.error)}`);
}

/** Decodes any line after the first. A header is an error there. */
export function decodeLine(bytes: Uint8Array): Exclude<LogLine, Header> | LineProblem {
  const value = parse(bytes);
  if (value instanceof LineProblem) return value;
  if (!isPlainObject(value)) return new LineProblem('is not a JSON object');
  if ('format' in value) {
    return new LineProblem('is the header of another segment (segments must not be concatenated)');
  }
  const schema = 'again' in value ? repeatSchema : entrySchema;
  const checked = schema.safeParse(value);
  return checked.success ? checked.data : new LineProblem(describeIssue(checked.error));
}

function parse(bytes: Uint8Array): unknown {
  let text: string;
  try {
    text = textDecoder.decode(bytes);
  } catch {
    return new LineProblem('is not valid UTF-8');
  }
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return new LineProblem('is not valid JSON');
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

function scalarText(value: unknown): string {
  const isScalar = ['string', 'number', 'boolean'].includes(typeof value);
  return isScalar ? JSON.stringify(value).slice(0, 40) : 'not a number';
}
