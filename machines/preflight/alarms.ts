import { blocker, type Finding } from './finding.ts';

const remedies: Readonly<Record<string, string>> = {
  nospace: 'Free space in the database first. "e2d status" shows how.',
  corrupt: 'Run "e2d etcd check", and replace the member that it names.',
};

/** Blocks a request that must be written to etcd while an alarm makes etcd reject writes. */
export function checkAlarms(alarms: readonly { readonly kind: string }[]): readonly Finding[] {
  return Object.entries(remedies)
    .filter(([kind]) => alarms.some((alarm) => alarm.kind === kind))
    .map(([kind, remedy]) =>
      blocker(
        `etcd rejects all writes because its ${kind.toUpperCase()} alarm is raised.`,
        remedy,
        'E2D_ETCD_FAILED',
      ),
    );
}
