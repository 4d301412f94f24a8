import { latestHistoryOf } from '../graph/graph.ts';
import { keysAtTime, openLoss } from '../graph/open-loss.ts';
import { type E2dEntry, isE2dEntry } from '../snapshot-order.ts';
import { nameOfPoint, pointsOf, refusePoint } from './refusals.ts';
import type { Outcome, RestorePoint, StoreContents } from './types.ts';

/** S40: `latest` asks an operator if the newest backup is of an etcd that has lost its data. */
export function unlessDataWasLost(
  latest: Outcome,
  { entries }: StoreContents,
  planEnd: (from: E2dEntry) => Outcome,
): Outcome {
  if (latest.kind === 'unread') return latest;
  const [current] = pointsOf(latest);
  const loss = current && openLoss(entries, current.entry.record.lineage);
  if (current === undefined || loss === undefined) return latest;
  const points: RestorePoint[] = [];
  const sentences = ['etcd has lost its data (S40), so you must choose a cluster.'];
  for (const lost of loss.lost) {
    const [from] = latestHistoryOf(entries, lost.lineage);
    const end = from && planEnd(from);
    if (end?.kind === 'unread') return end;
    const [point] = end ? pointsOf(end) : [];
    if (point) points.push(point);
    sentences.push(
      `The lost one had ${keysAtTime(lost)}: ${point ? nameOfPoint(point) : lost.restorePoint}.`,
    );
  }
  const why = [...sentences, `The new one had ${keysAtTime(loss)}: ${nameOfPoint(current)}.`].join(
    ' ',
  );
  return refusePoint('forked', { point: 'the latest revision', why }, [...points, current]);
}

/** S40: a time, a revision or an ID can select the new cluster without the operator knowing. */
export function withLossWarning(outcome: Outcome, { entries }: StoreContents): Outcome {
  if (outcome.kind !== 'plan' || !isE2dEntry(outcome.entry)) return outcome;
  const [lost] = openLoss(entries, outcome.entry.record.lineage)?.lost ?? [];
  if (lost === undefined) return outcome;
  const warning =
    'This point is from after etcd lost its data (S40). ' +
    `The lost cluster had ${keysAtTime(lost)}: ${lost.restorePoint}.`;
  return { ...outcome, warnings: [...outcome.warnings, warning] };
}
