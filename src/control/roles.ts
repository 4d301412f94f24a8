import type { DetailedPeerCertificate, PeerCertificate } from 'node:tls';
import { type ErrorAnswer, refusal } from './refusal.ts';

/** The role of a caller: a viewer may only look, an operator may do everything. */
export type AccessRole = 'viewer' | 'operator';

/** The client that makes a request. */
export type Caller =
  /** Through the socket in the state dir: e2d's own user, or root. */
  { readonly kind: 'local' } | RemoteCaller;

export interface RemoteCaller {
  readonly kind: 'remote';
  /** The common name of the certificate. */
  readonly name: string;
  readonly role: AccessRole;
  /** The IP address that it came from. */
  readonly address: string;
  /** The serial number of the certificate, in hex: tells apart certificates with the same name. */
  readonly serialNumber: string;
}

/** The organization (O) in the subject of a certificate that stands for a role. */
export const organizations = { viewer: 'e2d:viewers', operator: 'e2d:operators' } as const;

/** The methods that change nothing; every other method takes the role of an operator. */
const forViewers: ReadonlySet<string> = new Set([
  'status',
  'inspect',
  'bundle',
  'standing',
  'members',
  'obstacle',
  'restoreDisk',
  'receipt',
  'store',
]);

export function needsOperator(method: string): boolean {
  return !forViewers.has(method);
}

/** Returns the role that a verified certificate gives; null when it gives none. */
export function roleOf({ subject }: Pick<PeerCertificate, 'subject'>): AccessRole | null {
  const of = several(subject?.O);
  if (of.includes(organizations.operator)) return 'operator';
  return of.includes(organizations.viewer) ? 'viewer' : null;
}

/** Returns the common name of a certificate for a log: one line of at most 100 characters. */
export function nameOf({ subject }: Pick<PeerCertificate, 'subject'>): string {
  const name = several(subject?.CN).join(', ').replaceAll(/\p{C}/gu, '?').slice(0, 100);
  return name === '' ? 'a client without a name' : name;
}

/**
 * Returns null when the caller may call the method; else a refusal that names the role it takes.
 */
export function mayCall(caller: Caller, method: string): ErrorAnswer | null {
  if (caller.kind === 'local' || caller.role === 'operator' || !needsOperator(method)) return null;
  return refusal(`"${method}" takes the role of an operator, and ${caller.name} is a viewer`, {
    remedy: `Ask with a client certificate whose organization (O) is ${organizations.operator}.`,
    code: 'E2D_CONTROL_DENIED',
  });
}

/** Returns the refusal for a certificate that the authority signed, but that gives no role. */
export function noRole(certificate: Pick<DetailedPeerCertificate, 'subject'>): ErrorAnswer {
  return refusal(`the certificate of ${nameOf(certificate)} gives no role`, {
    remedy:
      `Ask with a client certificate whose organization (O) is ${organizations.viewer} ` +
      `(to look) or ${organizations.operator} (to do everything).`,
    code: 'E2D_CONTROL_DENIED',
  });
}

/**
 * Returns a field of a subject as a list: Node gives one only for a field that occurs repeatedly.
 */
function several(value: string | readonly string[] | undefined): readonly string[] {
  if (value === undefined) return [];
  return typeof value === 'string' ? [value] : value;
}
