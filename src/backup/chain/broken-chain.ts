import { E2dError } from '../../errors/e2d-error.ts';

interface Details {
  /** The newest revision that is expected to restore; 0 if only the snapshot itself is. */
  readonly lastGoodRevision: number;
  readonly remedy: string;
  readonly cause?: unknown;
}

/** The stored changes cannot be read or replayed past some revision. */
export class BrokenChain extends E2dError {
  readonly lastGoodRevision: number;

  constructor(message: string, { lastGoodRevision, ...options }: Details) {
    super(message, { ...options, code: 'E2D_CHAIN_BROKEN' });
    this.lastGoodRevision = lastGoodRevision;
  }
}

/** A segment is listed, but its content is truncated, corrupt, or from another history. */
export class DamagedSegment extends BrokenChain {}
