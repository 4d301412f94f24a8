import type { CodeMeaning } from './code-meaning.ts';

/** The error codes for requests to a running node. */
export const controlCodes = {
  E2D_CONTROL_ADDR: {
    exit: 1,
    sentence: 'Remote control cannot be served at its address.',
    remedy: 'Give --control-addr an address of this machine with a port that nothing else uses.',
  },
  E2D_CONTROL_DENIED: {
    exit: 1,
    sentence: 'Who asks may not ask this of the running e2d.',
    remedy:
      'Ask as the user that e2d runs as or as root; from afar, with a certificate of the role.',
  },
  E2D_CONTROL_FAILED: {
    exit: 1,
    sentence: 'The control socket cannot be used, or closed before it answered.',
    remedy: 'Try again, and look at the log of e2d.',
  },
  E2D_CONTROL_FILE: {
    exit: 1,
    sentence: 'What the tools of etcd-manager keep in a store is missing there, or is damaged.',
    remedy: 'Write it anew with "e2d ctl configure-cluster".',
  },
  E2D_CONTROL_MISMATCH: {
    exit: 1,
    sentence: 'What answers at the control socket does not speak as this e2d does.',
    remedy: 'Use the version of e2d that runs there.',
  },
  E2D_CONTROL_REFUSED: {
    exit: 1,
    sentence: 'The running e2d refused the request.',
    remedy: 'Do what its reason says.',
  },
  E2D_CONTROL_SOCKET: {
    exit: 1,
    sentence: 'The control socket cannot be made.',
    remedy: 'Choose a --state-dir with a shorter path that this user can write to.',
  },
  E2D_CONTROL_TIMEOUT: {
    exit: 1,
    sentence: 'The running e2d did not answer in time.',
    remedy: 'Look at its log and try again.',
  },
  E2D_CONTROL_UNTRUSTED: {
    exit: 1,
    sentence: 'What answers may be somebody else than the e2d that was meant: nothing was asked.',
    remedy:
      'Look at who owns the state dir; from afar, check --ca-cert and the host of --endpoint.',
  },
} satisfies Readonly<Record<string, CodeMeaning>>;
