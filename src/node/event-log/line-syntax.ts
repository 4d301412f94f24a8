// The first step of decoding an event log, shared with the web page. It must run in a browser, so
// it uses no Node.js module. `decode-line.ts` then checks every field against the schemas.

import { isPlainObject } from './replay/same-json.ts';

export const formatName = 'e2d-events';

/** The version that e2d writes. Version 1 is translated when it is read (`format-1.ts`). */
export const formatVersion = 2;

export const readableVersions: readonly unknown[] = [1, formatVersion];

export type JsonObject = Readonly<Record<string, unknown>>;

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

/** Parses a segment's first line, and checks its format and version. */
export function parseHeader(text: string): JsonObject | HeaderProblem {
  const value = parseJson(text);
  if (value instanceof LineProblem) return foreignHeader(value);
  if (!isPlainObject(value) || value['format'] !== formatName) {
    return foreignHeader(new LineProblem(`does not contain "format":"${formatName}"`));
  }
  const { version } = value;
  if (readableVersions.includes(version)) return value;
  const versionText = version === undefined ? 'none' : scalarText(version);
  return new HeaderProblem('version', `its format version is ${versionText}`);
}

export function foreignHeader({ problem }: LineProblem): HeaderProblem {
  return new HeaderProblem('foreign', `its first line ${problem}`);
}

/** Parses any line after the first. A header is an error there. */
export function parseLine(text: string): JsonObject | LineProblem {
  const value = parseJson(text);
  if (value instanceof LineProblem) return value;
  if (!isPlainObject(value)) return new LineProblem('is not a JSON object');
  if ('format' in value) {
    return new LineProblem('is the header of another segment (segments must not be concatenated)');
  }
  return value;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return new LineProblem('is not valid JSON');
  }
}

function scalarText(value: unknown): string {
  const isScalar = ['string', 'number', 'boolean'].includes(typeof value);
  return isScalar ? JSON.stringify(value).slice(0, 40) : 'not a number';
}
