import { shellQuote } from '../../../machines/shell-quote.ts';
import { heldMembers } from './etcd-service.ts';
import { hasReached, type RestoreRecord, readRecord } from './record.ts';
import { memberOfPod, readStaticPods } from './static-pods.ts';

/** Describes each restore that keeps a unit or a static pod of this machine stopped. */
export async function unfinishedRestoreWarnings(): Promise<readonly string[]> {
  const pods = await Promise.all((await readStaticPods(null)).map(memberOfPod));
  const members = [...(await heldMembers()), ...pods].flatMap((one) => one ?? []);
  // Only root can read the record.
  const records = await Promise.all(members.map((one) => readRecord(one).catch(() => null)));
  const warnings = records.flatMap((record) =>
    record === null || hasReached(record, 'started')
      ? []
      : `The ${record.kind} of ${record.own.name} on this machine is not finished. ${waysOut(record)}`,
  );
  return [...new Set(warnings)];
}

/** S28: returns the commands that continue a restore or end it. `flags` select its member. */
export function waysOut(
  { kind, old, member, command }: RestoreRecord,
  flags: readonly string[] = ['--data-dir', shellQuote(member.dataDir)],
): string {
  const bare = ['e2d restore', ...flags, '--unmanaged'].join(' ');
  if (kind === 'call-off') {
    const restore = [command, ...flags].join(' ');
    return `To continue, run: ${bare} --call-off\nTo keep the restored data instead, run: ${restore}`;
  }
  const back = old?.clusterId ? `\nTo return to the old data, run: ${bare} --call-off` : '';
  return `To continue, run: ${bare}${back}`;
}
