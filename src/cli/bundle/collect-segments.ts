import { textOf } from '../../base/errors/e2d-error.ts';
import { jsonOrNull } from '../../base/errors/json-or-null.ts';
import { type BundleSegment, bundleLimits } from '../../tools/inspect-page/page/bundle-format.ts';
import { isTransientControlError } from '../client/control-client.ts';
import { countOf } from '../output/amounts.ts';

/** The bytes available for event logs, after reserving space for the record of every node. */
const maxClusterBytes = bundleLimits.contentBytes - bundleLimits.nodes * bundleLimits.recordBytes;
const maxNodeBytes = 32 * 1024 * 1024;

/** Returns how many bytes of event log each node may contribute. */
export function segmentBudget(nodes: number): number {
  return Math.min(maxNodeBytes, Math.floor(maxClusterBytes / nodes));
}

/** Reads segments, newest first, until the budget is used. Returns them oldest first. */
export async function takeSegments(
  names: readonly string[],
  read: (name: string) => Promise<Buffer>,
  budgetBytes: number,
): Promise<{ readonly segments: readonly BundleSegment[]; readonly warnings: readonly string[] }> {
  const segments: BundleSegment[] = [];
  const warnings = names.length === 0 ? ['The node has no event log.'] : [];
  let size = 0;
  for (const [index, name] of names.entries()) {
    const warnOmitted = (why: string) =>
      warnings.push(`Omitted ${countOf(names.length - index, 'event log segment')}: ${why}`);
    try {
      const raw = index < bundleLimits.segmentsPerNode ? await read(name) : null;
      size += raw?.length ?? 0;
      if (raw === null || size > budgetBytes) {
        warnOmitted('the size limit was reached. The newest ones are included.');
        break;
      }
      const { content, isDamaged } = validLines(raw);
      if (isDamaged) warnings.push(`${name} is damaged after byte ${content.length}.`);
      if (content.length > 0) segments.unshift({ name, content });
    } catch (error) {
      if (isTransientControlError(error)) {
        warnOmitted(error.message);
        break;
      }
      warnings.push(`Omitted ${name}: ${textOf(error)}`);
    }
  }
  return { segments, warnings };
}

/**
 * Cuts a segment before its first damaged line, which would make the whole bundle unreadable. An
 * unfinished last line is normal, because e2d may be writing it.
 */
function validLines(raw: Buffer): { readonly content: Buffer; readonly isDamaged: boolean } {
  let start = 0;
  for (let end = raw.indexOf(0x0a); end >= 0; end = raw.indexOf(0x0a, start)) {
    if (jsonOrNull(raw.toString('utf8', start, end)) === null) {
      return { content: raw.subarray(0, start), isDamaged: true };
    }
    start = end + 1;
  }
  return { content: raw.subarray(0, start), isDamaged: false };
}
