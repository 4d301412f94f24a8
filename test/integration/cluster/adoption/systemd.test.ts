import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bootBlocker } from '../../../support/booted-machine.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { AdoptingMachine } from './adopting-machine.ts';

const blocker = bootBlocker();
const hosts = { n1: '127.0.0.11', n2: '127.0.0.12', n3: '127.0.0.13' };
const names = Object.keys(hosts) as (keyof typeof hosts)[];
const endpointsEnv = `ETCDCTL_ENDPOINTS=${Object.values(hosts)
  .map((host) => `http://${host}:2379`)
  .join()}`;
const cluster = names.map((name) => `${name}=http://${hosts[name]}:2380`).join();

/** As in distributions, the unit runs etcd without flags and sets environment variables. */
const unitOf = (name: keyof typeof hosts) => `[Service]
Type=notify
User=etcd
Environment=ETCD_NAME=${name} ETCD_DATA_DIR=/var/lib/etcd/${name} ETCD_SNAPSHOT_COUNT=5000
Environment=ETCD_LISTEN_CLIENT_URLS=http://${hosts[name]}:2379 ETCD_LISTEN_PEER_URLS=http://${hosts[name]}:2380
Environment=ETCD_ADVERTISE_CLIENT_URLS=http://${hosts[name]}:2379
Environment=ETCD_INITIAL_ADVERTISE_PEER_URLS=http://${hosts[name]}:2380
Environment=ETCD_INITIAL_CLUSTER=${cluster}
ExecStart=/usr/local/bin/etcd
Restart=always
[Install]
WantedBy=multi-user.target
`;

/** A systemctl wrapper that signals its caller after the step in $KILLED_AFTER has completed. */
const killingSystemctl = `#!/bin/sh
/usr/bin/systemctl "$@" || exit
[ "$1" != "$KILLED_AFTER" ] || for signal in \${SIGNALS:-KILL}; do kill -$signal "$PPID"; done
`;

/** Stands for an effect of e2d's flags that no plan foresees. */
const oddEtcd = (flag: string) => `#!/bin/sh
case "$*" in *--data-dir=/var/lib/etcd/n1\\ *) set -- "$@" ${flag};; esac
exec /usr/local/bin/etcd "$@"
`;

const clientUnit = `[Unit]
Requires=etcd-n1.service
[Service]
ExecStart=sleep infinity
`;

/** The tests run in order on one cluster of three members. */
describe.skipIf(blocker !== null)(`etcd below systemd (${blocker ?? 'real'})`, () => {
  let machine: AdoptingMachine;
  const listMembers = () => machine.run(`${endpointsEnv} etcdctl member list | sort`);
  const pidOf = (name: string) => machine.run(`pgrep -f "^[^ ]*etcd .*name=${name}( |$)"`);

  beforeAll(async () => {
    machine = await AdoptingMachine.boot();
    // With one thread, etcd spends less CPU time looking for work.
    await machine.run('systemctl set-environment GOMAXPROCS=1');
    await machine.run('install -d -o etcd /var/lib/etcd');
    for (const name of names) {
      await machine.run(`cat > /etc/systemd/system/etcd-${name}.service`, unitOf(name));
    }
    await machine.run('systemctl enable --now etcd-n1 etcd-n2 etcd-n3');
    await machine.startWriter(endpointsEnv);
  });

  afterAll(() => machine.end());

  test('S14: is not adopted while another member is down', async () => {
    await machine.run('systemctl stop etcd-n3');
    const output = await machine.fails(
      'e2d adopt --yes --cluster-name n1 --data-dir /var/lib/etcd/n1',
    );
    expect(output).toContain(
      'member n3 is unhealthy, and only one member may be down at a time (S14)',
    );
    await machine.run('test ! -e /etc/e2d/n1.yaml; systemctl start etcd-n3');
  });

  test('finds the unit of a stopped etcd, and refuses a locked database or a directory hidden from the service', async () => {
    const adopt = (name: string, directory = `/var/lib/etcd/${name}`) =>
      `e2d adopt --dry-run --cluster-name ${name} --data-dir ${directory}`;
    await machine.run(`systemctl stop etcd-n3; cd /etc/systemd/system
      sed -n 's/^Environment=//p' etcd-n3.service | tr ' ' '\\n' > /etc/default/etcd-n3
      sed -i 's|^Environment=.*|EnvironmentFile=-/etc/default/%p|' etcd-n3.service
      systemctl daemon-reload`);
    expect(await machine.run(adopt('n3'))).toContain(
      'Disable etcd-n3.service, which would otherwise start this etcd',
    );
    // Simulates the lock of an etcd in a container, whose flags e2d cannot see.
    const locked = `flock /var/lib/etcd/n3/member/snap/db sh -c '! ${adopt('n3')}'`;
    expect(await machine.run(`${locked} 2>&1`)).toContain('has the database in /var/lib/etcd/n3');
    await machine.run('cp -a /var/lib/etcd/n3 /var/tmp/n4');
    const hidden = await machine.fails(adopt('n4', '/var/tmp/n4'));
    expect(hidden).toContain('the e2d service has no access to /var/tmp');
    await machine.run('systemctl start etcd-n3; rm -r /var/tmp/n4');
  });

  test.each([
    ['did not answer the JSON gateway', '--enable-grpc-gateway=false'],
    ['cannot start', `--listen-peer-urls=http://${hosts.n2}:2380`],
  ])('S27, S32: returns to its unit if, under e2d, it %s', async (problem, flag) => {
    await machine.run('mkdir -p /opt/odd; cat > /opt/odd/etcd', oddEtcd(flag));
    await machine.run(`chmod 755 /opt/odd /opt/odd/etcd; ln -sf /usr/local/bin/etcd?* /opt/odd
      until ${endpointsEnv} etcdctl endpoint health; do sleep 1; done`);
    const output = await machine.fails(
      'e2d adopt --yes --cluster-name n1 --data-dir /var/lib/etcd/n1 --etcd-bin-dir /opt/odd',
    );
    expect(output).toContain(`was reversed: under e2d, etcd ${problem}`);
    await machine.run(`systemctl is-enabled etcd-n1; systemctl is-active etcd-n1
      test ! -e /etc/e2d/n1.yaml; test ! -e /var/lib/etcd/n1/e2d
      curl -fs -d '{"key":"YQ=="}' http://${hosts.n1}:2379/v3/kv/put`);
    await machine.fails('systemctl is-enabled e2d@n1 || systemctl is-active e2d@n1');
  });

  test('is adopted one member at a time, and a killed adoption can be repeated', async () => {
    const before = await listMembers();
    const adopt = (name: string) =>
      `e2d adopt --yes --cluster-name ${name} --data-dir /var/lib/etcd/${name} 2>&1`;
    await machine.run('mkdir /opt/killing; cat > /opt/killing/systemctl', killingSystemctl);
    await machine.run('chmod +x /opt/killing/systemctl');
    // This service depends on etcd and would stop with it.
    await machine.run('cat > /etc/systemd/system/client.service', clientUnit);
    await machine.run('systemctl start client');
    expect(await machine.fails(adopt('n1'))).toContain(
      'client.service would stop together with etcd-n1.service',
    );
    await machine.run('systemctl stop client; rm /etc/systemd/system/client.service');
    await machine.run('systemctl daemon-reload');
    for (const name of ['n1', 'n2']) {
      expect(await machine.run(adopt(name))).toContain(`e2d now manages ${name}.`);
      await machine.hasWritten(5);
    }
    // Another supervisor would keep restarting etcd after the adoption.
    const monit = 'while sleep 0.1; do systemctl start etcd-n3; done';
    await machine.run(`systemd-run --unit monit bash -c '${monit}'`);
    expect(await machine.fails(adopt('n3'))).toContain('or something restarted it');
    await machine.fails('systemctl is-active e2d@n3');
    await machine.run('systemctl stop monit');
    // S18: the adoption can be killed after any step.
    for (const step of ['daemon-reload', 'disable', 'enable']) {
      await machine.fails(`PATH=/opt/killing:$PATH KILLED_AFTER=${step} ${adopt('n3')}`);
    }
    // If the session closes or the operator presses Ctrl-C while etcd is stopped, e2d still takes
    // over.
    const interrupted = 'PATH=/opt/killing:$PATH KILLED_AFTER=enable SIGNALS="HUP INT"';
    await machine.fails(`${interrupted} ${adopt('n3')}`);
    await machine.run('e2d status --cluster-name n3 --wait');
    expect(await machine.run(adopt('n3'))).toContain('n3 is already managed by e2d');
    await machine.run('! systemctl is-enabled etcd-n1 etcd-n2 etcd-n3');
    expect(await listMembers()).toBe(before);
    expect(await machine.lostWrites(endpointsEnv)).toBe('');
    const statusOutput = await machine.run(
      'e2d status --cluster-name n2 --wait; e2d status --cluster-name n2',
    );
    expect(statusOutput).toContain('healthy (3 of 3 voters healthy)');
    expect(statusOutput).not.toContain('its e2d is down');
  });

  test('is released without a restart, and the remaining unit restarts it after a crash', async () => {
    const keys = '--cluster-name n1 --dry-run --remove-keys';
    expect(await machine.fails(`e2d release ${keys}`)).toContain(
      'while e2d is running on n2 and n3',
    );
    // S23: e2d checks what the kubelet would start before it stops etcd.
    const toKubelet = 'e2d release --dry-run --cluster-name n1 --manifest /etc/pods/manifests/a';
    expect(await machine.fails(toKubelet)).toMatch(/\/etc\/pods\/a\.before-e2d, .* does not exist/);
    await machine.run('mkdir /etc/pods; echo image: etcd:3.4.13-0 > /etc/pods/a.before-e2d');
    expect(await machine.fails(toKubelet)).toContain('etcd 3.4.13 cannot read it (S23)');
    const before = await pidOf('n1');
    for (const name of ['n3', 'n2', 'n1']) {
      const last = name === 'n1' ? '--remove-keys' : '';
      await machine.run(`e2d release --cluster-name ${name} --unit etcd-${name} --yes ${last}`);
    }
    expect(await pidOf('n1')).toBe(before);
    expect(await machine.run(`${endpointsEnv} etcdctl get --prefix /_e2d`)).toBe('');
    await machine.fails('systemctl is-active e2d@n1 e2d@n2 e2d@n3');
    await machine.run(`kill -KILL ${before}`);
    await waitUntil(async () => (await pidOf('n1').catch(() => before)) !== before, {
      what: 'the unit has started etcd again',
      withinMs: 30_000,
    });
    await machine.hasWritten(5);
    // The other two members can take those writes while n1 is still starting.
    await machine.run(`until ${endpointsEnv} etcdctl endpoint health; do sleep 1; done`);
    // Adopt again, now from the units that wait alongside the running etcd of n2 and n3.
    const other = await pidOf('n2');
    const again = await machine.run('e2d adopt --yes --cluster-name n2');
    expect(again).toContain('Disable etcd-n2.service, which would otherwise start this etcd');
    expect(again).toContain('etcd keeps running without a restart');
    expect(await pidOf('n2')).toBe(other);
    expect(await machine.lostWrites(endpointsEnv)).toBe('');
  });
});
