import { option } from '../../../machines/advice/wording.ts';
import type { CodeMeaning } from './code-meaning.ts';
import { say } from './say.ts';

/** The error codes about etcd's process and binaries. */
export const etcdCodes: Readonly<Record<string, CodeMeaning>> = {
  E2D_ETCD_BIN_DIR: {
    exit: 1,
    sentence: say`The ${option('etcd-bin-dir')} directory has no etcd that e2d can run.`,
    remedy: say`Use a directory with etcd and etcdctl 3.5 to 3.7, or omit ${option('etcd-bin-dir')}.`,
  },
  E2D_ETCD_CACHE: {
    exit: 1,
    sentence: 'etcd cannot be written to the cache directory.',
    remedy: say`${{ action: 'repair-etcd-cache' }}.`,
  },
  E2D_ETCD_CHECKSUM: {
    exit: 1,
    sentence: 'A downloaded or cached etcd archive does not have the expected checksum.',
    remedy: say`Try again. If it still fails, check the checksum, ${option('etcd-releases-url')} and any proxy.`,
  },
  E2D_ETCD_FAILED: {
    exit: 1,
    sentence: 'A request to etcd failed.',
    remedy: 'Check that etcd is running, has quorum, and listens at the configured address.',
  },
  E2D_ETCD_NOT_FOUND: {
    exit: 1,
    sentence: 'No usable etcd binary was found, and none could be installed.',
    remedy: say`Install etcd and set ${option('etcd-bin-dir')}, or set ${option('etcd-releases-url')} to a mirror.`,
  },
  E2D_ETCD_RELEASES_URL: {
    exit: 2,
    sentence: 'The address of the etcd release mirror is not an HTTP or HTTPS URL.',
    remedy: say`Correct ${option('etcd-releases-url')}, or omit it.`,
  },
  E2D_ETCD_START: {
    exit: 1,
    sentence: 'The etcd binary could not be started.',
    remedy: 'Check that it exists, is executable, and is built for this platform.',
  },
  E2D_ETCD_STUCK: {
    exit: 1,
    sentence: 'etcd did not exit after it was killed.',
    remedy: 'It is probably blocked on an unresponsive disk. Check the kernel log.',
  },
  E2D_ETCD_VERSION: {
    exit: 2,
    sentence: 'The etcd version is invalid or unsupported, or does not fit the given checksum.',
    remedy: 'Use a version such as 3.6.14, or 3.6 for the newest patch release.',
  },
  E2D_WRONG_PASSWORD: {
    exit: 2,
    sentence: say`etcd rejected ${option('etcd-user')} or its password.`,
    remedy:
      say`Check ${option('etcd-user')} and ${{ action: 'password-file' }}. After a restore, ` +
      'add the password from the time of the backup as a second line.',
  },
};
