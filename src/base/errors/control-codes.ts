import { option } from '../../../machines/advice/wording.ts';
import type { CodeMeaning } from './code-meaning.ts';
import { say } from './say.ts';

/** The error codes for requests to a running node. */
export const controlCodes = {
  E2D_CONTROL_ADDR: {
    exit: 1,
    sentence: 'Cannot listen on the admin API address.',
    remedy: say`Set ${option('control-addr')} to a local address with a free port.`,
  },
  E2D_CONTROL_DENIED: {
    exit: 1,
    sentence: 'The caller is not authorized to make this request.',
    remedy:
      'Run the command as root or as the user that runs e2d. For the admin API, use a ' +
      'certificate with the required role.',
  },
  E2D_CONTROL_FAILED: {
    exit: 1,
    sentence: 'The connection to the control socket failed, or closed without a response.',
    remedy: 'Try again, and check the e2d log.',
  },
  E2D_CONTROL_FILE: {
    exit: 1,
    sentence: 'An etcd-manager control file in the backup store is missing or damaged.',
    remedy: 'Run "e2d ctl configure-cluster" to write it again.',
  },
  E2D_CONTROL_MISMATCH: {
    exit: 1,
    sentence: 'The process at the control socket uses an incompatible protocol.',
    remedy: 'Use the same version of e2d as the running node.',
  },
  E2D_CONTROL_REFUSED: {
    exit: 1,
    sentence: 'The running e2d refused the request.',
    remedy: 'Fix the cause that the message names.',
  },
  E2D_CONTROL_SOCKET: {
    exit: 1,
    sentence: 'The control socket cannot be created.',
    remedy: say`Choose a ${option('state-dir')} with a shorter path that this user can write to.`,
  },
  E2D_CONTROL_TIMEOUT: {
    exit: 1,
    sentence: 'The running e2d did not respond in time.',
    remedy: 'Check its log and try again.',
  },
  E2D_CONTROL_UNTRUSTED: {
    exit: 1,
    sentence: 'The identity of the node could not be verified, so no request was sent.',
    remedy:
      'Check the owner of the state directory. For the admin API, check --ca-cert and the host ' +
      'in --endpoint.',
  },
} satisfies Readonly<Record<string, CodeMeaning>>;
