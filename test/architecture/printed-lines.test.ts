import { expect, test } from 'vitest';
import { docsShellBlocks } from '../support/printed-blocks.ts';
import { readProjectFile } from './project-files.ts';

const likeCopyTest = 'test/integration/cluster/restore/copy.test.ts does the same';
const likeRealServers =
  'test/integration/adapters/object-stores/real-servers.test.ts does the same';
const likeUndoTest = 'test/integration/cluster/restore/undo.test.ts does the same';
const byCopyTest = 'test/pods/chart-copy.test.ts runs it';
const byOutageTest = 'test/pods/chart-outages.test.ts runs it';

/** The last test in each *-page.test.ts of test/pods checks that it has run these blocks. */
const pagesRunInPods =
  /^docs\/(helm(\/security|\/turn-on-tls)?|backup\/kubeadm-and-k3s|runbooks\/etcd-lost-its-data)\.md: (?!k3s)/;

/** The code blocks that no test runs verbatim, and why. */
const exempt: Readonly<Record<string, string>> = {
  'CONTRIBUTING.md: Get started': 'installs packages and runs the tests',
  'README.md: Quick start': 'installs packages and runs the tests',
  'README.md: Quick start, 2': 'test/integration/packaging/npm-package.test.ts does the same',
  'docs/runbooks/etcd-lost-its-data.md: k3s and RKE2': 'needs k3s',
  'docs/backup/replica.md: Check the replica': likeCopyTest,
  'docs/backup/replica.md: Keep a second copy of the backups':
    'test/integration/cluster/restore/copy.test.ts runs it',
  'docs/backup/replica.md: Restore from the replica': likeCopyTest,
  'docs/backup/stolen-credentials.md: Recover': likeRealServers,
  'docs/backup/stolen-credentials.md: Recover deleted or overwritten backups': likeRealServers,
  'docs/debugging/README.md: The web page':
    'needs SSH; test/integration/tools/inspect-page tests the page',
  'docs/debugging/incident-bundle.md: Collect an incident bundle':
    'test/integration/lifecycle/secrets.test.ts does the same',
  'docs/debugging/playground.md: Network partitions': 'is interactive',
  'docs/debugging/playground.md: Practice failures in the playground': 'is interactive',
  'docs/debugging/playground.md: Scripted scenarios':
    'test/integration/tools/playground runs the scenarios',
  'docs/development/pod-tests.md: Pod tests': 'runs the tests',
  'docs/development/release.md: Build without the workflow':
    'npm run release:rehearse does the same on loopback',
  'docs/development/release.md: Publish a release': 'needs a repository on GitHub',
  'docs/development/release.md: Rehearse': 'needs kubelets, like the pod tests',
  'docs/development/simulation.md: Simulation': 'takes minutes; npm run test:long runs 450 seeds',
  'docs/development/site.md: Build the website': 'test/integration/docs/site.test.ts does the same',
  'docs/development/testing.md: CI': 'runs the tests',
  'docs/development/testing.md: Check a release candidate':
    'takes hours; test/unit/candidate runs it with cheap steps',
  'docs/development/testing.md: Kubernetes': 'runs the tests',
  'docs/development/testing.md: Testing': 'runs the tests',
  'docs/development/workflows.md: GitHub workflows': '.ci/run runs it',
  'docs/helm/recover.md: Run commands in a pod': 'test/pods/chart-disasters.test.ts does the same',
  'docs/helm/bitnami.md: Copy the data': byCopyTest,
  'docs/helm/bitnami.md: Install': byCopyTest,
  'docs/helm/dead-node.md: Drain a healthy node': byOutageTest,
  'docs/helm/dead-node.md: If the node returns': byOutageTest,
  'docs/helm/dead-node.md: If the volume can move': byOutageTest,
  'docs/helm/dead-node.md: If the volume is lost': byOutageTest,
  'docs/helm/full-volume.md: Enlarge the claims': byOutageTest,
  'docs/helm/full-volume.md: Update the release': byOutageTest,
  'docs/helm/recover.md: Use etcdctl': 'test/pods/chart-disasters.test.ts does the same',
  'docs/helm/upgrade.md: Resize and upgrade a Helm release': 'test/pods/helm-page.test.ts runs it',
  'docs/install.md: Debian and Ubuntu':
    'test/integration/packaging installs the package under its own systemd',
  'docs/install.md: Debian and Ubuntu, 2': 'test/integration/packaging starts the service',
  'docs/install.md: Docker': 'needs Docker and a network',
  'docs/development/building.md: Build the image': 'needs Docker and a network',
  'docs/install.md: Install e2d': 'installs packages; npm-package.test.ts builds from a git URL',
  'docs/install.md: Single binary': 'npm run release:rehearse does the same on loopback',
  'docs/install.md: Verify a download': 'needs a release on GitHub',
  'docs/kubernetes.md: Follow the runbooks in a pod': 'needs a container runtime',
  'docs/install.md: npm': 'test/integration/packaging/npm-package.test.ts does the same',
  'docs/kubernetes.md: Publish etcd as a Service': 'needs Kubernetes',
  'docs/kubernetes.md: Publish etcd as a Service, 2': 'needs Kubernetes',
  "docs/migration/kubeadm-static-pod.md: Replace kubeadm's etcd pod":
    'test/pods/static-pod.test.ts runs it',
  'docs/kubernetes.md: Run as a DaemonSet': 'test/pods/daemonset.test.ts runs it',
  'docs/migration/etcd-manager.md: Migrate from etcd-manager':
    'test/integration/cluster/adoption/kubernetes.test.ts does the same, except the backup flags',
  'docs/migration/etcd-manager.md: Reverse the migration': 'needs etcd-manager',
  'docs/operations/addresses.md: Listen on other addresses than you advertise':
    'needs NAT in front of the node',
  'docs/operations/aws.md: Run in an AWS Auto Scaling group': 'needs cloud machines',
  'docs/operations/etcd-flags.md: Check the configuration':
    'test/unit/cli/config/config-check.heavy.test.ts does the same',
  'docs/operations/discovery.md: Discover peers': 'needs cloud machines',
  'docs/operations/etcd-downloads.md: Install any etcd release':
    'downloads etcd; test/integration/lifecycle/unknown-release.test.ts does the same with a mirror',
  'docs/operations/containers.md: Find out why a pod is not ready':
    'test/pods/readiness.test.ts does the same',
  'docs/operations/reset.md: Reset a node':
    'test/integration/lifecycle/reset.test.ts does the same',
  'docs/operations/resize.md: Add nodes or change the cluster size':
    'test/integration/lifecycle/size.test.ts resizes a cluster',
  'docs/operations/resize.md: Remove a member':
    'needs a terminal for the confirmation; the lifecycle tests pass --yes',
  'docs/operations/resize.md: Replace a member':
    'needs a terminal for the confirmation; the lifecycle tests pass --yes',
  'docs/operations/etcd-flags.md: Change etcd settings':
    'needs a terminal for the confirmation; the lifecycle tests pass --yes',
  'docs/operations/upgrade-e2d.md: Upgrade e2d': 'test/integration/packaging upgrades the package',
  'docs/operations/upgrade-etcd.md: Upgrade or downgrade etcd':
    'downloads etcd; test/integration/lifecycle/version-walks.test.ts changes versions',
  'docs/operations/usage.md: See what fills etcd':
    'test/integration/cluster/usage and test/integration/tools/usage-page.test.ts do the same',
  'docs/operations/wal-disk.md: Put the WAL on its own disk':
    'needs a second disk; test/integration/lifecycle/late-disk.test.ts uses a bind mount',
  'docs/restore/README.md: Restore and point-in-time recovery':
    'test/integration/cluster/restore/moment.test.ts does the same',
  'docs/restore/copy.md: Make a copy of a cluster': likeCopyTest,
  'docs/restore/kubernetes-objects.md: Read Kubernetes objects from a backup':
    'test/unit/cli/snapshot/backup-history.heavy.test.ts does the same',
  'docs/restore/kubernetes-rollback.md: Roll back Kubernetes':
    'test/integration/cluster/restore/moment.test.ts does the same',
  'docs/restore/kubernetes-rollback.md: Roll back Kubernetes, 2': 'needs a kubelet',
  'docs/restore/kubernetes-rollback.md: Roll back Kubernetes, 3':
    'test/integration/cluster/restore/moment.test.ts does the same',
  'docs/restore/kubernetes-rollback.md: Roll back Kubernetes, 4': 'needs a kubelet',
  'docs/restore/undo.md: Undo a mistake': likeUndoTest,
  'docs/restore/undo.md: Find the action': likeUndoTest,
  "docs/restore/undo.md: If the backup's pod is unreachable":
    'test/pods/kubeadm/backup-page.test.ts runs it',
  'docs/restore/undo.md: Restore keys from a point in time':
    'test/integration/cluster/restore/restore-keys.test.ts does the same',
  'docs/restore/offline.md: Restore all nodes at once':
    'test/integration/cli/snapshot-restore.test.ts does the same with its own snapshot',
  'docs/restore/offline.md: Restore offline':
    'test/integration/cli/snapshot-restore.test.ts does the same',
  'docs/restore/without-e2d.md: Encrypted snapshot':
    'test/integration/cli/snapshot-stock-tools.test.ts runs it',
  'docs/runbooks/a-clock-is-wrong.md: A clock is wrong': 'sets the clock of the whole machine',
  'docs/runbooks/a-key-was-deleted.md: A key was deleted': likeUndoTest,
  'docs/runbooks/a-key-was-deleted.md: A key was deleted, 2':
    'test/integration/cluster/restore/restore-keys.test.ts does the same',
  'docs/runbooks/a-key-was-deleted.md: A key was deleted, 3':
    'test/integration/cluster/restore/moment.test.ts does the same',
  'docs/security/gossip.md: Encrypt gossip':
    'needs the e2d user, and only creates and copies a file',
};

test('the shell lines of every page are run by a test, or exempted for a reason', () => {
  const source = ['docs/printed-lines', 'cluster/adoption/as-printed']
    .map((name) => readProjectFile(`test/integration/${name}.test.ts`))
    .join('')
    // The formatter moves a long argument to its own line.
    .replaceAll(/printed\(\s+(.+),\s+\)/g, 'printed($1)');
  const locations = [...docsShellBlocks().keys()];
  const isRun = (location: string) =>
    pagesRunInPods.test(location) ||
    [`'${location}'`, `"${location}"`].some((quoted) => source.includes(`printed(${quoted})`));
  expect(locations.filter((location) => !isRun(location) && !(location in exempt))).toEqual([]);
  const isStaleExemption = (location: string) => !locations.includes(location) || isRun(location);
  expect(Object.keys(exempt).filter(isStaleExemption)).toEqual([]);
});
