import { isUnderWay, type RotationPhase } from '../../../machines/certificates/progress.ts';
import { readCertificates } from '../../adapters/x509/read-certificates.ts';
import { sanitize } from '../../base/errors/sanitize.ts';
import {
  type MemberProgress,
  progressOf,
} from '../../cluster/certificates/rotation/member-reports.ts';
import type { Rotation } from '../../cluster/certificates/rotation/rotation.ts';
import type { RotationState } from '../../cluster/certificates/rotation/rotation-operations.ts';
import { table } from '../output/table.ts';

const phases: Readonly<Record<RotationPhase, string>> = {
  'trust-both': 'phase 1 of 3 (trust-both), making every node trust both CAs',
  reissue: 'phase 2 of 3 (reissue), giving every node certificates from the new CA',
  'drop-old': 'phase 3 of 3 (drop-old), removing the old CA from every node',
  done: 'done, only the new CA is trusted',
  abort: 'aborting, making every node trust only the old CA again',
  aborted: 'aborted, only the old CA is trusted',
};

const steps: Readonly<Record<MemberProgress['step'], string>> = {
  unheard: 'no report in this phase yet',
  files: 'waiting for updated CA files',
  etcd: 'waiting for an etcd restart',
  certificates: 'waiting for new certificates',
  done: 'done',
};

export function phaseLine({ phase }: Pick<Rotation, 'phase'>): string {
  return `CA rotation: ${phases[phase]}.`;
}

/** Renders a CA rotation, for `--status` and for live progress on a terminal. */
export function rotationLines(state: RotationState, now: Date): readonly string[] {
  const { rotation } = state;
  if (rotation === null) {
    return ['The CA of this cluster has never been rotated.', ...unreportedLines(state)];
  }
  const progress = progressOf({ ...state, rotation }, now);
  const rows = progress.map(({ name, standing, step }) => [
    name,
    standing === null ? '-' : summarizeCas(standing.files),
    standing?.etcd == null ? '-' : summarizeCas(standing.etcd),
    standing === null ? '-' : summarizeCas(standing.certificates),
    // After the rotation, a member that never reported the last phase no longer blocks it.
    step === 'unheard' && !isUnderWay(rotation.phase) ? steps.done : steps[step],
  ]);
  const header = ['MEMBER', 'FILES TRUST', 'ETCD TRUSTS', 'CERT ISSUER', 'STATUS'];
  return [
    phaseLine(rotation),
    ...(['old', 'new'] as const).map((which) => `  ${which}  ${caLine(rotation[which])}`),
    ...table(header, rows, ['FILES TRUST', 'ETCD TRUSTS', 'CERT ISSUER']),
    ...progress.flatMap(problemLines),
  ];
}

export function problemLines({ name, problems }: Pick<MemberProgress, 'name' | 'problems'>) {
  return problems.map((problem) => sanitize(`${name}: ${problem}`));
}

/** Returns the state of a CA rotation for `--json`. */
export function rotationJson(state: RotationState, now: Date) {
  const { rotation, members, reports, reissued } = state;
  const membersWithoutRotation = members.map(({ id, name }) => ({
    memberId: id,
    name,
    step: reports.has(id) ? null : 'unheard',
    standing: null,
    problems: reports.get(id)?.problems ?? [],
  }));
  return {
    rotation,
    members: rotation === null ? membersWithoutRotation : progressOf({ ...state, rotation }, now),
    reissued: Object.fromEntries(reissued),
  };
}

/** Returns a line for each new step and each new problem of a member. */
export function progressChanges(
  before: readonly MemberProgress[],
  after: readonly MemberProgress[],
): readonly string[] {
  const known = new Map(before.map((one) => [one.memberId, one]));
  return after.flatMap((one) => {
    const last = known.get(one.memberId);
    const isNew = (problem: string) => last?.problems.includes(problem) !== true;
    const problems = problemLines({ ...one, problems: one.problems.filter(isNew) });
    return last?.step === one.step
      ? problems
      : [sanitize(`${one.name}: ${steps[one.step]}.`), ...problems];
  });
}

function unreportedLines({ members, reports }: RotationState): readonly string[] {
  return members
    .filter(({ id }) => !reports.has(id))
    .map(({ id, name }) => sanitize(`Member ${name || id} has not reported which CAs it trusts.`));
}

function caLine({ certificate, fingerprint }: Rotation['old']): string {
  const [parsed] = readCertificates(certificate);
  const until = parsed?.notAfter.toISOString() ?? 'unknown';
  return sanitize(`"${parsed?.subject ?? ''}", expires ${until}, SHA-256 ${fingerprint}`);
}

/** Returns one value such as `both`, or `new/old` if the values differ. */
function summarizeCas(cas: readonly string[]): string {
  const changed = cas.filter((ca) => ca !== 'neither' && ca !== 'other');
  return [...new Set(changed)].sort().join('/') || 'other';
}
