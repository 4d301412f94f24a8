import { execFileSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedMachine, bootBlocker } from '../../support/booted-machine.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { waitUntil } from '../../support/wait-until.ts';

const blocker = bootBlocker();
const tsx = resolve(import.meta.dirname, '../../../node_modules/.bin/tsx');
const builder = resolve(import.meta.dirname, '../../../src/packaging/deb.ts');

/** The tests run in order on one machine. */
describe.skipIf(blocker !== null)(`the package, below systemd (${blocker ?? 'real'})`, () => {
  const directory = temporaryDirectory('deb');
  let machine: BootedMachine;

  /**
   * Builds and installs this package version. Dependencies are forced because Node.js may not come
   * from a package.
   */
  const install = async (version: string) => {
    const env = { ...process.env, DPKG_DEB_COMPRESSOR_LEVEL: '1' };
    execFileSync(tsx, [builder, directory, version], { stdio: 'pipe', env });
    await machine.copy(join(directory, `e2d_${version}_all.deb`), '/opt/e2d.deb');
    return machine.run('dpkg --force-depends --install /opt/e2d.deb 2>&1');
  };
  const property = (name: string) => machine.run(`systemctl show --value --property ${name} e2d`);
  /** Matches only the member: e2d also runs "etcd --version", and a restore test runs etcd. */
  const etcdPid = () => machine.run("pgrep -f '^[^ ]*etcd .*--data-dir=/var/lib/e2d/etcd( |$)'");

  /**
   * Waits for a new e2d to be ready, and returns its process ID. One query reads both properties.
   * Between two queries the old e2d could exit, which would look like an active service with
   * process ID 0.
   */
  const waitForNewPid = (pid: string) =>
    waitUntil(
      async () => {
        const properties = await machine.run('systemctl show --property ActiveState,MainPID e2d');
        const next = /^MainPID=([1-9]\d*)$/m.exec(properties)?.[1];
        return /^ActiveState=active$/m.test(properties) && next !== pid && next;
      },
      { what: 'systemd has started e2d again', withinMs: 60_000 },
    );

  /** Returns the lineage that this version writes. */
  const waitForBackupBy = (version: string) =>
    waitUntil(
      async () => {
        const status = await machine.run('e2d status --state-dir /var/lib/e2d-backup || true');
        const records = await machine.run('find /mnt/backup -name _etcd_backup.meta');
        const isReady = records !== '' && status.includes(`(e2d ${version}, `);
        return isReady && /^Lineage: +(\S+)/m.exec(status)?.[1];
      },
      { what: `e2d ${version} backs up etcd`, withinMs: 60_000 },
    );

  beforeAll(async () => {
    machine = await BootedMachine.boot();
  });

  afterAll(async () => {
    await machine.end();
  });

  test('runs on a machine whose signals cannot reach the tests', async () => {
    let isReached = false;
    const onSignal = () => {
      isReached = true;
    };
    // The harmless SIGURG stands in for SIGSTOP.
    process.on('SIGURG', onSignal);
    await machine.run('kill -URG 0');
    await machine.run('true');
    process.off('SIGURG', onSignal);
    expect(isReached).toBe(false);
  });

  test('installs without starting the service', async () => {
    await install('1.0');
    expect(await machine.run('e2d version')).toMatch(/^e2d 1\.0 /);
    expect(await property('ActiveState')).toBe('inactive');
    expect(await machine.run('stat --format "%a %U %G" /etc/e2d.yaml')).toBe('640 root e2d');
    expect(await machine.run('man --where e2d')).toContain('e2d.1');
    const notices = await machine.run("cat $(grep -o '/usr/.*' /usr/share/doc/e2d/copyright)");
    expect(notices).toMatch(/Apache License.*^xstate \d/ms);
  });

  test('starts a service that becomes ready once etcd serves, and reports its status to systemd', async () => {
    await machine.run('mkdir /opt/etcd; echo "etcd-bin-dir: /opt/etcd" >> /etc/e2d.yaml');
    for (const binary of ['etcd', 'etcdctl', 'etcdutl']) {
      await machine.copy(join(`${process.env['E2D_ETCD_BIN_DIR']}`, binary), `/opt/etcd/${binary}`);
    }
    await machine.run('chmod -R a+rx /opt/etcd; systemctl start e2d; /opt/etcd/etcdctl put a 1');
    const status = async () => /healthy \(1 of 1.*/.exec(await property('StatusText'))?.[0];
    await expect.poll(status).toBe('healthy (1 of 1 voters healthy). Next: nothing to do');
  });

  test('stays activating while a node waits for peers, and tells systemd why', async () => {
    const options = [
      ...['data-dir: /var/lib/e2d/events/etcd', 'etcd-bin-dir: /opt/etcd', 'host: 127.0.0.2'],
      ...['client-addr: :2479', 'peer-addr: :2480', 'gossip-addr: :7990'],
      ...['required-cluster-size: 3', 'bootstrap-addrs: 127.0.0.3'],
    ];
    await machine.run('cat > /etc/e2d/events.yaml', options.join('\n'));
    await machine.run('chgrp e2d /etc/e2d/events.yaml; systemctl start --no-block e2d@events');
    const show = 'systemctl show --value --property StatusText,ActiveState e2d@events';
    const output = await waitUntil(
      async () => {
        const properties = await machine.run(show);
        return properties.includes('Waiting: 1 of 3') && properties;
      },
      { what: 'systemd knows what the node waits for', withinMs: 30_000 },
    );
    expect(output.split('\n')).toContain('activating');
  });

  test('lets boot finish while a node waits, but not a unit that is ordered after it', async () => {
    const units = '/run/systemd/system';
    // Like multi-user.target, but without the other services of this machine.
    await machine.run(`cat > ${units}/boot.target`, '[Unit]\nWants=e2d@events.service\n');
    await machine.run(
      `cat > ${units}/client.service`,
      '[Unit]\nAfter=e2d@events.service\n[Service]\nExecStart=/bin/true\n',
    );
    await machine.run('systemctl daemon-reload; systemctl start --no-block client boot.target');
    await waitUntil(() => machine.run('systemctl is-active boot.target').catch(() => null), {
      what: 'the target is reached',
      withinMs: 30_000,
    });
    const jobs = await machine.run('systemctl list-jobs --no-legend');
    expect(jobs).toMatch(/e2d@events\.service +start +running/);
    expect(jobs).toMatch(/client\.service +start +waiting/);
    await machine.run('systemctl stop client e2d@events');
  });

  test('S16: etcd keeps running when e2d crashes or the watchdog kills it', async () => {
    const etcd = await etcdPid();
    // The docs describe this command for a manual upgrade.
    const first = await property('MainPID');
    await machine.run('systemctl kill --kill-who=main --signal=KILL e2d');
    const second = await waitForNewPid(first);
    const unit = '/run/systemd/system/e2d.service.d';
    await machine.run(
      `mkdir -p ${unit}; printf '[Service]\\nWatchdogSec=10s\\n' > ${unit}/soon.conf`,
    );
    await machine.run(`systemctl daemon-reload; kill -KILL ${second}`);
    const third = await waitForNewPid(second);
    await machine.run(`kill -STOP ${third}`);
    await waitForNewPid(third);
    expect(await machine.run('journalctl --unit e2d')).toContain('Watchdog timeout');
    expect(await etcdPid()).toBe(etcd);
  });

  test('has a service that backs up an etcd', async () => {
    await machine.run(`install -d -o e2d /mnt/backup
      e2d backup --setup --etcd-endpoints 127.0.0.1:2379 --snapshot-backup-url file:///mnt/backup \\
        --etcd-bin-dir /opt/etcd --etcd-releases-url http://127.0.0.1:9
      systemctl start e2d-backup`);
    await waitForBackupBy('1.0');
    expect(await machine.run('systemctl is-active e2d-backup')).toBe('active');
  });

  test('S16: is upgraded while etcd keeps running', async () => {
    const [etcd, before] = [await etcdPid(), await property('MainPID')];
    const lineage = await waitForBackupBy('1.0');
    await install('1.1');
    await waitForNewPid(before);
    expect(await machine.run('e2d status')).toContain('(e2d 1.1, ');
    expect(await etcdPid()).toBe(etcd);
    expect(await waitForBackupBy('1.1')).toBe(lineage);
  });

  test('S9: starts automatically after a reboot, with its data', async () => {
    // This machine boots only up to basic.target.
    await machine.run('/opt/etcd/etcdctl put b 2; systemctl add-wants basic.target e2d');
    await machine.reboot();
    await waitUntil(async () => (await property('ActiveState')) === 'active', {
      what: 'the service is started',
      withinMs: 60_000,
    });
    expect(await machine.run('/opt/etcd/etcdctl get --print-value-only b')).toBe('2');
  });

  test('stops etcd on removal, and keeps the data even after a purge', async () => {
    await machine.run('systemctl start e2d-backup; dpkg --remove e2d; ! pgrep --exact etcd');
    expect(await machine.run('systemctl is-active e2d-backup || true')).toBe('inactive');
    const output = await machine.run('dpkg --purge e2d');
    expect(output).toContain("etcd's data was kept in /var/lib/e2d");
    await machine.run('test ! -e /etc/e2d.yaml; test -s /var/lib/e2d/etcd/member/snap/db');
    await machine.run('dpkg --force-depends --install /opt/e2d.deb');
    await machine.run('echo "etcd-bin-dir: /opt/etcd" >> /etc/e2d.yaml; systemctl start e2d');
    expect(await machine.run('/opt/etcd/etcdctl get --print-value-only a')).toBe('1');
  });
});
