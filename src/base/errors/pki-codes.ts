import type { CodeMeaning } from './code-meaning.ts';

/** The error codes about certificates and keys that e2d generates. */
export const pkiCodes = {
  E2D_PKI_AUTHORITY: {
    exit: 1,
    sentence: 'The CA cannot sign certificates, or did not issue the certificate to renew.',
    remedy: 'Set --ca-cert and --ca-key to the files that "e2d pki init" created.',
  },
  E2D_PKI_EXISTS: {
    exit: 1,
    sentence: 'A certificate or key already exists at the output path.',
    remedy: 'Choose another path, or pass --force to overwrite.',
  },
  E2D_PKI_FILE: {
    exit: 1,
    sentence: 'A certificate or key file cannot be read or written.',
    remedy: 'Use PEM files in directories that this user can read and write.',
  },
  E2D_PKI_NAME: {
    exit: 2,
    sentence: 'A name for the certificate is invalid or missing.',
    remedy: 'Use IP addresses and DNS names without a scheme or port, such as 10.0.0.5.',
  },
} as const satisfies Readonly<Record<string, CodeMeaning>>;
