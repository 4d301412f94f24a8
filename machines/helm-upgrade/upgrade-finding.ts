import { type Finding, type WarningFinding, warning } from '../preflight/finding.ts';

/** What an override lifts. It leaves out details that vary between attempts, such as pod names. */
type RefusalKind =
  | 'unfit-for-shrink'
  | 'quorum-unknown'
  | 'growth-without-quorum'
  | 'voters-unknown'
  | 'unsafe-restart'
  | 'resize-denied'
  | 'resize-with-other-change'
  | 'rollback-of-volumes'
  | 'etcd-version'
  | `value:${string}`
  | `credentials:${string}`
  | `tls-step-skipped:${string}`
  | `tls-step-unfinished:${string}`;

export type UpgradeFinding =
  | (Finding & { readonly severity: 'blocker'; readonly kind: RefusalKind })
  | (WarningFinding & { readonly kind?: 'continues' });

export function refusal(kind: RefusalKind, cause: string, remedy: string): UpgradeFinding {
  return { severity: 'blocker', kind, cause, remedy };
}

/** A warning that explains why the upgrade continues. That is untrue if another check refuses. */
export function continuesDespite(cause: string, explanation: string): UpgradeFinding {
  return { ...warning(cause, explanation), kind: 'continues' };
}
