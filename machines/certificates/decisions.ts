import type { Fault } from '../facts.ts';
import type { ContextOf, UpdateOf } from '../runtime/chart-context.ts';
import { defineContext } from '../runtime/chart-context.ts';
import type { EffectInput } from '../runtime/effect-input.ts';
import { because } from '../runtime/effect-input.ts';
import type { CertificateFacts, CertificateReading, RotationWork } from './facts.ts';

export const certificatesContext = defineContext({
  publishes: { certificates: { reading: null, fault: null, activity: 'idle' } },
  keeps: {},
  reads: ['restart'],
});

type CertificatesContext = ContextOf<typeof certificatesContext>;
type CertificatesUpdate = UpdateOf<typeof certificatesContext>;

/** A change of the authority goes first, unless it waits for others or could not be followed. */
export function renewalIsDue(context: CertificateFacts): boolean {
  const { reading } = context.certificates;
  return reading !== null && reading.due.length > 0 && !rotationHasWork(context);
}

/**
 * Work that failed lets a renewal that is due go before it: whatever is in its way may stay there
 * until the certificates have run out.
 */
export function rotationHasWork({ certificates: { reading, fault } }: CertificateFacts): boolean {
  if ((reading?.rotation?.work ?? null) === null) return false;
  return fault?.work !== 'rotation' || reading?.due.length === 0;
}

/**
 * Tells whether etcd trusts other authorities than its files name. False while either is unknown,
 * as for an etcd that was adopted (S1).
 */
export function etcdHasOutdatedCas({ certificates: { reading } }: CertificateFacts): boolean {
  if (reading === null || reading.inEtcd === null) return false;
  return reading.inEtcd !== reading.inFiles;
}

/** etcd reads its certificate files when it starts, so they must not change during a restart. */
export function restartIsUnderWay({ restart }: CertificatesContext): boolean {
  return restart.isUnderWay;
}

export function renewalRequest({
  certificates,
}: CertificatesContext): EffectInput<'renewCertificates'> {
  const roles = certificates.reading?.due ?? [];
  return {
    roles,
    ...because('S18', `two thirds of the life of ${roles.join(' and ')} are over`),
  };
}

export function rotationRequest({
  certificates,
}: CertificatesContext): EffectInput<'followRotation'> {
  const work = certificates.reading?.rotation?.work ?? 'trust-both';
  return {
    work,
    ...because(
      'S14',
      `the authority of the cluster is changed, and this node is to ${words[work]}`,
    ),
  };
}

const words: Readonly<Record<RotationWork, string>> = {
  'trust-both': 'trust the old one and the new one',
  'take-certificates': 'take its certificates of the new one',
  'drop-old': 'trust the old one no longer',
  'drop-new': 'go back to the old one',
};

/** Returns an update that changes only the given facts about certificates. */
function known(
  { certificates }: CertificatesContext,
  news: Partial<CertificateFacts['certificates']>,
): CertificatesUpdate {
  return { certificates: { ...certificates, ...news } };
}

export function recordCertificates(
  context: CertificatesContext,
  reading: CertificateReading,
): CertificatesUpdate {
  return known(context, { reading });
}

/** Marks this node's work on the rotation as done; the next reading says what remains. */
export function recordRotation(context: CertificatesContext): CertificatesUpdate {
  const { reading } = context.certificates;
  const rotation = reading?.rotation ? { work: null } : null;
  return known(context, { reading: reading && { ...reading, rotation }, fault: null });
}

export function recordRenewal(context: CertificatesContext): CertificatesUpdate {
  const { reading } = context.certificates;
  return known(context, { reading: reading && { ...reading, due: [] }, fault: null });
}

/** Forgets the authorities that an ended etcd trusted: they say nothing of the next one. */
export function forgetLoadedCas(context: CertificatesContext): CertificatesUpdate {
  const { reading } = context.certificates;
  return known(context, { reading: reading && { ...reading, inEtcd: null } });
}

export function setActivity(
  context: CertificatesContext,
  activity: CertificateFacts['certificates']['activity'],
): CertificatesUpdate {
  return known(context, { activity });
}

export function recordRenewalError(context: CertificatesContext, fault: Fault): CertificatesUpdate {
  return known(context, { fault });
}

export function recordRotationError(
  context: CertificatesContext,
  fault: Fault,
): CertificatesUpdate {
  return known(context, { fault: { ...fault, work: 'rotation' } });
}
