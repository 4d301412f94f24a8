/** Describes the chart states that are steps of a restore. The other states are transient. */
export const restoreStepDescriptions: Readonly<Record<string, string>> = {
  'restoringFromSnapshot.equipping': 'Installing the new etcd version on every node.',
  'restoringFromSnapshot.securing': 'Taking a snapshot of the current data.',
  'restoringFromSnapshot.choosing': 'Downloading and verifying the backup.',
  'restoringFromSnapshot.fetchingAhead': 'Downloading and verifying the backup.',
  'restoringFromSnapshot.staging': 'Restoring into a staging directory.',
  'restoringFromSnapshot.withdrawing': 'The restore is not possible. Notifying the other nodes.',
  'restoringFromSnapshot.shuttingOut': 'Stopping etcd.',
  'restoringFromSnapshot.installing':
    'Moving the current data aside and installing the restored data.',
  'restoringFromSnapshot.faltering': 'A step failed. Checking again before a retry.',
  'etcd.launching': 'Starting etcd.',
  'etcd.up.healthy': 'etcd is serving.',
};

/** Returns a description of each restore step among the entered states. */
export function describeRestoreSteps(entered: readonly string[]): readonly string[] {
  return entered.flatMap((state) => restoreStepDescriptions[state] ?? []);
}
