import { option, words } from '../../../machines/advice/wording.ts';
import { advise, takeAction } from '../../../machines/remedy.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { WaitReport } from '../../../machines/status-report.ts';
import { isUnknown, type Verdicts } from '../../../machines/verdict.ts';
import { formatWholeSeconds } from '../../cluster/backup/reports/snapshot-status.ts';

/**
 * S24: replaces the explanation of a lost quorum if e2d has only failed to check. Otherwise an
 * operator would look for missing members, or recover a cluster that is serving.
 */
export function waitWithoutEvidence(
  wait: WaitReport,
  snapshot: NodeSnapshot,
  { etcd, quorum }: Verdicts,
): WaitReport {
  if (isUnknown(etcd) && etcd.cause === 'tls') {
    const check = takeAction(
      'replace-certificates',
      words`Check that ${option('ca-cert')} has the whole chain of the server certificate, and that etcd accepts the client certificate. e2d retries automatically.`,
    );
    const sentence = `etcd may be serving, but e2d cannot check or back it up, because ${etcd.error}`;
    return { rule: 'S24', sentence, ...advise(check) };
  }
  const { hasServed, adoptedPid } = snapshot.context;
  // The wait of a newly started etcd already says that it may be loading its data.
  if (!isUnknown(quorum) || (!hasServed && adoptedPid === null)) return wait;
  return {
    ...wait,
    sentence: `e2d cannot tell whether the cluster has quorum, because ${quorum.error}`,
  };
}

/** The error that the previous e2d process exited with. */
export interface PreviousFailure {
  readonly ageMs: number;
  readonly sentence: string;
  readonly remedy: string | null;
}

/** A service manager restarts a failed e2d at once, so each attempt would look like the first. */
export function failedStartWait(
  snapshot: NodeSnapshot,
  inputs: {
    readonly previousFailure?: PreviousFailure | null;
    readonly installing?: string | null;
  },
): WaitReport | null {
  const { previousFailure, installing } = inputs;
  if (!previousFailure || !snapshot.matches('preparing')) return null;
  const { ageMs, sentence, remedy } = previousFailure;
  const step = installing ? ` (${installing})` : '';
  return {
    rule: null,
    sentence:
      `e2d is starting again${step}, after it exited with an error ` +
      `${formatWholeSeconds(ageMs)} ago: ${sentence}`,
    command: null,
    remedies: [takeAction('fix-cause', remedy ?? 'See the e2d log for details.')],
  };
}
