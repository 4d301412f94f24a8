/** Describes the chart states that are steps of a restore. The other states are transient. */
export const steps: Readonly<Record<string, string>> = {
  'restoringFromSnapshot.equipping': 'Every node gets the other version of etcd.',
  'restoringFromSnapshot.securing': 'A snapshot of the cluster as it is now is taken.',
  'restoringFromSnapshot.choosing': 'What is restored is read, and checked.',
  'restoringFromSnapshot.fetchingAhead': 'What is restored is read, and checked.',
  'restoringFromSnapshot.staging': 'It is restored beside the present data.',
  'restoringFromSnapshot.withdrawing': 'It cannot be restored: the other nodes are told.',
  'restoringFromSnapshot.shuttingOut': 'The present etcd is stopped.',
  'restoringFromSnapshot.installing':
    'The present data is moved aside, and the restored data into its place.',
  'restoringFromSnapshot.faltering': 'It is looked at anew, and tried again.',
  'etcd.launching': 'etcd is started.',
  'etcd.up.healthy': 'etcd serves.',
};

/** Returns a description of each restore step among the entered states. */
export function stepsIn(entered: readonly string[]): readonly string[] {
  return entered.flatMap((state) => steps[state] ?? []);
}
