import type { ChainPoint } from '../../../../machines/backup/change-log-segments.ts';
import { isBackupDamage } from '../../../../machines/backup/defects.ts';
import { mayBeOtherHistory } from '../../../../machines/backup/digests.ts';
import { doubtfulEnds, withPendingInDoubt } from '../../../../machines/backup/planner/doubts.ts';
import type { Probe, ProbeResult } from '../../../../machines/backup/planner/types.ts';
import { isMissingError } from '../../../adapters/object-stores/store-error.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { isEnvironmentError } from '../../../base/errors/environment-error.ts';
import type { StoredChangeLog } from '../change-log/segments/change-log-layout.ts';
import { hashBefore, readSegment } from '../change-log/segments/read-segment.ts';
import { RunningHash } from '../change-log/segments/running-hash.ts';
import type { SegmentSource } from '../change-log/unpacked-size.ts';
import { storedDigestAt } from '../digests/proof-reader.ts';
import { readSegmentEnds } from '../digests/stored-proofs.ts';

/** Reads a digest or a running hash for the restore planner. Backup store errors are passed on. */
export async function readProbe(
  probe: Probe,
  log: StoredChangeLog,
  source: SegmentSource,
): Promise<ProbeResult> {
  try {
    if (probe.kind === 'mark') return await readMark(probe, log, source);
    const value = await storedDigestAt(log, probe.chain, probe.revision, source);
    if (value !== null) return { value };
    const { proof } = await readSegmentEnds(probe.segment, source);
    return proof === undefined ? 'earlierRelease' : 'unverified';
  } catch (error) {
    return lostOrThrow(error, source);
  }
}

/**
 * S35: a writer can die after its `unverified` or `pending` record, while another one stores
 * the same changes. Only the footers of that one then show that they are verified.
 */
export async function readClearedPoints(
  log: StoredChangeLog,
  source: SegmentSource,
): Promise<readonly ChainPoint[]> {
  const points: ChainPoint[] = [];
  const unverified = doubtfulEnds(log);
  for (const segment of new Set([...unverified, ...doubtfulEnds(withPendingInDoubt(log))])) {
    const ends = await readSegmentEnds(segment, source).catch((error) =>
      lostOrThrow(error, source),
    );
    if (ends === 'lost' || ends.proof === undefined) continue;
    const { since } = ends.proof;
    if (unverified.includes(segment) ? !mayBeOtherHistory(ends.proof) : since === undefined)
      points.push({ revision: segment.last, mark: segment.after });
    else if (since) points.push(new RunningHash({ ...since, digest: since.hash }).point);
  }
  return points;
}

function lostOrThrow(error: unknown, { signal }: SegmentSource): 'lost' {
  signal.throwIfAborted();
  const isDamage = error instanceof E2dError && isBackupDamage(error.code);
  if (isDamage || isMissingError(error) || !isEnvironmentError(error)) return 'lost';
  throw error;
}

async function readMark(
  { segment, revision }: Probe,
  { start }: StoredChangeLog,
  { objects, keys, signal }: SegmentSource,
): Promise<ProbeResult> {
  const open = () => objects.read(segment.key, { signal });
  const hash = new RunningHash(await hashBefore(segment, await open(), keys));
  let result: ProbeResult = 'lost';
  for await (const _ of readSegment(await open(), { start, hash, keys, inParts: true })) {
    if (hash.revision === revision) result = { value: hash.point.mark };
  }
  return hash.isAtEndOf(segment) ? result : 'lost';
}
