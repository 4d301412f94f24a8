import { expect, test } from 'vitest';
import { printedBlocks } from '../support/printed-blocks.ts';
import { readProjectFile } from './project-files.ts';

/** The code blocks that no test runs verbatim, and why. */
const exempt: Readonly<Record<string, string>> = {
  'CONTRIBUTING.md: The five-minute tour': 'it installs packages, and runs the tests',
  'README.md: Two commands': 'it installs packages, and runs the tests',
  'docs/deploy/README.md: AWS': 'it takes machines in a cloud',
  'docs/deploy/README.md: Debian and Ubuntu':
    'test/integration/packaging installs the package below a systemd of its own',
  'docs/deploy/README.md: Debian and Ubuntu, 2': 'the same',
  'docs/deploy/README.md: Kubernetes': 'it takes Kubernetes',
  'docs/deploy/README.md: One file': 'test/integration/packaging/binary.test.ts runs that file',
  'docs/deploy/README.md: One file, 2': 'it takes the programs of another kind of machine',
  'docs/deploy/README.md: The etcd of Kubernetes itself': 'it takes Kubernetes',
  'docs/deploy/README.md: Docker': 'it takes Docker, and a network to build from',
  'docs/discovery.md: Finding the other nodes': 'it takes machines in a cloud',
  'docs/discovery.md: Machines that are gone for good': 'it takes machines in a cloud',
  'docs/discovery.md: Being found in Kubernetes': 'it takes Kubernetes',
  'docs/discovery.md: Being found in Kubernetes, 2': 'it takes Kubernetes',
  'docs/e2d-upgrades.md: Another version of e2d':
    'test/integration/packaging installs the next package below a systemd of its own',
  'docs/guards.md: Guards': 'it runs all tests once for each guard',
  'docs/incident-bundle.md: Incident bundles':
    'it needs three nodes with TLS; test/integration/lifecycle/secrets.test.ts does the same',
  'docs/inspect-page.md: Changing the page': 'npm test runs both scripts',
  'docs/inspect-page.md: The page of a node': 'it takes SSH; test/integration/inspect-page has it',
  'docs/moving/etcd-manager.md: etcd-manager':
    'test/integration/adoption/kubernetes.test.ts does the same with three members',
  'docs/moving/etcd-manager.md: The way back': 'it takes etcd-manager',
  'docs/playground.md: Playground': 'it takes a terminal, and a person',
  'docs/playground.md: Stories': 'test/integration/playground tells the stories',
  'docs/playground.md: Cutting cables': 'it takes a terminal, and a person',
  'docs/point-in-time-restore.md: Point-in-time restore':
    'test/integration/restore/moment.test.ts does the same',
  'docs/reset.md: Reset a node': 'test/integration/lifecycle/reset.test.ts runs these commands',
  'docs/runbooks.md: A clock is off': 'it takes systemd, and sets the clock of the whole machine',
  'docs/runbooks.md: Somebody deleted the wrong thing ten minutes ago':
    'test/integration/restore/moment.test.ts does the same',
  'docs/runbooks.md: Somebody deleted the wrong thing ten minutes ago, 2': 'the same',
  'docs/runbooks.md: Somebody deleted the wrong thing ten minutes ago, 3': 'the same',
  'docs/simulation.md: Simulation': 'it takes minutes; npm run test:long simulates as many',
  'docs/snapshots.md: Without e2d, 2': 'test/integration/cli/snapshot-stock-tools.test.ts runs it',
  'docs/snapshots.md: Restoring by hand':
    'it names a snapshot; test/integration/cli/snapshot-restore.test.ts restores others so',
  'docs/testing.md: Testing': 'it runs the tests',
  'docs/users.md: The JSON gateway': 'it leaves out the options of the node',
};

test('the shell lines of every page are run by a test, or exempted for a reason', () => {
  const source = ['docs/printed-lines', 'adoption/as-printed']
    .map((name) => readProjectFile(`test/integration/${name}.test.ts`))
    .join('');
  const places = [...printedBlocks().keys()];
  const isRun = (place: string) =>
    [`'${place}'`, `"${place}"`].some((quoted) => source.includes(`printed(${quoted})`));
  expect(places.filter((place) => !isRun(place) && !(place in exempt))).toEqual([]);
  const isNeedless = (place: string) => !places.includes(place) || isRun(place);
  expect(Object.keys(exempt).filter(isNeedless)).toEqual([]);
});
