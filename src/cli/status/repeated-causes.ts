import type { StatusReport } from '../../../machines/status-report.ts';
import { isUnknown } from '../../../machines/verdict.ts';

export const adviceLabel = '  What to do: ';

/**
 * One failure can cause several verdicts and warnings. Each line names the part that failed,
 * but only one has the details: the advice if it quotes them, or else a warning that says nothing
 * more, or else the first.
 */
export function withEachCauseOnce(
  lines: readonly string[],
  { verdicts, snapshots }: Pick<StatusReport, 'verdicts' | 'snapshots'>,
): readonly string[] {
  const { quorum, backup, certificates, etcd } = verdicts ?? {};
  const errors = [quorum, backup, certificates, etcd].filter(isUnknown).map(({ error }) => error);
  const faults = [snapshots?.fault, snapshots?.changes?.fault, snapshots?.proofFault];
  return [...faults.flatMap((fault) => (fault ? `: ${fault.replace(/\.$/, '')}` : [])), ...errors]
    .flatMap((error) => /[:.] .{30,}/s.exec(error)?.[0] ?? [])
    .reduce(withDetailsOnce, lines);
}

function withDetailsOnce(lines: readonly string[], details: string): readonly string[] {
  const quoting = lines.filter((line) => line.includes(details));
  const [full = ''] = [
    ...quoting.filter((line) => line.startsWith(adviceLabel)),
    ...quoting.filter((line) => line.startsWith(`Warning${details}`)),
    ...quoting,
  ];
  const kept = lines.indexOf(full);
  return lines.map((line, index) =>
    index === kept ? line : line.replace(details, `: see ${index < kept ? 'below' : 'above'}`),
  );
}
