import type { CodeMeaning } from './code-meaning.ts';

/** The error codes for adopting a running etcd from another manager, and for handing it back. */
export const adoptionCodes = {
  E2D_ADOPT_REFUSED: {
    exit: 1,
    sentence: 'An etcd cannot be taken over from another manager, or left to one, as things are.',
    remedy: 'Do what the message says, and run it again; nothing was changed.',
  },
  E2D_ADOPT_SYSTEMD: {
    exit: 1,
    sentence: 'The way of an etcd to e2d, or back, takes something that systemd does not do.',
    remedy: 'Call the command as root, and again once systemd does that.',
  },
  E2D_ADOPT_UNFINISHED: {
    exit: 1,
    sentence: 'The way of an etcd to e2d, or back, was begun, and is not done.',
    remedy: 'Run the command again: it goes on from where it was.',
  },
} satisfies Readonly<Record<string, CodeMeaning>>;
