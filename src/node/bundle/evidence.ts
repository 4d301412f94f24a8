import { EtcdLog } from '../../adapters/etcd/process/etcd-log.ts';
import { type RedactedLine, redactLog } from '../../adapters/etcd/process/redact-log.ts';
import { systemClock } from '../../base/clock/clock.ts';
import { flagValueRedactor } from '../../base/config/redact.ts';
import { describeSystemError } from '../event-log/system-error.ts';
import { listSegments, readTail } from './state-files.ts';

/** What a node's state directory contributes to an incident bundle. */
export interface BundleContent {
  /** The names of the event log segments, newest first. */
  readonly segments: readonly string[];
  readonly etcdLog: readonly RedactedLine[];
  readonly warnings: readonly string[];
}

export interface BundleContentRequest {
  readonly stateDir: string;
  readonly dataDir: string | null;
  readonly extraArgs: readonly string[];
  readonly sinceMs: number;
}

const etcdLogBytes = 1024 * 1024;
/** These are kept from a log that has no line in the requested period. */
const fallbackLineCount = 100;

/** A node that has been down for longer than `sinceMs` still contributes its last activity. */
export async function readBundleContent(request: BundleContentRequest): Promise<BundleContent> {
  const fromMs = systemClock.wallTime().getTime() - request.sinceMs;
  const warnings: string[] = [];
  const orWarn = (what: string) => (error: unknown) => {
    warnings.push(`Cannot read ${what}: ${describeSystemError(error)}.`);
    return [];
  };
  const segments = await listSegments(request.stateDir).catch(orWarn('the event log'));
  const lines = await readEtcdLog(request).catch(orWarn("etcd's log"));
  const first = lines.findIndex(({ ts }) => ts !== null && Date.parse(ts) >= fromMs);
  return {
    segments: segments
      .filter(({ modifiedMs }, index) => index === 0 || modifiedMs >= fromMs)
      .map(({ name }) => name),
    etcdLog: newestThatFit(lines.slice(first < 0 ? -fallbackLineCount : first)),
    warnings,
  };
}

async function readEtcdLog({ stateDir, dataDir, extraArgs }: BundleContentRequest) {
  const { path } = new EtcdLog(stateDir);
  const options = { dataDir, removeSecrets: flagValueRedactor(extraArgs) };
  let lines: readonly RedactedLine[] = [];
  let budget = etcdLogBytes;
  for (const file of [path, `${path}.1`]) {
    const tail = budget > 0 ? await readTail(file, budget) : null;
    if (tail === null) continue;
    budget -= tail.bytes.length;
    const text = tail.bytes.toString('utf8');
    // The rest of a cut line can start inside a value, where nothing marks it as one.
    lines = redactLog(tail.isCut ? text.replace(/^[^\n]*/, '') : text, options).concat(lines);
  }
  return lines;
}

function newestThatFit(lines: readonly RedactedLine[]): readonly RedactedLine[] {
  let size = 0;
  const tooOld = lines.findLastIndex((line) => {
    size += Buffer.byteLength(JSON.stringify(line)) + 1;
    return size > etcdLogBytes;
  });
  return lines.slice(tooOld + 1);
}
