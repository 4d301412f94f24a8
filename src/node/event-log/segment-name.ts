/** A parsed segment file name. */
export interface SegmentName {
  readonly run: string;
  readonly segment: number;
  readonly isCompressed: boolean;
}

export const compressedSuffix = '.gz';

/** Returns `<UTC start of the run>-<run>-<segment>.jsonl`, so that names sort in segment order. */
export function segmentName(startedAt: Date, run: string, segment: number): string {
  const stamp = startedAt.toISOString().replace(/[-:]|\.\d+/g, '');
  return `${stamp}-${run}-${String(segment).padStart(4, '0')}.jsonl`;
}

/** Returns null for a file that is not a segment. Such files are left alone. */
export function parseSegmentName(name: string): SegmentName | null {
  const match = /^\d{8}T\d{6}Z-(.+)-(\d{4,})\.jsonl(\.gz)?$/.exec(name);
  const [, run, segment, suffix] = match ?? [];
  if (run === undefined) return null;
  return { run, segment: Number(segment), isCompressed: suffix !== undefined };
}
