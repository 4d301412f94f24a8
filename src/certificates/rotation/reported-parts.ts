import {
  type ReportedPart,
  reportedStep,
  type ToReissue,
} from '../../../machines/certificates/next-move.ts';
import type { RotationProgress, RotationStep } from '../../../machines/certificates/progress.ts';
import type { Member, MemberId } from '../../../machines/facts.ts';
import type { Rotation, RotationReport } from '../../etcd/pki/rotation.ts';
import type { RotationRegister } from '../../etcd/pki/rotation-register.ts';
import { examine, type Purpose } from '../../pki/examine.ts';
import { readCertificates } from '../../pki/read-certificates.ts';
import { hostOf } from '../../runtime/host-of.ts';
import { readProgress } from './read-progress.ts';

export type RotationView = Pick<RotationRegister, 'reissued' | 'reports'> & {
  readonly rotation: Rotation;
  readonly members: readonly Member[];
};

/** Reads each member's reported progress in the rotation. */
export function reportedParts(view: RotationView, now: Date): readonly ReportedPart[] {
  return view.members.map((member) => readPart(member, view, now));
}

/** One member's progress and problems in the current phase. */
export interface MemberProgress {
  readonly memberId: MemberId;
  /** The member's name, or its ID if it has no name yet. */
  readonly name: string;
  readonly step: RotationStep | 'unheard';
  readonly standing: RotationProgress | null;
  readonly problems: readonly string[];
}

export function progressOf(view: RotationView, now: Date): readonly MemberProgress[] {
  return view.members.map((member) => {
    const part = readPart(member, view, now);
    const { standing, problems } = part;
    const name = nameOf(member);
    const step = reportedStep(view.rotation, part);
    return { memberId: member.id, name, step, standing, problems };
  });
}

function nameOf({ name, id }: Member): string {
  return name === '' ? id : name;
}

function readPart(
  member: Member,
  view: RotationView,
  now: Date,
): ReportedPart & Pick<MemberProgress, 'problems'> {
  const report = view.reports.get(member.id);
  const unread = { reportedIn: null, standing: null, reissuable: [] } as const;
  if (report === undefined) return { ...unread, problems: [] };
  let standing: RotationProgress;
  try {
    standing = readProgress(report, view.rotation);
  } catch {
    return { ...unread, problems: [`Cannot parse the report from e2d on ${nameOf(member)}.`] };
  }
  const { reissuable, refused } = wantedBy(member, report, { ...view, standing, now });
  const problems = [...report.problems, ...refused];
  return { reportedIn: report.rotation, standing, reissuable, problems };
}

/**
 * Returns the member's certificates from the old CA that can be reissued, and a message for each
 * problem with those that cannot.
 */
function wantedBy(
  member: Member,
  report: RotationReport,
  { rotation, reissued, standing, now }: RotationView & { standing: RotationProgress; now: Date },
): { readonly reissuable: readonly ToReissue[]; readonly refused: readonly string[] } {
  const isTime = rotation.phase === 'reissue' || rotation.phase === 'drop-old';
  const isStarted = member.clientUrls.length > 0;
  const reissuable: ToReissue[] = [];
  const refused: string[] = [];
  for (const [index, { role, path, certificate }] of report.certificates.entries()) {
    if (!isTime || !isStarted || standing.certificates[index] !== 'old') continue;
    const [leaf] = readCertificates(certificate);
    if (leaf === undefined || leaf.usages.ca || reissued.has(leaf.fingerprint)) continue;
    const flaws = examine({
      certificate: { path, pem: certificate },
      authorities: { path: 'the old CA', pem: rotation.old.certificate },
      ...useOf(role, member),
      now,
    });
    const { subject, fingerprint } = leaf;
    if (flaws.length === 0) {
      reissuable.push({ member: member.name, role, subject, fingerprint, certificate });
    }
    refused.push(...flaws.map(({ sentence, remedy }) => `${sentence} ${remedy}`));
  }
  return { reissuable, refused };
}

/**
 * Returns the purposes and hosts that a member's certificate must have, so that a member cannot get
 * another party's certificate reissued.
 */
function useOf(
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
