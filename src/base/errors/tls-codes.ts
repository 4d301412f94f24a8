import { outsideHelm } from '../../../machines/advice/wording.ts';
import type { CodeMeaning } from './code-meaning.ts';
import { say } from './say.ts';

/** The error codes about TLS between the parts of a cluster. */
export const tlsCodes = {
  E2D_TLS_FILE: {
    exit: 1,
    sentence: 'A TLS file cannot be used.',
    remedy: 'Use a PEM file that the user that runs e2d can read.',
  },
  E2D_TLS_MIGRATION: {
    exit: 1,
    sentence: 'This step of the TLS migration would disconnect a member from its peers.',
    remedy: 'Follow the steps in order, and finish each on every node before the next.',
  },
  E2D_TLS_OUT_OF_DATE: {
    exit: 1,
    sentence: 'One or more certificates have expired or are not valid yet.',
    remedy: say`${{ action: 'renew-certificate' }} or correct the clock${outsideHelm(', then start e2d again')}.`,
  },
  E2D_TLS_REFUSED: {
    exit: 1,
    sentence: 'The certificates, keys and CAs do not match.',
    remedy: 'Fix the listed problems. See docs/security/tls.md for the requirements.',
  },
} satisfies Readonly<Record<string, CodeMeaning>>;
