import type { ErrorInfo } from '../facts.ts';
import { type ContextOf, defineContext, type UpdateOf } from '../runtime/chart-context.ts';
import { because, type EffectInput } from '../runtime/effect-input.ts';
import type { CertificateFacts, CertificateReading, RotationWork } from './facts.ts';

export const certificatesContext = defineContext({
  publishes: { certificates: { reading: null, fault: null, activity: 'idle' } },
  privateFields: {},
  reads: ['restart'],
});

type CertificatesContext = ContextOf<typeof certificatesContext>;
type CertificatesUpdate = UpdateOf<typeof certificatesContext>;

/** A CA rotation goes first, unless it is waiting for other nodes or has failed. */
export function renewalIsDue(context: CertificateFacts): boolean {
  const { reading } = context.certificates;
  return reading !== null && reading.due.length > 0 && !rotationHasWork(context);
}

/**
 * After a failed rotation step, a due renewal goes first. The blocker may otherwise last until the
 * certificates expire.
 */
export function rotationHasWork({ certificates: { reading, fault } }: CertificateFacts): boolean {
  if ((reading?.rotation?.work ?? null) === null) return false;
  return fault?.work !== 'rotation' || reading?.due.length === 0;
}

/**
 * The CAs that etcd trusts differ from those in its files. False while either set is unknown, as it
 * is for an adopted etcd (S1).
 */
export function etcdHasOutdatedCas({ certificates: { reading } }: CertificateFacts): boolean {
  if (reading === null || reading.inEtcd === null) return false;
  return reading.inEtcd !== reading.inFiles;
}

/** Returns the CAs that the running etcd has loaded, as a hash that is short enough for gossip. */
export function caMarkOf({ certificates: { reading } }: CertificateFacts): string | undefined {
  return reading?.inEtcd?.slice(0, 8);
}

/**
 * A rotation step changes several files that must match, so it waits for a restart. A renewal does
 * not wait: it keeps the key and the CA, and etcd cannot serve again with an expired certificate.
 */
export function restartIsUnderWay({ restart }: CertificatesContext): boolean {
  return restart.isUnderWay;
}

export function renewalRequest({
  certificates,
}: CertificatesContext): EffectInput<'renewCertificates'> {
  const roles = certificates.reading?.due ?? [];
  return {
    roles,
    ...because(
      'S18',
      `two thirds of the certificate lifetime have passed for ${roles.join(' and ')}`,
    ),
  };
}

export function rotationRequest({
  certificates,
}: CertificatesContext): EffectInput<'followRotation'> {
  const work = certificates.reading?.rotation?.work ?? 'trust-both';
  return {
    work,
    ...because('S14', `a CA rotation is in progress, and this node must ${stepDescriptions[work]}`),
  };
}

const stepDescriptions: Readonly<Record<RotationWork, string>> = {
  'trust-both': 'trust both the old and the new CA',
  'take-certificates': 'switch to certificates from the new CA',
  'drop-old': 'stop trusting the old CA',
  'drop-new': 'return to the old CA',
};

/** Returns an update that changes only the given facts about certificates. */
function withCertificateFacts(
  { certificates }: CertificatesContext,
  update: Partial<CertificateFacts['certificates']>,
): CertificatesUpdate {
  return { certificates: { ...certificates, ...update } };
}

export function recordCertificates(
  context: CertificatesContext,
  { reading, atMs }: { readonly reading: CertificateReading; readonly atMs: number },
): CertificatesUpdate {
  const hasNewCas = reading.inFiles !== context.certificates.reading?.inFiles;
  return withCertificateFacts(context, { reading, ...(hasNewCas && { casReadAtMs: atMs }) });
}

/** Marks this node's rotation step as done. The next reading shows what remains. */
export function recordRotation(context: CertificatesContext): CertificatesUpdate {
  const { reading } = context.certificates;
  const rotation = reading?.rotation ? { work: null } : null;
  return withCertificateFacts(context, {
    reading: reading && { ...reading, rotation },
    fault: null,
  });
}

export function recordRenewal(context: CertificatesContext): CertificatesUpdate {
  const { reading } = context.certificates;
  return withCertificateFacts(context, {
    reading: reading && { ...reading, due: [] },
    fault: null,
  });
}

/** Forgets the CAs that a stopped etcd trusted, because the next process loads its own. */
export function forgetLoadedCas(context: CertificatesContext): CertificatesUpdate {
  const { reading } = context.certificates;
  return withCertificateFacts(context, { reading: reading && { ...reading, inEtcd: null } });
}

export function setActivity(
  context: CertificatesContext,
  activity: CertificateFacts['certificates']['activity'],
): CertificatesUpdate {
  return withCertificateFacts(context, { activity });
}

export function recordRenewalError(
  context: CertificatesContext,
  fault: ErrorInfo,
): CertificatesUpdate {
  return withCertificateFacts(context, { fault });
}

export function recordRotationError(
  context: CertificatesContext,
  error: ErrorInfo,
): CertificatesUpdate {
  return withCertificateFacts(context, { fault: { ...error, work: 'rotation' } });
}
