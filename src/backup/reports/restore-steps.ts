/** What is done in each state of the chart that is a step of a restore. The others pass at once. */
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

/** Returns what is done in the states that were entered, a sentence for each step of a restore. */
export function stepsIn(entered: readonly string[]): readonly string[] {
  return entered.flatMap((state) => steps[state] ?? []);
}
