import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { partitionBlocker } from '../../../src/tools/playground/network.ts';
import { expectAlerts } from '../../support/alerts.ts';
import { buildFor } from '../../support/built-program.ts';
import { printed } from '../../support/printed-blocks.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { childEnvironment, testedRuntime } from '../../support/test-node.ts';

const projectDir = resolve(import.meta.dirname, '../../..');
const main = join(buildFor(testedRuntime), 'main.js');
const machine = join(projectDir, 'test/support/printed-machine.sh');
const awaitStatus = join(projectDir, 'test/support/await-status.mjs');

/** Runs shell lines on an isolated machine, expects each to succeed, and returns their output. */
async function run(lines: readonly string[], cwd = projectDir): Promise<string> {
  const directory = temporaryDirectory('printed');
  // The data of whole clusters is too large to keep until the file ends.
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, 'lines'), lines.join('\n'));
  const isolated = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const shell = spawn('unshare', [...isolated, 'bash', machine, directory, main], {
    cwd,
    env: { ...childEnvironment(), PATH: `${dirname(testedRuntime)}:${process.env['PATH']}` },
    stdio: ['ignore', 'pipe', 'pipe'],
    // This is shorter than the test's limit, so that a hang is reported with the logs.
    timeout: 420_000,
    killSignal: 'SIGKILL',
  });
  onTestFinished(() => void shell.kill('SIGKILL'));
  const [out, err, code] = await Promise.all([
    text(shell.stdout),
    text(shell.stderr),
    new Promise((done) => shell.once('exit', done)),
  ]);
  const logs = readdirSync(directory).filter((name) => name.endsWith('.log'));
  const logged = logs.map((name) => readFileSync(join(directory, name), 'utf8').slice(-2_000));
  expect(code, [out, err, ...logged].join('\n')).toBe(0);
  return out;
}

function readPage(path: string): string {
  return readFileSync(join(projectDir, path), 'utf8');
}

/** Fills in the backup store URL as the page instructs, with one directory per cluster. */
function withStore(block: string): string {
  return block.replace('s3://BUCKET/', 'file:///var/lib/snapshots/');
}

/** Replaces the example snapshot IDs with `$taken`. */
function withSnapshotId(block: string): string {
  return block.replaceAll(/\d{4}-\d\d-\d\dT[\d:]+Z/g, '"$taken"');
}

/** Starts another node of the cluster from the deployment page. */
function start(host: number, flags = ''): string {
  return (
    `there ${host} run -n 3 --data-dir /var/lib/${host} --bootstrap-addrs 10.0.0.4 ` +
    `--snapshot-backup-url file:///var/lib/snapshots/e2d ${flags} 2> "$folder/${host}.log" &`
  );
}

/** Starts three machines. The local one is set up as the deployment page describes. */
const threeMachines = [
  'mkdir -p /var/lib/snapshots/e2d',
  start(5),
  start(6),
  withStore(printed('docs/install.md: Other Linux with systemd')),
  'e2d status --wait',
];

/** Simulates the loss of the disks of all three machines. */
const loseAllDisks = [
  'systemctl stop e2d',
  'kill -9 $(ip netns pids m5) $(ip netns pids m6); rm -r /var/lib/{5,6,e2d/etcd}',
];
const startAll = [start(5), start(6), 'systemctl start e2d'];

/** Repeats `command` until it succeeds, but rarely while the JSON status does not match `hint`. */
function poll(command: string, hint: string, stateDir = '/var/lib/e2d/etcd/e2d'): string {
  return `until node '${awaitStatus}' ${stateDir} '${hint}'; ${command}; do sleep 1; done`;
}

/** Waits until the local node requires an operator because of `rule`. */
function waitForOperatorPrompt(rule: string): string {
  return poll(
    `e2d status --verbose | tr '\\n' ' ' | grep 'awaitingOperator.*(rule ${rule})'`,
    `awaitingOperator.*"rule":"${rule}"`,
  );
}

/** The config file of a node with TLS, for commands that need more than the control socket. */
const options = `data-dir: /var/lib/etcd
control-addr: 10.0.0.4
snapshot-backup-url: file:///var/lib/snapshots
ca-cert: /var/lib/ca.crt
server-cert: /var/lib/server.crt
server-key: /var/lib/server.key
peer-cert: /var/lib/peer.crt
peer-key: /var/lib/peer.key
client-cert: /var/lib/client.crt
client-key: /var/lib/client.key
`;

/** Runs lines that end with `e2d backup`, then the lines `meanwhile`, and then stops it. */
function whileBackingUp(block: string, ...meanwhile: readonly string[]): string {
  const lines = block.replace(/^e2d backup/m, 'exec node "$main" backup');
  const started = `(${lines}\n) 2>> "$folder/backup.log" & backup=$!`;
  return [started, ...meanwhile, 'kill $backup; wait $backup || true'].join('\n');
}

/** Waits until the metrics match, and prints them for `section`. */
function printMetrics(name: string, pattern: string, hint: string, stateDir?: string): string {
  const flags = stateDir === undefined ? '' : `--state-dir ${stateDir}`;
  const matches = `e2d metrics ${flags} > metrics; grep -q '${pattern}' metrics`;
  const wait = poll(matches, hint, stateDir ?? 'data/e2d');
  return `${wait}; echo '<${name}>'; cat metrics; echo '</${name}>'`;
}

function section(output: string, name: string): string {
  return new RegExp(`<${name}>(.*)</${name}>`, 's').exec(output)?.[1] ?? '';
}

/** Pastes the README's demo, with the local node in place of the one of `npm start`. */
function readmeDemo(): string {
  const lines = printed('README.md: Break something, and undo it')
    .replace('http://127.0.0.1:2379', 'https://10.0.0.4:2379')
    // `kill` would stop only the subshell of the machine's function.
    .replace(/^e2d backup/m, 'node "$main" backup')
    // A busy machine may need longer than the fixed pause.
    .replace('sleep 10', 'until e2d undo --prefix /demo/ | grep deleted; do sleep 1; done');
  const setUp = 'mkdir demo; cd demo; unset E2D_SNAPSHOT_{BACKUP_URL,ENCRYPTION_KEY_FILE}';
  return `(${setUp}\n${lines}wait $! || true)`;
}

/** Follows the pages of `e2d backup`. To it, the local node is an etcd like any other. */
function backupPages(): string {
  const stateDir = '/var/lib/e2d-backup';
  const atPoint = (block: string) =>
    block
      .replace('diff 1h 10m', 'diff "$point" now')
      .replace(/10m|\d{4}-\d\d-\d\dT[\d:]+Z/g, '"$point"')
      .replace('restore-keys', 'restore-keys --yes');
  const lines = [
    'mkdir -p stores/etcd user; cp ca.crt client.* user; cd user',
    `cp ${projectDir}/docs/deploy/e2d-backup.service /etc/systemd/system`,
    // This machine has no node, as far as these commands can tell.
    'mv /etc/e2d.yaml{,.away}; export E2D_BACKUP_DELAY=1s',
    printed('docs/backup/any-etcd.md: Run it as a service')
      // The page says this for a directory, which stands in for the bucket here.
      .replace(/^id e2d.*/m, '$&\ninstall -d -o e2d /var/lib/stores/etcd')
      .replace(/^systemctl.*/m, '(set -a; source /etc/e2d-backup/env; $&)'),
    'export ETCDCTL_CACERT=$PWD/ca.crt ETCDCTL_CERT=$PWD/client.crt ETCDCTL_KEY=$PWD/client.key',
    'ask() { ETCDCTL_ENDPOINTS=https://10.0.0.4:2379 "$E2D_ETCD_BIN_DIR/etcdctl" "$@"; }',
    // Recorded times are accurate to one second.
    'ask put /app/settings kept; sleep 2; point=$(date -u +%FT%T.%3NZ); sleep 2',
    'revision=$(ask del /app/settings -w fields | sed -n \'s/"Revision" : //p\')',
    printMetrics(
      'healthy',
      "^e2d_changes_stored_revision.* '$revision'$",
      `"revision":'$revision'`,
      stateDir,
    ),
    "e2d snapshot save | grep '^Saved snapshot'",
    "e2d usage | grep 'https://10.0.0.4:2379'",
    "{ e2d restore latest --dry-run || true; } 2>&1 | grep 'manages no cluster'",
    "{ e2d status --cluster || true; } 2>&1 | grep 'etcdctl endpoint status'",
    atPoint(printed('docs/backup/any-etcd.md: Get data back')),
    'ask get /app/settings; systemctl stop e2d-backup; unset E2D_SNAPSHOT_BACKUP_URL',
    'e2d snapshot get latest --output latest.db; e2d undo --prefix /app/ | grep deleted',
    "e2d usage | grep 'https://10.0.0.4:2379'",
    "{ e2d snapshot save || true; } 2>&1 | grep 'systemctl start e2d-backup'",
    'mv /etc/e2d.yaml{.away,}; touch empty.yaml; export E2D_CONFIG=$PWD/empty.yaml',
    'set -a; source /etc/e2d-backup/env; set +a',
    ...[
      printed('README.md: Back up the etcd that you have'),
      printed('docs/backup/any-etcd.md: Try it in a terminal'),
    ].map((block) => whileBackingUp(block, 'e2d status --wait')),
    "{ e2d status || true; } 2>&1 | grep 'systemctl start e2d-backup'",
    readmeDemo(),
    whileBackingUp(
      'unset ETCDCTL_CERT ETCDCTL_KEY\ne2d backup',
      printMetrics('no-certificate', '^e2d_needs_operator 1', '"needsOperator":true'),
      'e2d status',
    ),
    whileBackingUp(
      'e2d backup --snapshot-backup-url file:///var/lib/late --snapshot-interval 1s',
      printMetrics('no-store', '^e2d_needs_operator 1', '"needsOperator":true'),
      'mkdir /var/lib/late; e2d status --wait; mv /var/lib/{late,lost}; ask put /app/next 1',
      printMetrics('lost-store', '^e2d_snapshot_failures.* [3-9]$', '"failures":[3-9]'),
    ),
  ];
  return `(${lines.join('\n').replaceAll('s3://BUCKET/', 'file:///var/lib/stores/')}\n)`;
}

/** Three machines as CKE sets them up: three CAs, and etcd in a container. */
const ckeMachines = `cd /var/lib
for of in server peer client; do
  e2d pki init --name $of --ca-cert ca-$of.crt --ca-key ca-$of.key
done
for host in 4 5 6; do
  for of in server peer client; do
    names=10.0.0.$host,cke-etcd
    e2d pki gencerts --ca-cert ca-$of.crt --ca-key ca-$of.key --hosts $names --output-dir $of
  done
  mkdir pki$host
  mv server/server.* peer/peer.* pki$host
  cp ca-peer.crt ca-client.crt pki$host
  rm -r server peer client
done
ln -s /var/lib/pki4 /etc/etcd/pki
e2d etcd root-issue --output=file --ca-cert ca-client.crt --ca-key ca-client.key
etcdctl() {
  "$E2D_ETCD_BIN_DIR/etcdctl" --endpoints https://10.0.0.5:2379 --cacert ca-server.crt \\
    --cert etcd-root.crt --key etcd-root.key --command-timeout 30s "$@"
}
ckecli() { e2d "$@" --ca-cert ca-client.crt --ca-key ca-client.key; }
ln -s /var/lib/docker/volumes/etcd-cke/_data cke4
etcd_of_cke() {
  local at=https://10.0.0.$1 pki=/var/lib/pki$1 inside=
  if [ $1 != 4 ]; then inside="ip netns exec m$1"; fi
  $inside "$E2D_ETCD_BIN_DIR/etcd" --name 10.0.0.$1 --data-dir cke$1 \\
    --listen-client-urls https://0.0.0.0:2379 --advertise-client-urls $at:2379 \\
    --listen-peer-urls https://0.0.0.0:2380 --initial-advertise-peer-urls $at:2380 \\
    --initial-cluster "$(for h in 4 5 6; do printf "10.0.0.$h=https://10.0.0.$h:2380,"; done)" \\
    --initial-cluster-token cke --client-cert-auth --peer-client-cert-auth \\
    --trusted-ca-file $pki/ca-client.crt --cert-file $pki/server.crt --key-file $pki/server.key \\
    --peer-trusted-ca-file $pki/ca-peer.crt --peer-cert-file $pki/peer.crt \\
    --peer-key-file $pki/peer.key 2>> "$folder/cke$1.log" &
  echo $! > "$folder/container$1"
}
container() {
  case $2 in
    start) etcd_of_cke $1 ;;
    stop) kill "$(cat "$folder/container$1")"; wait "$(cat "$folder/container$1")" || true ;;
  esac
}
docker() { container 4 "$@"; }
docker5() { container 5 "$@"; }
docker6() { container 6 "$@"; }
sleep 1000 & echo $! > "$folder/cke.pid"`;

describe.skipIf(partitionBlocker() !== null)(
  'the commands in the docs, run on an isolated machine',
  () => {
    test('the tutorial starts three nodes, replaces a lost disk, undoes and rolls back', async () => {
      const output = await run([
        // Unlike the machine's shell function, the alias starts a process, like an installed e2d.
        'shopt -s expand_aliases',
        `alias e2d='node "$main"'`,
        // The blocks must not depend on the checkout.
        'cd /var/lib',
        // The machine has no network.
        printed('docs/tutorial.md: Prepare').replace('e2d etcd install\n', ''),
        printed('docs/tutorial.md: Start three nodes'),
        printed('docs/tutorial.md: Start three nodes, 2'),
        printed('docs/tutorial.md: Lose a disk'),
        printed('docs/tutorial.md: Back up'),
        // A busy machine may need longer than the fixed pause.
        printed('docs/tutorial.md: Undo a mistake').replace(
          'sleep 10',
          'until e2d undo --prefix greeting | grep deleted > /dev/null; do sleep 1; done',
        ),
        printed('docs/tutorial.md: Undo a mistake, 2'),
        printed('docs/tutorial.md: Roll back')
          .replace(
            'sleep 10',
            'until e2d snapshot get-key greeting --at "$revision" > /dev/null; do sleep 1; done',
          )
          .replace('e2d restore', 'typed restore'),
        printed('docs/tutorial.md: Roll back, 2'),
        printed('docs/tutorial.md: Clean up'),
      ]);
      expect(output).toContain('healthy (3 of 3 voters healthy)');
      expect(output).toContain('All 3 members agree');
      expect(output).toMatch(/^greeting\nhello$/m);
      expect(output).toMatch(/^greeting\ngoodbye\n$/m);
    });

    test('the pages on certificates, the admin API, backups and logs work for one node', async () => {
      const start = printed('docs/security/tls.md: Enable TLS');
      const [, remoteCommand = ''] = printed(
        'docs/security/admin-api.md: Enable the admin API',
      ).split('\n');
      const recorded = join(projectDir, 'test/replay/recordings/bootstrap');
      const output = await run([
        'cd /var/lib && mkdir snapshots node_exporter',
        printed('docs/security/certificates.md: Create a CA and node certificates'),
        'e2d pki issue --profile client --name vera --role viewer',
        printed('docs/security/certificates.md: Renew certificates'),
        printed('docs/security/ca-rotation.md: Steps'),
        'cp db1/* .',
        `cat > /etc/e2d.yaml <<'YAML'\n${options}YAML`,
        `${start.trimEnd()} 2> "$folder/node.log" &`,
        'e2d status --wait',
        remoteCommand.replace('10.0.0.5', '10.0.0.4'),
        // `--watch` would run until it is interrupted.
        printed('docs/debugging/README.md: Debug a node').replace('e2d inspect --watch\n', ''),
        printed('docs/operations/monitoring.md: Monitor a cluster'),
        printed('docs/backup/stores.md: Test the backup store'),
        printed('docs/backup/snapshots.md: Manage snapshots'),
        printed('docs/backup/snapshots.md: Check that backups are recent'),
        backupPages(),
        'mkdir found; cp "$(ls -d snapshots/*Z-* | tail -n 1)/etcd.backup.gz" found; cd found',
        `PATH="$E2D_ETCD_BIN_DIR:$PATH"\n${printed('docs/restore/without-e2d.md: Unencrypted snapshot')}cd ..`,
        printed('docs/runbooks/all-disks-are-lost.md: The encryption key is missing').replace(
          '/safe/',
          '',
        ),
        ...['a', 'b', 'c'].map(
          (to, at) => `gunzip -c ${recorded}/n${at + 1}.jsonl.gz > ${to}.jsonl`,
        ),
        'gzip b.jsonl',
        printed('docs/debugging/replay.md: Replay event logs'),
        'export E2D_CA_KEY=ca.key',
        printed('docs/security/ca-rotation.md: Steps, 2'),
        printed('docs/security/ca-rotation.md: Steps, 3'),
      ]);
      expect(output).toContain('e2d_up');
      expect(output).toMatch(/^\/app\/settings\nkept$/m);
      expect(output).toContain('/demo/coffee\n4\n/demo/tea\n3\n');
      expect(output).toContain('Check --client-cert');
      expect(output).not.toContain('SSL routines');
      expectAlerts(section(output, 'healthy'), []);
      expect(section(output, 'healthy')).toMatch(/^e2d_certificate_left_seconds.*"client"/m);
      expectAlerts(section(output, 'no-certificate'), ['E2dNeedsOperator']);
      expectAlerts(section(output, 'no-store'), ['E2dNeedsOperator']);
      expectAlerts(section(output, 'lost-store'), ['E2dSnapshotsFail']);
    });

    test('the runbooks roll back a cluster, and rebuild it from the only surviving member', async () => {
      const output = await run(
        [
          ...threeMachines,
          printed('docs/runbooks.md: Find etcdctl'),
          printed('docs/operations/maintenance.md: Transfer leadership'),
          printed('docs/runbooks/a-restore-test-failed.md: A restore test failed'),
          'taken=$(ls /var/lib/snapshots/e2d | grep Z- | tail -n 1)',
          'cd /var/lib',
          withSnapshotId(printed('docs/runbooks/bad-data-was-written.md: Bad data was written')),
          withSnapshotId(printed('docs/runbooks/bad-data-was-written.md: Bad data was written, 2')),
          printed('docs/runbooks/the-database-is-full.md: The database is full'),
          printed('docs/runbooks/the-database-is-full.md: The database is full, 2'),
          printed('docs/runbooks/the-database-is-full.md: The database is full, 3'),
          'kill -9 $(ip netns pids m5) $(ip netns pids m6); rm -r 5 6',
          // While gossip shows one of them as alive, "e2d recover" correctly proposes nothing.
          poll(
            `[ "$(e2d status --json | grep -o '"liveness": *"failed"' | wc -l)" = 2 ]`,
            '("liveness":"failed".*){2}',
          ),
          printed('docs/runbooks/quorum-is-lost-permanently.md: Quorum is lost permanently'),
          start(5),
          start(6),
          'e2d status --wait',
        ],
        join(projectDir, 'docs/deploy'),
      );
      expect(output).toMatch(/^kept .*data of /m);
    });

    test('the runbooks restore a cluster that lost all disks', async () => {
      await run(
        [
          'export E2D_RESTORE_POLICY=manual',
          ...threeMachines,
          'e2d snapshot save',
          // A machine that has not recorded its member yet would count as a new one.
          'until [ "$(grep -l memberId /var/lib/e2d/mark-* | wc -l)" = 3 ]; do sleep 0.1; done',
          ...loseAllDisks,
          ...startAll,
          waitForOperatorPrompt('S4'),
          printed('docs/runbooks/all-disks-are-lost.md: A restore needs approval'),
          // Wait until a machine has recorded a snapshot of the new lineage, which has higher
          // revisions.
          'until grep Z-001 /var/lib/e2d/mark-*; do sleep 0.1; done',
          ...loseAllDisks,
          'rm -r /var/lib/snapshots/e2d/*-001*',
          'taken=$(ls /var/lib/snapshots/e2d | grep Z- | tail -n 1)',
          ...startAll,
          waitForOperatorPrompt('S1'),
          withSnapshotId(
            printed('docs/runbooks/all-disks-are-lost.md: The newest backup is missing'),
          ),
          'e2d status --wait',
          ...loseAllDisks,
          // Delete the machines' own records too, so that they look like new machines.
          'rm -r /var/lib/e2d',
          ...startAll,
          waitForOperatorPrompt('S2'),
          printed('docs/runbooks/all-disks-are-lost.md: An old member is missing'),
          'e2d status --wait',
        ],
        join(projectDir, 'docs/deploy'),
      );
    });

    test('the runbooks recover a machine that lost its e2d, port, data or disk', async () => {
      const waitHealthy = 'e2d status --wait';
      const disk = '/var/lib/e2d/etcd';
      // The service runs as root here.
      const asRoot = (block: string) => block.replaceAll('e2d:e2d', 'root:root');
      await run(
        [
          ...threeMachines,
          printed('docs/operations/maintenance.md: Pause automatic changes'),
          printed('docs/operations/maintenance.md: Restart etcd').replace('n2 ', ''),
          printed('docs/operations/defragmentation.md: Defragment the database'),
          'kill -9 "$(cat "$folder/e2d.pid")"',
          printed('docs/runbooks/e2d-is-down.md: e2d is down'),
          waitHealthy,
          printed(
            'docs/runbooks/nodes-cannot-find-each-other.md: Nodes cannot find each other',
          ).replace('10.0.0.1, 10.0.0.2, 10.0.0.3', '10.0.0.4, 10.0.0.5, 10.0.0.6'),
          waitHealthy,
          'systemctl stop e2d',
          printed('docs/runbooks/a-node-is-down.md: A node is down'),
          printed('docs/runbooks.md: Move data aside'),
          printed('docs/runbooks/a-disk-was-rolled-back.md: A disk was reverted'),
          // The distribution's own etcd has taken the port first.
          'node -e "net.createServer().listen(2379)" & echo $! > "$folder/etcd.pid"',
          'systemctl start e2d',
          poll('e2d status | grep S22', 'S22'),
          printed("docs/runbooks/etcds-port-is-in-use.md: etcd's port is in use"),
          waitHealthy,
          `systemctl stop e2d; mv ${disk} /var/lib/disk; mkdir ${disk}`,
          `echo "/var/lib/disk ${disk} none bind 0 0" >> /etc/fstab`,
          'systemctl start e2d',
          `{ e2d status || true; } 2>&1 | grep 'To fix this: mount ${disk}[.]'`,
          printed('docs/runbooks/a-disk-is-not-mounted.md: A disk is not mounted'),
          waitHealthy,
          `systemctl stop e2d; umount ${disk}; rm -r /var/lib/disk/*; systemctl start e2d`,
          asRoot(printed('docs/runbooks/a-disk-is-lost.md: A disk is lost')),
          waitHealthy,
        ],
        join(projectDir, 'docs/deploy'),
      );
    });

    test('the runbooks restore one of two clusters that share a backup store', async () => {
      await run(
        [
          ...threeMachines,
          'e2d snapshot save',
          ...loseAllDisks,
          'rm -r /var/lib/e2d',
          'mkdir /var/lib/before; mv /var/lib/snapshots/e2d/* /var/lib/before',
          ...startAll,
          'e2d status --wait; e2d snapshot save',
          ...loseAllDisks,
          'rm -r /var/lib/e2d; cp -r /var/lib/before/*Z-* /var/lib/snapshots/e2d',
          ...startAll,
          waitForOperatorPrompt('S6'),
          'taken=$(ls /var/lib/before | grep Z- | tail -n 1)',
          withSnapshotId(
            printed('docs/runbooks/all-disks-are-lost.md: The backup store holds several clusters'),
          ),
          'e2d status --wait',
        ],
        join(projectDir, 'docs/deploy'),
      );
    });

    test('S31: the runbooks renew an expired CA, and keep the backups readable', async () => {
      const config = [
        'data-dir: /var/lib/data$1',
        'host: 10.0.0.$(($1 + 3))',
        'required-cluster-size: 3',
        'bootstrap-addrs: 10.0.0.4,10.0.0.5,10.0.0.6',
        'snapshot-backup-url: file:///var/lib/snapshots',
        'snapshot-encryption: true',
        ...['ca-cert: /var/lib/ca.crt', 'ca-key: /var/lib/ca.key'],
        ...['server', 'peer', 'client'].flatMap((name) => [
          `${name}-cert: /var/lib/db$1/${name}.crt`,
          `${name}-key: /var/lib/db$1/${name}.key`,
        ]),
      ].join('\n');
      const output = await run([
        'cd /var/lib; mkdir snapshots; e2d pki init',
        `prepare() {\ncat > n$1.yaml <<YAML\n${config}\nYAML`,
        'e2d pki gencerts --hosts 10.0.0.$(($1 + 3)) --output-dir db$1; }',
        'prepare 1; prepare 2; prepare 3; cp n1.yaml /etc/e2d.yaml',
        'up() { pids=; node "$main" run 2>> "$folder/1.log" & pids=$!; for n in 2 3; do',
        'ip netns exec m$((n + 3)) node "$main" run --config n$n.yaml 2>> "$folder/$n.log" &',
        'pids="$pids $!"; done; }',
        'up; e2d status --wait',
        'ask() { "$E2D_ETCD_BIN_DIR/etcdctl" --endpoints https://10.0.0.4:2379 --cacert ca.crt \\',
        '--cert db1/client.crt --key db1/client.key --command-timeout 30s "$@"; }',
        'ask put key kept; e2d snapshot save',
        'kill $pids; wait',
        // Shortening the lifetimes now keeps the test independent of how fast the cluster starts.
        'e2d pki renew db?/*.crt --lifetime 10s',
        'e2d pki renew --ca --lifetime 10s; sleep 11',
        'node "$main" run 2> "$folder/expired.log" &',
        'until grep "e2d pki renew --ca" "$folder/expired.log"; do sleep 0.5; done',
        'kill $!; wait',
        printed('docs/runbooks/expired-ca.md: Renew the CA'),
        printed('docs/runbooks/expired-ca.md: Renew the CA, 2'),
        'up',
        printed('docs/runbooks/expired-ca.md: Renew the CA, 3'),
        'ask get key; kill $pids; wait',
        'echo REPLACED; e2d pki init --force; e2d snapshot list',
        'e2d snapshot get-key key --snapshot-decryption-key-file ca.key.2*',
      ]);
      const [renewed = '', replaced = ''] = output.split('REPLACED');
      expect(renewed).toMatch(/^key\nkept$/m);
      expect(renewed).not.toContain('KEY MISSING');
      const [, keyId] =
        /change logs are encrypted with the old key \(ID (\w+)/.exec(replaced) ?? [];
      expect(replaced).toContain(`cannot be restored without the missing key ${keyId}.`);
      expect(replaced).toMatch(/kept\n?$/);
    });

    test('the runbooks reset a lost root password without TLS', async () => {
      // The service runs as root here, and the password cannot be typed interactively.
      const reset = printed('docs/runbooks/the-root-password-is-lost.md: The root password is lost')
        .replace('e2d:e2d', 'root:root')
        .replace('passwd root', 'passwd root --interactive=false <<< new');
      const output = await run(
        [
          ...threeMachines,
          'PATH=$PATH:$E2D_ETCD_BIN_DIR',
          // Another member is asked, to show that the new password is replicated.
          'ask() { etcdctl --endpoints 10.0.0.5:2379 --command-timeout 30s "$@"; }',
          'ask put key kept; ask user add root:lost; ask auth enable',
          poll("e2d status | grep 'lacks valid credentials'", 'lacks valid credentials'),
          'cd /var/lib; mkdir store; endpoint="--etcd-endpoints 10.0.0.5:2379"',
          whileBackingUp(
            'export ETCDCTL_USER=root:wrong\n' +
              'e2d backup $endpoint --state-dir denied --snapshot-backup-url file:///var/lib/store',
            printMetrics('denied', '^e2d_etcd_access_denied.* 1$', '"accessDenied":true', 'denied'),
          ),
          'echo "<log>"; cat "$folder/backup.log"; echo "</log>"',
          reset,
          'until ask --user root:new auth disable; do sleep 0.5; done',
          'e2d status --wait; ask get key',
        ],
        join(projectDir, 'docs/deploy'),
      );
      expect(output).toMatch(/^key\nkept$/m);
      expectAlerts(section(output, 'denied'), ['E2dLacksCredentials', 'E2dNeedsOperator']);
      expect(section(output, 'log')).toMatch(/nothing is backed up.*wrong user or password/);
      expect(section(output, 'log')).not.toContain('lineage');
    });

    test('the runbooks fix files that belong to another user', async () => {
      // That user can read neither the project nor root's home, which may hold the tested Node.js.
      const serve =
        'E2D_ETCD_BIN_DIR=/run/etcd setpriv --reuid=e2d --regid=e2d --clear-groups ' +
        `${process.execPath} /run/e2d/dist/src/cli/main.js run 2>> "$folder/e2d.log" &`;
      await run([
        'useradd --system --home-dir /var/lib/e2d --shell /usr/sbin/nologin e2d',
        'mkdir /run/e2d /run/etcd; mount --bind . /run/e2d',
        'mount --bind "$E2D_ETCD_BIN_DIR" /run/etcd',
        'install -d -m 0700 -o e2d -g e2d /var/lib/e2d',
        'echo "data-dir: /var/lib/e2d/etcd" > /etc/e2d.yaml; chmod 644 /etc/e2d.yaml',
        serve,
        'node=$!; e2d status --wait; kill "$node"; wait "$node"',
        'chown root:root /var/lib/e2d/etcd/member/snap/db',
        serve,
        waitForOperatorPrompt('S1'),
        printed('docs/runbooks/files-belong-to-another-user.md: Files belong to another user'),
        'e2d status --wait',
      ]);
    });

    test('the runbooks cancel a restore, set the etcd version, and recover from changed addresses', async () => {
      const stopMachine = (host: number) =>
        `kill $(ip netns pids m${host}); while ip netns pids m${host} | grep .; do sleep 0.1; done`;
      const changeAddress = (host: number) => `ip -n m${host} address flush dev eth0
        ip -n m${host} address add 10.0.1.${host}/24 dev eth0
        ip -n m${host} route add 10.0.0.4 via 10.0.1.4`;
      const withNewAddress = (line: string) => line.replace('10.0.0.4', '10.0.1.4');
      await run(
        [
          'mkdir /var/lib/store6',
          ...threeMachines,
          'e2d snapshot save',
          // One node cannot find the snapshot, so the restore cannot proceed.
          stopMachine(6),
          start(6).replace('snapshots/e2d', 'store6'),
          'e2d status --wait',
          'lineage=$(e2d status --json | sed -n \'s/^ *"lineage": "\\(.*\\)",*/\\1/p\' | head -n 1)',
          'e2d_ordered() { node "$main" restore latest --yes --lineage "$lineage"; }',
          'e2d_ordered > "$folder/order.log" 2>&1 &',
          poll('e2d status --json | grep restoringFromSnapshot', 'restoringFromSnapshot'),
          printed('docs/restore/README.md: Cancel a restore'),
          'e2d status --wait',
          'echo "etcd-version: 3.4" >> /etc/e2d.yaml',
          'minor=$("$E2D_ETCD_BIN_DIR/etcd" --version | sed -n "s/^etcd Version: \\([0-9]*[.][0-9]*\\).*/\\1/p")',
          printed(
            'docs/runbooks/the-etcd-version-is-incompatible.md: The etcd version is incompatible',
          ).replace('3.6', `'"$minor"'`),
          'e2d status --wait',
          'systemctl stop e2d',
          ...[5, 6].flatMap((host) => [
            stopMachine(host),
            changeAddress(host),
            withNewAddress(start(host)),
          ]),
          'ip address flush dev lan; ip address add 10.0.1.4/24 dev lan',
          'sed -i "s/10[.]0[.]0[.]/10.0.1./g" /etc/e2d.yaml',
          'systemctl start e2d',
          poll(
            'e2d status | grep "expect this member at its old address"',
            'member at its old address',
          ),
          printed('docs/runbooks/all-addresses-changed.md: All addresses changed')
            .replaceAll('10.0.0.1', '10.0.0.4')
            .replace('eth0', 'lan'),
          'e2d status --wait',
        ],
        join(projectDir, 'docs/deploy'),
      );
    });

    test('an observing e2d is started, queried and removed as documented', async () => {
      const output = await run(
        [
          // Start etcds that e2d does not manage, on the addresses that e2d would use.
          `etcd_at() {
           "$E2D_ETCD_BIN_DIR/etcd" --data-dir $1 --name a --initial-cluster a=http://10.0.0.4:$3 \\
             --listen-client-urls http://10.0.0.4:$2 --advertise-client-urls http://10.0.0.4:$2 \\
             --listen-peer-urls http://10.0.0.4:$3 \\
             --initial-advertise-peer-urls http://10.0.0.4:$3 2>> "$folder/etcd.log"
         }
         etcd_at /var/lib/etcd 2379 2380 &
         etcd_at /var/lib/etcd-events 2479 2480 &`,
          printed('docs/migration/observe.md: Start the observer'),
          printed('docs/reference/operations.md: Observe several clusters on one machine'),
          'observed="--config /etc/e2d-observe.yaml"',
          ...['e2d-observe', 'e2d-observe-events'].map((name) =>
            poll(
              `e2d status --json --config /etc/${name}.yaml | grep standing.voting`,
              'standing.voting',
              `/var/lib/${name}`,
            ),
          ),
          'e2d status $observed || true',
          printed('docs/migration/observe.md: Compare decisions'),
          printed('docs/migration/observe.md: Remove the observer'),
          'systemctl stop e2d-observe-events; rm -r /var/lib/*-events',
          'ls /var/lib',
        ],
        join(projectDir, 'docs/deploy'),
      );
      expect(output).toContain('e2d is in observe mode');
      expect(output).toMatch(/the other manager never disagreed/);
      expect(output.trimEnd().split('\n').at(-1)).toBe('etcd');
    });

    test('the deployment page sets up a node that commands can find, and a second cluster', async () => {
      const others = (cluster: string, flags: string) =>
        [5, 6].map(
          (host) =>
            `there ${host} run -n 3 --data-dir /var/lib/${cluster}-${host} ` +
            `--bootstrap-addrs 10.0.0.4 --snapshot-backup-url file:///var/lib/snapshots/${cluster} ` +
            `${flags} 2> /dev/null &`,
        );
      const output = await run(
        [
          'mkdir -p /var/lib/snapshots/e2d /var/lib/snapshots/events',
          ...others('e2d', ''),
          withStore(printed('docs/install.md: Other Linux with systemd')),
          printed('docs/install.md: Other Linux with systemd, 2'),
          ...others(
            'events',
            '--client-addr :2479 --peer-addr :2480 --gossip-addr :7990 --gossip-label events',
          ),
          withStore(printed('docs/operations/systemd.md: Several clusters on one machine')),
          // Run as root without flags, this must show the cache that the service uses.
          'e2d etcd list',
          'e2d status --json',
          'e2d status --json --cluster-name events',
          'e2d snapshot save --output /var/lib/one.db',
          'systemctl restart e2d@events',
          'e2d status --cluster-name events --wait',
        ],
        join(projectDir, 'docs/deploy'),
      );
      expect(output).toContain('Cache directory: /var/cache/e2d\n');
      const ids = output.match(/"clusterId": ?"[0-9a-f]+"/g) ?? [];
      expect(new Set(ids).size, output).toBe(2);
    });

    test('the BOSH scripts start, stop and drain as monit and BOSH expect', async () => {
      const vcap = '/var/lib/vcap';
      const key = `${vcap}/jobs/e2d/config/backup.key`;
      const options = /```yaml\n([\s\S]*?)```/.exec(readPage('docs/migration/bosh.md'))?.[1] ?? '';
      const own = withStore(options)
        .replace('e2d-1', 'e2d-0')
        .replace('host: 10.0.0.5', 'host: 10.0.0.4')
        .replaceAll('/var/vcap', vcap);
      const jobScript = (script: string) => `bash ${vcap}/jobs/e2d/bin/${script}`;
      const output = await run([
        `mkdir -p ${vcap}/jobs/e2d/{bin,config} ${vcap}/packages/e2d/bin /var/lib/snapshots/e2d`,
        `for script in ctl drain; do
         sed 's|/var/vcap|${vcap}|g' docs/deploy/bosh/$script > ${vcap}/jobs/e2d/bin/$script
       done`,
        `printf '#!/bin/sh\\nexec node %s "$@"\\n' "$main" > ${vcap}/packages/e2d/bin/e2d`,
        `chmod +x ${vcap}/packages/e2d/bin/e2d`,
        `cat > ${vcap}/jobs/e2d/config/e2d.yaml <<'YAML'\n${own}YAML`,
        `cp ${vcap}/jobs/e2d/config/e2d.yaml /etc/e2d.yaml`,
        `(umask 077; openssl rand 32 > ${key})`,
        ...[5, 6].map((host) => start(host, `--snapshot-encryption-key-file ${key}`)),
        `${jobScript('ctl start e2d')} & e2d status --wait`,
        `${jobScript('ctl start watch')} &`,
        printed('docs/migration/bosh.md: Scale'),
        'e2d snapshot save; e2d snapshot show latest | grep "encrypted with key"',
        // After e2d crashes, the new e2d reattaches to the running etcd.
        `etcd=$(pgrep -f "name=e2d-0|--name e2d-0" | head -n 1); kill -9 "$(cat ${vcap}/sys/run/e2d/e2d.pid)"`,
        `${jobScript('ctl start e2d')} & e2d status --wait; kill -0 "$etcd"`,
        // Updating the machine keeps its member. Deleting the machine removes the member.
        `export BOSH_JOB_NEXT_STATE='{"persistent_disk":2048}'; [ "$(${jobScript('drain')})" = 0 ]`,
        'e2d endpoints | grep 10.0.0.4:2379',
        `export BOSH_JOB_NEXT_STATE='{"persistent_disk":0}'; [ "$(${jobScript('drain')})" = 0 ]`,
        `kill -0 "$(cat ${vcap}/sys/run/e2d/watch.pid)"`,
        `${jobScript('ctl stop watch')}; ${jobScript('ctl stop e2d')}; [ ! -e ${vcap}/sys/run/e2d/e2d.pid ]`,
        'if kill -0 "$etcd"; then exit 1; fi',
      ]);
      expect(output).toContain('That is already the desired size.');
    });

    test('the CKE page moves etcd to e2d with its certificates and users, and back', async () => {
      const output = await run([
        'useradd --system --home-dir /var/lib/e2d --shell /usr/sbin/nologin e2d',
        'cp docs/deploy/e2d.service /etc/systemd/system/',
        'mkdir -p /etc/etcd /var/lib/snapshots/etcd /var/lib/docker/volumes/etcd-cke/_data',
        ckeMachines,
        'for host in 4 5 6; do etcd_of_cke $host; done',
        'until etcdctl endpoint health --cluster; do sleep 0.2; done',
        'etcdctl user add root --no-password; etcdctl user grant-role root root; etcdctl auth enable',
        'etcdctl put kept 1',
        printed('docs/migration/cke.md: Adopt the members'),
        'cp ca-server.crt etcd-ca.crt; (umask 077; openssl rand 32 > backup.key)',
        'for host in 4 5 6; do cp etcd-* backup.key pki$host; done',
        // Adoption starts the service only under real systemd, so start it explicitly.
        withStore(printed('docs/migration/cke.md: Adopt the members, 2')).replace(
          'e2d status --wait',
          'systemctl start e2d\ne2d status --wait',
        ),
        // The other two machines do the same, in their own directories.
        `for host in 5 6; do
         docker$host stop etcd
         cp pki$host/ca-client.crt pki$host/ca.crt; cat etcd-ca.crt >> pki$host/ca.crt
         sed "/^\\(name\\|host\\):/s/[.]4$/.$host/; s|/var/lib/etcd-cke|/var/lib/cke$host|
           s|/etc/etcd/pki|/var/lib/pki$host|" /etc/e2d.yaml > $host.yaml
         there $host run --config /var/lib/$host.yaml 2> "$folder/$host.log" &`,
        poll(
          'e2d status --verbose | grep "10.0.0.$host  *alive"',
          `"name":"10.0.0.'$host'"[^}]*"liveness":"alive"`,
          '/var/lib/etcd-cke/e2d',
        ),
        'e2d status --wait; done',
        'e2d snapshot save; e2d snapshot show latest | grep "encrypted with key"',
        printed('docs/migration/cke.md: Commands and backups'),
        printed('docs/migration/etcd-manager.md: Use etcd-manager-ctl commands'),
        // Run it as the CronJob does: with a host name and without a config file.
        `echo '10.0.0.5 cke-etcd' >> /etc/hosts; touch none.yaml
       e2d etcd local-backup --config none.yaml --client-addr cke-etcd:2379 --dir jobs --max-backups 1 \\
         $(sed -n 's/^\\([a-z-]*-\\(cert\\|key\\)\\): /--\\1=/p' /etc/e2d.yaml)`,
        printed('docs/migration/cke.md: Reverse the migration'),
        'until etcdctl endpoint health --cluster; do sleep 0.2; done',
        'etcdctl get kept',
      ]);
      expect(output).toMatch(/^kept\n1\n$/m);
      expect(output).toMatch(/^\["snapshot-\d{8}_\d{6}\.db\.gz"/m);
      expect(output.match(/^created backup etcd-\d{8}-\d{6}\.backup$/gm)).toHaveLength(2);
    });
  },
);
