import { option } from '../../../machines/advice/wording.ts';
import type { CodeMeaning } from './code-meaning.ts';
import { say } from './say.ts';

/** The error codes for requests to a running cluster. */
export const clusterRequestCodes = {
  E2D_NEEDS_OPERATOR: {
    exit: 1,
    sentence: 'The wait ended because the request cannot continue without an operator.',
    remedy: 'Fix the cause that the message names. The request then continues automatically.',
  },
  E2D_ONLY_OBSERVES: {
    exit: 2,
    sentence: say`The node is in observe mode (${option('observe')}), so it makes no changes.`,
    remedy: 'Use the manager that runs this etcd, or etcdctl.',
  },
  E2D_PREFLIGHT_FAILED: {
    exit: 1,
    sentence:
      'A check found that the operation would fail or cause an outage, so it did not start.',
    remedy: 'Fix the cause that the message names. Add --dry-run to repeat only the checks.',
  },
  E2D_SUPERSEDED: {
    exit: 1,
    sentence: 'A newer request replaced this one.',
    remedy: 'Run "e2d cluster show" to see who made it, and coordinate with them.',
  },
  E2D_SWITCHOVER_FAILED: {
    exit: 1,
    sentence: 'The leadership transfer was requested, but the target did not become the leader.',
    remedy: 'Check "e2d status", then run the command again.',
  },
  E2D_SWITCHOVER_REFUSED: {
    exit: 1,
    sentence: 'Leadership was not transferred, because no member can take over now.',
    remedy: 'Fix the reported problem and run the command again.',
  },
} satisfies Readonly<Record<string, CodeMeaning>>;
