import { toggle } from '../config/kinds.ts';
import type { Option } from '../config/option.ts';
import { option } from '../config/option.ts';
import type { OptionName } from '../config/options.ts';
import { optionOf } from '../config/options.ts';

/** The flags of every command. */
export const commonFlags = {
  help: option(toggle, { group: 'Output', help: 'show this help', short: 'h' }),
  verbose: optionOf('verbose'),
};

export const json = option(toggle, { group: 'Output', help: 'print JSON' });

/** Reuses node options as flags of a command. */
export function pick(...names: readonly OptionName[]): Readonly<Record<string, Option>> {
  return Object.fromEntries(names.map((name) => [name, optionOf(name)]));
}

/** Flags that select the node. */
export const nodeSelectionFlags = pick('config', 'cluster-name', 'data-dir', 'state-dir');

/** Flags for the node's certificates and the CAs that it trusts. */
export const tls = pick(
  'ca-cert',
  'peer-ca-cert',
  'server-cert',
  'server-key',
  'peer-cert',
  'peer-key',
  'client-cert',
  'client-key',
  'client-cert-auth',
);

/** The flags that a command needs to reach this node's own etcd. */
export const ownEtcd = { ...pick('host', 'client-addr', 'required-cluster-size'), ...tls };

/** Flags to access that etcd as e2d's user, or as root if the CA key is available. */
export const etcdAsE2d = { ...ownEtcd, ...pick('ca-key'), ...nodeSelectionFlags };

/** Flags for the location and credentials of the backup store. */
export const store = pick(
  'snapshot-backup-url',
  's3-endpoint',
  's3-region',
  's3-host-style',
  's3-ca-cert',
  's3-proxy',
  's3-kms-key-id',
  'azure-account',
  'aws-access-key',
  'aws-secret-key',
  'aws-role-session-name',
  'do-spaces-key',
  'do-spaces-secret',
);

/** Flags for the keys that decrypt snapshots. */
export const readingKeys = pick(
  'ca-key',
  'snapshot-encryption-key-file',
  'snapshot-decryption-key-file',
);
