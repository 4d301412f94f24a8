import {
  type MemberRotationReport,
  reportedStep,
  type ToReissue,
} from '../../../../machines/certificates/next-rotation-action.ts';
import type { RotationProgress, RotationStep } from '../../../../machines/certificates/progress.ts';
import type { Member, MemberId } from '../../../../machines/facts.ts';
import { checkCertificate, type Purpose } from '../../../adapters/x509/examine.ts';
import { readCertificates } from '../../../adapters/x509/read-certificates.ts';
import { hostOf } from '../../../base/config/host-of.ts';
import { readProgress } from './read-progress.ts';
import type { Rotation, RotationReport } from './rotation.ts';
import type { RotationRegister } from './rotation-register.ts';

export type RotationView = Pick<RotationRegister, 'reissued' | 'reports'> & {
  readonly rotation: Rotation;
  readonly members: readonly Member[];
};

/** Reads each member's reported progress in the rotation. */
export function readMemberReports(view: RotationView, now: Date): readonly MemberRotationReport[] {
  return view.members.map((member) => readMemberReport(member, view, now));
}

/** One member's progress and problems in the current phase. */
export interface MemberProgress {
  readonly memberId: MemberId;
  /** The member's name, or its ID if it has no name yet. */
  readonly name: string;
  /** The member's next step. It is `unheard` until the member has reported in the current phase. */
  readonly step: RotationStep | 'unheard';
  /** The progress that the member has reported. */
  readonly standing: RotationProgress | null;
  readonly problems: readonly string[];
}

export function progressOf(view: RotationView, now: Date): readonly MemberProgress[] {
  return view.members.map((member) => {
    const memberReport = readMemberReport(member, view, now);
    const { standing, problems } = memberReport;
    const name = nameOf(member);
    const step = reportedStep(view.rotation, memberReport);
    return { memberId: member.id, name, step, standing, problems };
  });
}

function nameOf({ name, id }: Member): string {
  return name === '' ? id : name;
}

function readMemberReport(
  member: Member,
  view: RotationView,
  now: Date,
): MemberRotationReport & Pick<MemberProgress, 'problems'> {
  const report = view.reports.get(member.id);
  const noReport = { reportedIn: null, standing: null, reissuable: [] } as const;
  if (report === undefined) return { ...noReport, problems: [] };
  let standing: RotationProgress;
  try {
    standing = readProgress(report, view.rotation);
  } catch {
    return { ...noReport, problems: [`Cannot parse the report from e2d on ${nameOf(member)}.`] };
  }
  const { reissuable, refused } = reissuableCertificates(member, report, {
    ...view,
    standing,
    now,
  });
  const problems = [...report.problems, ...refused];
  return { reportedIn: report.rotation, standing, reissuable, problems };
}

/**
 * Returns the member's certificates from the old CA that can be reissued, and a message for each
 * problem with those that cannot.
 */
function reissuableCertificates(
  member: Member,
  report: RotationReport,
  { rotation, reissued, standing, now }: RotationView & { standing: RotationProgress; now: Date },
): { readonly reissuable: readonly ToReissue[]; readonly refused: readonly string[] } {
  const isReissuePhase = rotation.phase === 'reissue' || rotation.phase === 'drop-old';
  const isStarted = member.clientUrls.length > 0;
  const reissuable: ToReissue[] = [];
  const refused: string[] = [];
  for (const [index, { role, path, certificate }] of report.certificates.entries()) {
    if (!isReissuePhase || !isStarted || standing.certificates[index] !== 'old') continue;
    const [leaf] = readCertificates(certificate);
    if (leaf === undefined || leaf.usages.ca || reissued.has(leaf.fingerprint)) continue;
    const certificateProblems = checkCertificate({
      certificate: { path, pem: certificate },
      authorities: { path: 'the old CA', pem: rotation.old.certificate },
      ...requiredUsageOf(role, member),
      now,
    });
    const { subject, fingerprint } = leaf;
    if (certificateProblems.length === 0) {
      reissuable.push({ member: member.name, role, subject, fingerprint, certificate });
    }
    refused.push(...certificateProblems.map(({ sentence, remedy }) => `${sentence} ${remedy}`));
  }
  return { reissuable, refused };
}

/**
 * Returns the purposes and hosts that a member's certificate must have, so that a member cannot get
 * another party's certificate reissued.
 */
function requiredUsageOf(
  role: RotationReport['certificates'][number]['role'],
  { clientUrls, peerUrls }: Member,
): { readonly purposes: readonly Purpose[]; readonly hosts: readonly string[] } {
  switch (role) {
    case 'server':
      return { purposes: ['server'], hosts: clientUrls.map(hostOf) };
    case 'peer':
      return { purposes: ['server', 'client'], hosts: peerUrls.map(hostOf) };
    case 'client':
      return { purposes: ['client'], hosts: [] };
  }
}
