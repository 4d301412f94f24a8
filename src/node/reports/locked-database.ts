import { takeAction } from '../../../machines/remedy.ts';
import type { NodeSnapshot } from '../../../machines/runtime/snapshot.ts';
import type { WaitReport } from '../../../machines/status-report.ts';

/** etcd waits for this lock forever, and looks as if it were waiting for quorum. */
export function lockedDatabaseWait(snapshot: NodeSnapshot): WaitReport | null {
  const { probe, hasServed } = snapshot.context;
  const path = probe?.lockedDatabase;
  if (path === undefined || hasServed || !snapshot.matches({ active: 'running' })) return null;
  const release = takeAction(
    'fix-cause',
    'Find that process with "lslocks --notruncate" as root on the host. Let it finish, or stop ' +
      'it. etcd then continues automatically.',
  );
  const sentence = `etcd cannot start, because another process has locked its database ${path}`;
  return { rule: null, sentence, command: null, remedies: [release] };
}
