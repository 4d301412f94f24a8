import type { CodeMeaning } from './code-meaning.ts';

/** The error codes about etcd's process and binaries. */
export const etcdCodes: Readonly<Record<string, CodeMeaning>> = {
  E2D_ETCD_BIN_DIR: {
    exit: 1,
    sentence: 'The directory of --etcd-bin-dir holds no etcd that e2d can run.',
    remedy: 'Name a directory with etcd and etcdctl 3.5 or 3.6, or leave --etcd-bin-dir out.',
  },
  E2D_ETCD_CACHE: {
    exit: 1,
    sentence: 'etcd cannot be written into the cache.',
    remedy: 'Name a directory that can be written to with --etcd-cache-dir.',
  },
  E2D_ETCD_CHECKSUM: {
    exit: 1,
    sentence: 'A downloaded archive of etcd is not the one that was released.',
    remedy: 'Try again; if it stays so, check --etcd-releases-url and what is in between.',
  },
  E2D_ETCD_FAILED: {
    exit: 1,
    sentence: 'The running etcd did not do what the command asked of it.',
    remedy: 'Check that it runs, has a quorum and is where the flags say.',
  },
  E2D_ETCD_NOT_FOUND: {
    exit: 1,
    sentence: 'There is no usable etcd, and none could be installed.',
    remedy: 'Install etcd and name its directory with --etcd-bin-dir, or name a mirror.',
  },
  E2D_ETCD_RELEASES_URL: {
    exit: 2,
    sentence: 'The mirror of etcd releases is not a web address.',
    remedy: 'Correct --etcd-releases-url, or leave it out.',
  },
  E2D_ETCD_START: {
    exit: 1,
    sentence: 'The program etcd could not be started.',
    remedy: 'Check that it is there, is executable and is built for this machine.',
  },
  E2D_ETCD_STUCK: {
    exit: 1,
    sentence: 'etcd did not end even when it was killed.',
    remedy: 'It most likely waits for a disk that does not answer; look at the kernel log.',
  },
  E2D_ETCD_VERSION: {
    exit: 2,
    sentence: 'That is not a version of etcd that e2d can run.',
    remedy: 'Give a version such as 3.6.14, or 3.6 for its newest patch.',
  },
};
