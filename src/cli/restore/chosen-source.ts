import { joinWithAnd } from '../../../machines/join-with-and.ts';
import {
  lossOf,
  type RankedSource,
  type RankedSources,
  type Source,
  type StoredSource,
  type Survivor,
} from '../../../machines/recovery/rank-sources.ts';
import { refused } from './refusals.ts';

/**
 * Returns the source that the operator named (`this-node` or a snapshot), or else the best one.
 * Throws `E2D_RESTORE_REFUSED` if this node cannot rebuild the cluster from it, and the errors of
 * `find`. `ownDataCommand` is the command that recovers from this node's data.
 */
export function chosenSource(
  ranked: RankedSources,
  named: string | null,
  find: (text: string) => StoredSource,
  ownDataCommand: string,
): RankedSource {
  const { sources } = ranked;
  if (named === null) return recommendedSource(ranked, ownDataCommand);
  if (named === 'this-node') {
    const local = sources.find(({ source }) => source.kind === 'survivor' && source.survivor.isOwn);
    const status = local?.source.kind === 'survivor' ? local.source.survivor.status : null;
    // Data from before an earlier restore may be all that is left, so an operator may choose it.
    if (local !== undefined && status !== null) return local;
    const why = local?.excludedBecause ?? 'it was not checked';
    throw refused(`Cannot use this node's data: ${why}.`, 'Choose another source with --source.');
  }
  const snapshot = find(named);
  if (snapshot.obstacle !== null) {
    const why = snapshot.obstacle;
    throw refused(
      `Cannot use snapshot ${snapshot.id}: ${why}`,
      'Choose another source with --source.',
    );
  }
  const source: Source = { kind: 'snapshot', snapshot };
  return {
    source,
    revision: snapshot.revision,
    lost: lossOf(source, ranked),
    excludedBecause: null,
  };
}

function recommendedSource(
  { best, withUnknownRevision, sources }: RankedSources,
  ownDataCommand: string,
): RankedSource {
  if (withUnknownRevision.length > 0) {
    throw refused(
      `${describeUnknownData(withUnknownRevision)}, and may be newer than every known source.`,
      'Wait until etcd responds there, or run "e2d status" there to see why it does not. To ' +
        `continue anyway, run "${ownDataCommand}" for this node's data, or pass --source ID for a ` +
        'snapshot.',
    );
  }
  if (best === null) {
    // A learner's data, or that of a cluster which was lost at its start, can still be used.
    const hasLocalData = sources.some(
      ({ source }) => source.kind === 'survivor' && source.survivor.isOwn && source.survivor.status,
    );
    const otherwise = hasLocalData
      ? `To continue with the data on this node, run "${ownDataCommand}".`
      : 'Run "e2d status" to see the other options.';
    throw refused(
      'There is no usable source to rebuild the cluster from.',
      `Bring back a member or the backup store, or choose a snapshot with --source. ${otherwise}`,
    );
  }
  const { source } = best;
  if (source.kind === 'snapshot' || source.survivor.isOwn) return best;
  throw refused(
    `The most complete data is on ${source.survivor.name}, not on this node.`,
    `Run "e2d recover" on ${source.survivor.name}, or choose another source with --source.`,
  );
}

/** Returns a clause such as `The latest revision on n1 is unknown`. */
export function describeUnknownData(survivors: readonly Survivor[]): string {
  const names = joinWithAnd(survivors.map(({ name }) => name));
  return `The latest revision on ${names} is unknown`;
}
