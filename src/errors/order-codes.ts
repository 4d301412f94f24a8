import type { CodeMeaning } from './code-meaning.ts';

/** The error codes for requests to a running cluster. */
export const clusterRequestCodes = {
  E2D_NEEDS_OPERATOR: {
    exit: 1,
    sentence: 'The wait ended because the request cannot continue without an operator.',
    remedy: 'Fix the cause that the message names. The request then continues automatically.',
  },
  E2D_ONLY_OBSERVES: {
    exit: 2,
    sentence: 'The options are those of an e2d that changes nothing (--observe).',
    remedy: 'Do it with the manager that runs this etcd, or with etcdctl.',
  },
  E2D_PREFLIGHT_FAILED: {
    exit: 1,
    sentence:
      'A check found that the operation would fail or cause an outage, so it did not start.',
    remedy: 'Fix the cause that the message names. Add --dry-run to repeat only the checks.',
  },
  E2D_SUPERSEDED: {
    exit: 1,
    sentence: 'Somebody else ordered something else meanwhile.',
    remedy: 'See "e2d cluster show", and talk to whoever did.',
  },
  E2D_SWITCHOVER_FAILED: {
    exit: 1,
    sentence: 'The leader was told to hand over, and the member that was meant does not lead.',
    remedy: 'Look at "e2d status", and run it again.',
  },
  E2D_SWITCHOVER_REFUSED: {
    exit: 1,
    sentence: 'Leadership stays where it is, for nobody could take over as things are.',
    remedy: 'Do what the sentence says, and run it again.',
  },
} satisfies Readonly<Record<string, CodeMeaning>>;
