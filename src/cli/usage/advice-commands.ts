import { shellQuote, shellWords } from '../../../machines/shell-quote.ts';
import type { Step } from '../../cluster/usage/report.ts';
import type { Credentials, Source } from './source.ts';

// A shell takes these as redirections from a missing file, so it refuses to run the line.
export const urlPlaceholder = '<CLUSTER_URL>';
export const memberPlaceholder = '<MEMBER_URL>';
export const contextPlaceholder = '<KUBE_CONTEXT>';

/** How commands reach the cluster that was read. A URL is null if the operator must fill it in. */
export interface Reach extends Pick<Source, 'memberNames' | 'credentials'> {
  readonly url: string | null;
  /** The leader comes last. */
  readonly memberUrls: readonly (string | null)[];
  /** Adds the flags of the local node to e2d's commands. Null unless it manages the cluster. */
  readonly onNode: ((text: string) => string) | null;
}

export const unknownReach: Reach = { url: null, memberUrls: [null], onNode: null };

/** S22: every line names its cluster, so that it is also safe if it is pasted alone. */
export function commandsOf(step: Step, reach: Reach): string[] {
  const { url, memberUrls, memberNames = [], credentials = {}, onNode } = reach;
  const etcdctl = etcdctlAt(url, urlPlaceholder, credentials);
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
      // Unless named, an idle member is skipped: etcd counts free pages only after a later write.
      if (onNode !== null) return [onNode(shellWords(['e2d', 'defrag', ...memberNames]))];
      return [...new Set(memberUrls)].map(
        (memberUrl) => `${etcdctlAt(memberUrl, memberPlaceholder, credentials)} ${slow} defrag`,
      );
    case 'disarm': {
      // S2: etcdctl clears every alarm, including one that was raised after the database was read.
      const check = `alarms=$(${etcdctl} alarm list) && ! echo "$alarms" | grep CORRUPT`;
      return [`${check} && ${etcdctl} alarm disarm`];
    }
  }
}

export function offlineDefragCommand(dataDir: string): string {
  return shellWords(['etcdutl', 'defrag', '--data-dir', dataDir]);
}

/** etcdctl refuses `--endpoints` if the variable is set, and the variable may name another etcd. */
function etcdctlAt(url: string | null, placeholder: string, credentials: Credentials): string {
  const { caCertFile, certFile, keyFile, user, passwordFile } = credentials;
  const variables = { CACERT: caCertFile, CERT: certFile, KEY: keyFile, USER: user };
  return [
    `ETCDCTL_ENDPOINTS=${url === null ? placeholder : shellQuote(url)}`,
    ...Object.entries(variables).flatMap(([name, value]) =>
      value ? [`ETCDCTL_${name}=${shellQuote(value)}`] : [],
    ),
    // etcdctl's password prompt would be invisible in the line that lists the alarms.
    ...(passwordFile ? [`ETCDCTL_PASSWORD="$(head -n 1 ${shellQuote(passwordFile)})"`] : []),
    'etcdctl',
  ].join(' ');
}
