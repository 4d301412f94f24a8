import type { Guard } from './guard.ts';

const redacted = {
  file: 'test/unit/base/config/redact.test.ts',
  test: 'a configuration for the log keeps no value that may be a secret',
};

/** Guards that keep secrets from leaking. */
export const secretGuards: readonly Guard[] = [
  {
    id: 'S20-extra-arguments',
    rule: 'S20',
    guard: 'values of extra arguments are left out of logs',
    prevents: 'A token that was passed to etcd appears in the log.',
    file: 'src/base/config/redact.ts',
    find: 'config.etcd.extraArgs.map(withoutValue)',
    without: 'config.etcd.extraArgs',
    caughtBy: redacted,
  },
  {
    id: 'S20-addresses',
    rule: 'S20',
    guard: 'the user and query parts of a URL are left out of logs',
    prevents: 'The password of a mirror appears in the log.',
    file: 'src/base/config/redact.ts',
    find: 'withoutUser(config.etcd.releasesUrl)',
    without: 'config.etcd.releasesUrl',
    caughtBy: redacted,
  },
  {
    id: 'S20-environment',
    rule: 'S20',
    guard: 'etcd gets only the environment variables that it needs',
    prevents: 'Credentials leak into the environment of another process.',
    file: 'src/adapters/etcd/flags/etcd-environment.ts',
    find: '(needed.has(name) || asked.has(name))',
    without: 'true',
    caughtBy: {
      file: 'test/unit/adapters/etcd/flags/etcd-arguments.test.ts',
      test: 'nothing of etcd, of e2d, of systemd and no credential leaks',
    },
  },
  {
    id: 'S20-private-state',
    rule: 'S20',
    guard: 'only the owner can read files in the state directory',
    prevents: 'Every user on the machine can read the node’s identity.',
    file: 'src/base/files/atomic-file.ts',
    find: "'wx+', 0o600",
    without: "'wx+', 0o644",
    caughtBy: {
      file: 'test/unit/adapters/etcd/data-dir/identity-file.test.ts',
      test: 'the file is private and nothing temporary is left',
    },
  },
  {
    id: 'S20-private-recording',
    rule: 'S20',
    guard: 'only the owner can read the event log',
    prevents: 'Every user on the machine can read the cluster’s history.',
    file: 'src/node/event-log/segment-file.ts',
    find: "'w', 0o600",
    without: "'w', 0o644",
    caughtBy: {
      file: 'test/unit/node/event-log/journal.test.ts',
      test: 'is accessible only to its owner, and so is the directory',
    },
  },
  {
    id: 'S20-credentials-of-a-mirror',
    rule: 'S20',
    guard: 'a download URL contains no credentials',
    prevents: 'A password appears in an error that names the URL.',
    file: 'src/adapters/etcd/binaries/releases.ts',
    find: "base.password = '';",
    without: '',
    caughtBy: {
      file: 'test/unit/adapters/etcd/binaries/releases.test.ts',
      test: 'is fetched from a mirror, whose credentials stay out of the address',
    },
  },
];
