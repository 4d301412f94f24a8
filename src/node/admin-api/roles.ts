import type { DetailedPeerCertificate, PeerCertificate } from 'node:tls';
import { type ErrorResponse, refusal } from './refusal.ts';

/** A viewer has read-only access. An operator may do everything. */
export type AccessRole = 'viewer' | 'operator';

/** The client that makes a request. */
export type Caller =
  /** Connected through the socket in the state dir, so e2d's own user or root. */
  { readonly kind: 'local' } | RemoteCaller;

export interface RemoteCaller {
  readonly kind: 'remote';
  /** The common name of the certificate. */
  readonly name: string;
  readonly role: AccessRole;
  /** The client's IP address. */
  readonly address: string;
  /** The certificate's serial number in hex. It distinguishes certificates with the same name. */
  readonly serialNumber: string;
}

/** The subject organization (O) that grants each role. */
export const organizations = { viewer: 'e2d:viewers', operator: 'e2d:operators' } as const;

/** The read-only methods. All others require the operator role. */
const readOnlyMethods: ReadonlySet<string> = new Set([
  'status',
  'inspect',
  'progress',
  'bundle',
  'standing',
  'authentication',
  'holdsKubernetes',
  'members',
  'obstacle',
  'restoreDisk',
  'runningOriginal',
  'receipt',
  'store',
  'readStore',
]);

export function needsOperator(method: string): boolean {
  return !readOnlyMethods.has(method);
}

/** Returns the role that a verified certificate grants, or null. */
export function roleOf({ subject }: Pick<PeerCertificate, 'subject'>): AccessRole | null {
  const subjectOrganizations = asList(subject?.O);
  if (subjectOrganizations.includes(organizations.operator)) return 'operator';
  return subjectOrganizations.includes(organizations.viewer) ? 'viewer' : null;
}

/** Returns the common name of a certificate for a log: one line of at most 100 characters. */
export function nameOf({ subject }: Pick<PeerCertificate, 'subject'>): string {
  const name = asList(subject?.CN).join(', ').replaceAll(/\p{C}/gu, '?').slice(0, 100);
  return name === '' ? 'an unnamed client' : name;
}

/** Returns null if the caller may call the method, or an error that names the required role. */
export function authorize(caller: Caller, method: string): ErrorResponse | null {
  if (caller.kind === 'local' || caller.role === 'operator' || !needsOperator(method)) return null;
  return refusal(`"${method}" requires the operator role, but ${caller.name} has the viewer role`, {
    remedy: `Use a client certificate whose organization (O) is ${organizations.operator}.`,
    code: 'E2D_CONTROL_DENIED',
  });
}

/** Returns the error for a certificate that the CA signed but that grants no role. */
export function noRoleError(certificate: Pick<DetailedPeerCertificate, 'subject'>): ErrorResponse {
  return refusal(`the certificate of ${nameOf(certificate)} grants no role`, {
    remedy:
      `Use a client certificate whose organization (O) is ${organizations.viewer} (read-only) ` +
      `or ${organizations.operator}. Create one with ` +
      '"e2d pki issue --profile client --name me --role viewer".',
    code: 'E2D_CONTROL_DENIED',
  });
}

/** Returns a subject field as a list. Node returns a list only for repeated fields. */
function asList(value: string | readonly string[] | undefined): readonly string[] {
  if (value === undefined) return [];
  return typeof value === 'string' ? [value] : value;
}
