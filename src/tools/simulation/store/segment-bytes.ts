import {
  eventLine,
  jsonLine,
  revisionLine,
  segmentVersion,
} from '../../../cluster/backup/change-log/segments/event-lines.ts';
import { RunningHash } from '../../../cluster/backup/change-log/segments/running-hash.ts';
import type { StoredSegment } from './stored-snapshot.ts';

/** Encodes a segment in the real format. It is not compressed, because zlib works in real time. */
export function encodeSegment(
  { before, changes, proof, isCut }: StoredSegment,
  key: string,
): Buffer {
  const [lineage, snapshot] = key.split('/').slice(-3);
  const first = changes[0]?.revision ?? 0;
  const hash = new RunningHash({ revision: first - 1, digest: before });
  let text = jsonLine({ version: segmentVersion, lineage, snapshot, first, before });
  for (const change of changes) {
    text += revisionLine(change);
    for (const line of change.events.map(eventLine)) {
      hash.add(change.revision, line);
      text += `${line}\n`;
    }
  }
  if (isCut) return Buffer.from(text, 'latin1');
  hash.seal();
  const events = changes.flatMap((change) => change.events).length;
  return Buffer.from(
    text + jsonLine({ last: hash.revision, after: hash.digest, events, proof }),
    'latin1',
  );
}
