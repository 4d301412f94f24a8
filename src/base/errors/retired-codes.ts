import type { CodeMeaning } from './code-meaning.ts';

/**
 * Codes that a released version reported and this one does not. They still appear in old logs and
 * scripts, so `e2d explain` must know them, and they must never get another meaning.
 */
export const retiredCodes: Readonly<Record<string, CodeMeaning>> = {
  E2D_BOOTSTRAP_TIMEOUT: {
    exit: 1,
    sentence:
      'An older e2d exited because it formed or joined no cluster within --bootstrap-timeout. ' +
      'This version keeps waiting, and reports that it needs an operator.',
    remedy: 'Run "e2d status" to see which nodes are missing.',
  },
  E2D_PKI_REQUEST: {
    exit: 1,
    sentence:
      'An older e2d could not read or verify a certificate signing request. ' +
      'This version does not use such requests.',
    remedy: 'Issue the certificate with "e2d pki issue".',
  },
};
