// Reads an incident bundle (docs/development/event-log.md). `e2d replay` uses this file too, so it
// must depend on neither the DOM nor Node.js.

export const bundleFormat = 'e2d-bundle';
export const bundleVersion = 1;

/** Sizes are uncompressed. */
export const bundleLimits = {
  contentBytes: 256 * 1024 * 1024,
  headerBytes: 4096,
  recordBytes: 2 * 1024 * 1024,
  nodes: 16,
  segmentsPerNode: 200,
} as const;

/** The file is not a valid bundle. The message is written for the user. */
export class BadBundle extends Error {}

/** The bundle may be intact, but this e2d cannot read its format. */
export class UnknownBundleVersion extends BadBundle {}

export interface BundleHeader {
  readonly createdAt: string;
  /** The value of `--since`. */
  readonly sinceMs: number;
  /** The size of everything after the header line. */
  readonly bytes: number;
}

export interface EtcdLogLine {
  /** Null if neither this line nor an earlier one has a timestamp. */
  readonly ts: string | null;
  readonly level: string;
  readonly msg: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface BundleSegment {
  readonly name: string;
  readonly content: Uint8Array;
}

export interface BundleNode {
  readonly name: string;
  /** The state directory or the admin API address. */
  readonly source: string;
  /** The first line of `e2d status`. */
  readonly headline: string | null;
  /** Positive if this node's clock was ahead of the collecting machine's. */
  readonly clockOffsetMs: number | null;
  /** What is missing and why, and whether the clock differs. */
  readonly warnings: readonly string[];
  readonly status: unknown;
  readonly config: unknown;
  readonly etcdLog: readonly EtcdLogLine[];
  /** Oldest first. */
  readonly segments: readonly BundleSegment[];
}

export interface Bundle {
  readonly header: BundleHeader;
  readonly nodes: readonly BundleNode[];
}

interface NodeRecord extends Omit<BundleNode, 'segments'> {
  readonly segments: readonly { readonly name: string; readonly bytes: number }[];
}

const signature = `{"format":"${bundleFormat}"`;
const newline = 0x0a;

/** Checks the first bytes of an uncompressed file. Anything unreadable is not a bundle. */
export async function startsAsBundle(chunks: AsyncIterable<Uint8Array>): Promise<boolean> {
  let start = '';
  try {
    for await (const chunk of chunks) {
      start += new TextDecoder().decode(chunk.subarray(0, signature.length));
      if (start.length >= signature.length) break;
    }
  } catch {
    // The reader of event logs opens the file next, and reports the cause.
    return false;
  }
  return start.startsWith(signature);
}

/**
 * Reads a bundle from its uncompressed bytes. It stops as soon as a limit is exceeded.
 * @throws BadBundle
 */
export async function readBundle(name: string, chunks: AsyncIterable<Uint8Array>): Promise<Bundle> {
  try {
    const { header, content } = await readContent(chunks);
    return { header, nodes: readNodes(content) };
  } catch (error) {
    const reason = error instanceof BadBundle ? error.message : 'it is truncated or damaged';
    throw new BadBundle(`Cannot open the bundle ${name}: ${reason}.`, { cause: error });
  }
}

async function readContent(chunks: AsyncIterable<Uint8Array>) {
  let firstLine: number[] = [];
  let header: BundleHeader | null = null;
  let content = new Uint8Array();
  let filled = 0;
  for await (let chunk of chunks) {
    if (header === null) {
      const end = chunk.indexOf(newline);
      const part = end < 0 ? chunk : chunk.subarray(0, end);
      if (firstLine.length + part.length > bundleLimits.headerBytes) throw damaged('its header');
      firstLine = firstLine.concat(Array.from(part));
      if (end < 0) continue;
      header = readHeader(Uint8Array.from(firstLine));
      content = new Uint8Array(header.bytes);
      chunk = chunk.subarray(end + 1);
    }
    if (filled + chunk.length > content.length) {
      throw new BadBundle('it is longer than its header says');
    }
    content.set(chunk, filled);
    filled += chunk.length;
  }
  if (header === null || filled < content.length) throw new BadBundle('it is truncated');
  return { header, content };
}

function readHeader(line: Uint8Array): BundleHeader {
  const { version, createdAt, sinceMs, bytes } = fieldsOf(parse(line));
  if (isCount(version) && version !== bundleVersion) {
    throw new UnknownBundleVersion(
      `it has format version ${version}, and this e2d reads ${bundleVersion}`,
    );
  }
  if (!isCount(version) || !isTime(createdAt) || !isCount(sinceMs) || !isCount(bytes)) {
    throw damaged('its header');
  }
  if (bytes > bundleLimits.contentBytes) {
    throw new BadBundle(`it holds ${bytes} bytes, and the limit is ${bundleLimits.contentBytes}`);
  }
  return { createdAt, sinceMs, bytes };
}

function readNodes(content: Uint8Array): readonly BundleNode[] {
  const nodes: BundleNode[] = [];
  let position = 0;
  while (position < content.length) {
    if (nodes.length === bundleLimits.nodes) {
      throw new BadBundle(`it has more than ${bundleLimits.nodes} nodes`);
    }
    const window = content.subarray(position, position + bundleLimits.recordBytes);
    const line = window.subarray(0, window.indexOf(newline) + 1);
    const record = parse(line);
    if (!isNodeRecord(record)) throw damaged(`the record of node ${nodes.length + 1}`);
    position += line.length;
    const segments = record.segments.map(({ name, bytes }) => {
      position += bytes;
      return { name, content: content.subarray(position - bytes, position) };
    });
    if (position > content.length) throw damaged(`the record of node ${nodes.length + 1}`);
    nodes.push({ ...record, segments });
  }
  return nodes;
}

function isNodeRecord(value: unknown): value is NodeRecord {
  const { name, source, headline, clockOffsetMs, warnings, etcdLog, segments } = fieldsOf(value);
  return (
    isText(name) &&
    isText(source) &&
    (headline === null || isText(headline)) &&
    (clockOffsetMs === null || Number.isFinite(clockOffsetMs)) &&
    Array.isArray(warnings) &&
    warnings.every(isText) &&
    Array.isArray(etcdLog) &&
    etcdLog.every(isEtcdLogLine) &&
    Array.isArray(segments) &&
    segments.length <= bundleLimits.segmentsPerNode &&
    segments.map(fieldsOf).every((segment) => isText(segment['name']) && isCount(segment['bytes']))
  );
}

export function isEtcdLogLine(value: unknown): value is EtcdLogLine {
  const { ts, level, msg, fields } = fieldsOf(value);
  return (
    (ts === null || isTime(ts)) &&
    isText(level) &&
    isText(msg) &&
    fieldsOf(fields) === fields &&
    Object.values(fieldsOf(fields)).every((field) => typeof field !== 'object')
  );
}

/** Formats a line of etcd's log, without its timestamp. */
export function etcdLogText({ level, msg, fields }: EtcdLogLine): string {
  const pairs = Object.entries(fields).map(([name, value]) => ` ${name}=${String(value)}`);
  return `${level}: ${msg}${pairs.join('')}`;
}

function parse(line: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(line));
  } catch {
    return null;
  }
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}

function isText(value: unknown): value is string {
  return typeof value === 'string';
}

function isTime(value: unknown): value is string {
  return isText(value) && Number.isFinite(Date.parse(value));
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function damaged(part: string): BadBundle {
  return new BadBundle(`${part} is damaged`);
}
