import { shellQuote } from '../../../machines/shell-quote.ts';
import type { Step } from '../../cluster/usage/report.ts';

// A shell takes these as redirections from a missing file, so it refuses to run the line.
export const urlPlaceholder = '<CLUSTER_URL>';
export const memberPlaceholder = '<MEMBER_URL>';
export const contextPlaceholder = '<KUBE_CONTEXT>';

/** How commands reach the cluster that was read. A URL is null if the operator must fill it in. */
export interface Reach {
  readonly url: string | null;
  /** The leader comes last. */
  readonly memberUrls: readonly (string | null)[];
  /** Adds the flags of the local node to e2d's commands. Null unless it manages the cluster. */
  readonly onNode: ((text: string) => string) | null;
}

export const unknownReach: Reach = { url: null, memberUrls: [null], onNode: null };

/** S22: every line names its cluster, so that it is also safe if it is pasted alone. */
export function commandsOf(step: Step, { url, memberUrls, onNode }: Reach): string[] {
  const etcdctl = etcdctlAt(url, urlPlaceholder);
  // The default of 5 s is too short for a large database.
  const slow = '--command-timeout 10m';
  switch (step.kind) {
    case 'raise-quota':
      return [];
    case 'delete':
      return [`kubectl --context ${contextPlaceholder} delete ${step.args}`];
    case 'compact':
      return [`${etcdctl} ${slow} compact --physical ${step.revision}`];
    case 'defragment':
      if (onNode !== null) return [onNode('e2d defrag')];
      return [...new Set(memberUrls)].map(
        (memberUrl) => `${etcdctlAt(memberUrl, memberPlaceholder)} ${slow} defrag`,
      );
    case 'disarm': {
      // S2: etcdctl clears every alarm, including one that was raised after the database was read.
      const check = `alarms=$(${etcdctl} alarm list) && ! echo "$alarms" | grep CORRUPT`;
      return [`${check} && ${etcdctl} alarm disarm`];
    }
  }
}

/** etcdctl refuses `--endpoints` if the variable is set, and the variable may name another etcd. */
function etcdctlAt(url: string | null, placeholder: string): string {
  return `ETCDCTL_ENDPOINTS=${url === null ? placeholder : shellQuote(url)} etcdctl`;
}
