import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bootBlocker } from '../../../support/booted-machine.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { AdoptingMachine } from '../adoption/adopting-machine.ts';
import { issueCertificates, startKubelet } from '../adoption/kubelet.ts';
import { killAfterEachStep, killAfterStep } from './kill-after-each-step.ts';

const blocker = bootBlocker();
const names = ['n1', 'n2', 'n3'];
/** n4, the new machine, demands certificates from its peers. */
const urlOf = (name: string, port = 2379) =>
  `http${name === 'n4' && port === 2380 ? 's' : ''}://127.0.0.1${name.slice(1)}:${port}`;
const pki = '/var/lib/etcd/pki';
const peerTls = {
  'peer-cert-file': `${pki}/n4.crt`,
  'peer-key-file': `${pki}/n4.key`,
  'peer-trusted-ca-file': `${pki}/ca.crt`,
  'peer-client-cert-auth': 'true',
};
const endpoints = names.map((name) => urlOf(name)).join();
const cluster = names.map((name) => `${name}=${urlOf(name, 2380)}`).join();
const store = '--snapshot-backup-url file:///var/backups/etcd';
const restore = `e2d restore --unmanaged ${store}`;

const flagsOf = (name: string, members = cluster) =>
  Object.entries({
    name,
    'data-dir': `/var/lib/etcd/${name}`,
    ...(name === 'n2' && { 'wal-dir': '/srv/wal/n2' }),
    ...(name === 'n4' && peerTls),
    'listen-client-urls': urlOf(name),
    'advertise-client-urls': urlOf(name),
    'listen-peer-urls': urlOf(name, 2380),
    'initial-advertise-peer-urls': urlOf(name, 2380),
    'initial-cluster': members,
  });
const argsOf = (name: string, members?: string) =>
  flagsOf(name, members).map(([flag, value]) => `--${flag}=${value}`);

/** Each member has its flags in another place: in arguments, in variables, or in a file. */
const settings: Record<string, string> = {
  n1: `ExecStart=/usr/local/bin/etcd ${argsOf('n1').join(' ')}`,
  n2: 'EnvironmentFile=/etc/default/etcd-n2\nExecStart=/usr/local/bin/etcd $DAEMON_ARGS',
  n3: 'ExecStart=/usr/local/bin/etcd --config-file /etc/etcd-n3.yaml',
};
const unitOf = (setting = '') =>
  `[Service]\nUser=etcd\nRestart=always\n${setting}\n[Install]\nWantedBy=basic.target\n`;

const podOf = (command: readonly string[]) => `spec:
  volumes: [{ name: data, hostPath: { path: /var/lib/etcd } }]
  containers:
  - command:
${command.map((word) => `    - ${word}\n`).join('')}    image: example.org/etcd:VERSION-0
    volumeMounts: [{ name: data, mountPath: /var/lib/etcd }]
`;

/** The tests run in order on one cluster, which "e2d backup" backs up. */
describe.skipIf(blocker !== null)(`e2d restore --unmanaged (${blocker ?? 'real'})`, () => {
  let machine: AdoptingMachine;
  /** The restore point of the tests after the first, with its keys. */
  let point: { readonly name: string; readonly lineage: string; readonly keys: unknown };

  const get = async (name: string, flags: string) =>
    JSON.parse(await machine.run(`etcdctl --endpoints ${urlOf(name)} get ${flags} -w json`));
  const keysAt = async (name: string, revision: number) =>
    (await get(name, `--prefix '' --rev ${revision}`)).kvs;
  const revisionNow = async (): Promise<number> => (await get('n1', 'any')).header.revision;
  const untilServing = (urls = endpoints) =>
    machine.run(`until etcdctl --endpoints ${urls} endpoint health; do sleep 0.3; done`);
  const finalRevisionIn = (output: string) =>
    Number(/starting at revision (\d+)/.exec(output)?.[1]);

  /** Starts a command that keeps running, as in a terminal of its own. */
  async function start(command: string) {
    const log = await machine.run('mktemp');
    const exited = machine.run(`${command} > ${log} 2>&1 || { cat ${log}; false; }; cat ${log}`);
    exited.catch(() => undefined);
    const printed = (pattern: RegExp) =>
      waitUntil(async () => pattern.exec(await machine.run(`cat ${log}`))?.[0], {
        what: `"${command}" prints ${pattern}`,
        withinMs: 60_000,
        everyMs: 500,
      });
    return { exited, printed };
  }

  /** Runs a restore until it times out waiting for other members. Stopping etcd may time out too. */
  async function untilItWaits(command: string): Promise<string> {
    let output = '';
    do output += `\n${await machine.fails(`${command} --wait 1s`)}`;
    while (/has passed. Waiting for the etcd(?!.*has passed)/s.test(output));
    return output;
  }
  const forOthers = /(?<=^ {2})e2d restore .*/m;

  beforeAll(async () => {
    machine = await AdoptingMachine.boot();
    await machine.run(`systemctl set-environment GOMAXPROCS=1
      install -d -o etcd /var/lib/etcd /srv/wal /var/backups/etcd`);
    const variables = flagsOf('n2').map(
      ([flag, value]) => `ETCD_${flag.toUpperCase().replaceAll('-', '_')}="${value}"\n`,
    );
    await machine.run('cat > /etc/default/etcd-n2', variables.join(''));
    await machine.run('cat > /etc/etcd-n3.yaml', JSON.stringify(Object.fromEntries(flagsOf('n3'))));
    for (const name of names)
      await machine.run(`cat > /etc/systemd/system/etcd-${name}.service`, unitOf(settings[name]));
    await machine.run(`systemctl enable --now etcd-n1 etcd-n2 etcd-n3
      systemd-run --unit backup --setenv PATH=$PATH e2d backup --etcd-endpoints ${endpoints} \\
        ${store} --state-dir /var/lib/backup`);
    await machine.startWriter(`ETCDCTL_ENDPOINTS=${endpoints}`);
    await machine.run('e2d status --state-dir /var/lib/backup --wait');
  });

  afterAll(() => machine.end());

  test('rolls three members back under writes, although it is killed at every step', async () => {
    await machine.hasWritten(3);
    const revision = await revisionNow();
    const keys = await keysAt('n1', revision);
    const command = `${restore} --to-revision ${revision} --name n1`;
    const state = 'ls -A /var/lib/etcd/n1; systemctl show -p MainPID etcd-n1';
    const before = await machine.run(state);
    await machine.hasWritten(3);
    const refusal = await waitUntil(
      async () =>
        (await machine.fails(command)).match(/^Restore point: (\S+).*? lineage (\S+).*/ms),
      { what: 'the backup has the revision', withinMs: 60_000, everyMs: 1_000 },
    );
    point = { name: refusal[1] ?? '', lineage: refusal[2] ?? '', keys };
    expect(refusal[0]).toContain(`${keys.length} keys, `);
    expect(refusal[0]).toContain('Cannot ask for confirmation');
    expect(await machine.run(state)).toBe(before);

    const first = await start(`${command} --yes`);
    const printed = await first.printed(forOthers);
    await first.printed(/Waiting for n2 .* and n3 .* to stop/);
    expect(await machine.fails(`${command} --yes`)).toContain('Another e2d is restoring');
    const third = await start(`${printed} --name n3`);
    await third.printed(/Waiting for n2 [^)]*\) to stop/);
    await machine.fails('systemctl start etcd-n1');
    const second = await killAfterEachStep(
      machine,
      `${printed} --name n2`,
      `case $step in stopped | cleared | /var/lib/etcd/n2/member* | /srv/wal/*)
        if systemctl start etcd-n2; then exit 1; fi
        code=0; timeout 20 etcd ${argsOf('n2').join(' ')} || code=$?
        test $code = 1 -o $code = 2
      esac 2> /dev/null`,
    );
    expect(second.steps).toEqual(
      expect.arrayContaining(['built', 'confirmed', 'stop', 'cleared', 'start', 'finished']),
    );
    const output = await first.exited;
    await third.exited;
    expect(output).toContain(`Restored ${keys.length} keys from ${point.name} on n1`);
    const finalRevision = finalRevisionIn(output);
    expect(finalRevision).toBeGreaterThan(revision + 10 ** 9);
    await untilServing();
    for (const name of names) expect(await keysAt(name, finalRevision)).toEqual(keys);
    await machine.hasWritten(3);
    const strangers = 'find /var/lib/etcd/n?/member /srv/wal/n2/*.wal ! -user etcd';
    expect(await machine.run(strangers)).toBe('');

    const pid = await machine.run('systemctl show --value -p MainPID etcd-n1');
    for (const same of [`${command} --yes`, `${printed} --name n1`])
      expect(await machine.run(same)).toContain('n1 was already restored');
    expect(await machine.run('systemctl show --value -p MainPID etcd-n1')).toBe(pid);

    await machine.run(`until e2d snapshot list --json ${store} |
        grep '"lineage"' | grep -v ${point.lineage}; do sleep 0.5; done
      e2d status --state-dir /var/lib/backup --wait; systemctl stop backup`);

    // The way back, as printed.
    const callOff = /on every member: (.*)/.exec(output)?.[1] ?? '';
    expect(await machine.run(`${callOff} --dry-run`)).toMatch(
      /, at revision \d+\.\nWill be discarded: .* [1-9]\d* writes since the restore at /,
    );
    const alone = await untilItWaits(`${callOff} --yes`);
    await machine.run(/keep the restored data instead, run: (.*)/.exec(alone)?.[1] ?? 'false');
    await untilServing();
    expect(await keysAt('n1', finalRevision)).toEqual(keys);
    await machine.run('systemctl stop etcd-n2 etcd-n3');
    const unconfirmed = await machine.fails(`${callOff} --yes`);
    expect(unconfirmed).toContain('n2 and n3 may still have the restored data');
    const confirmed = /then run: (.*)/.exec(unconfirmed)?.[1] ?? 'false';
    await Promise.all(names.map((name) => machine.run(confirmed.replace('n1', name))));
    await untilServing();
    expect(await revisionNow()).toBeLessThan(10 ** 9);
    for (const name of names)
      expect((await get(name, "--prefix ''")).count).toBeGreaterThan(keys.length + 2);
  });

  test('restores over empty members, and keeps a member stopped across a reboot', async () => {
    await machine.run(`systemctl kill -s KILL etcd-n1 etcd-n2 etcd-n3; systemctl stop etcd-n1 etcd-n2 etcd-n3
      rm -r /var/lib/etcd/n? /srv/wal/n2; systemctl start etcd-n1 etcd-n2 etcd-n3`);
    await machine.hasWritten(3);
    const command = `${restore} ${point.name} --name n1 --yes`;
    const unfinished = await untilItWaits(command);
    expect(unfinished).toContain("few or none of the backup's keys");
    expect(unfinished).toContain('restore of n1 is not finished');
    await machine.reboot();
    await machine.fails('systemctl is-active etcd-n1');
    const status = await machine.fails('e2d status --state-dir /var/lib/backup');
    const resume = /restore of n1 on this machine is not finished.* run: (.*)/.exec(status)?.[1];
    expect(await machine.run(`${resume} --dry-run`)).toContain('Continuing the restore');
    await untilServing(urlOf('n2'));
    await machine.startWriter(`ETCDCTL_ENDPOINTS=${urlOf('n2')},${urlOf('n3')}`);

    const first = await start(command);
    const printed = await first.printed(forOthers);
    expect(printed).toBe(forOthers.exec(unfinished)?.[0]);
    // By mistake, the second member starts a restore of its own.
    const mistake = await untilItWaits(command.replace('n1', 'n2'));
    // The settings of a stopped member come from its unit.
    await machine.run('systemctl stop etcd-n3');
    await first.printed(/Waiting for quorum. Run the command above on n2 .* and n3/);
    const oldData = /old data will be kept in (\S+)/.exec(mistake)?.[1];
    expect(await machine.run(`${printed} --name n2`)).toContain(`old data is in ${oldData}`);
    await first.exited;
    await machine.run(`${printed} --name n3`);
    for (const name of names)
      expect(await keysAt(name, finalRevisionIn(unfinished))).toEqual(point.keys);

    await machine.stopWriter();
    await machine.run('systemctl stop etcd-n3; rm -r /var/lib/etcd/n3');
    expect(await machine.fails(`${printed} --name n3`)).toContain('has already restored n3');
    const low = printed.replace(/(?<=--final-revision )\d+/, '2');
    expect(await machine.fails(`${low} --name n3`)).toContain('is not above the restored revision');
  });

  test('S2: restores on a new machine only with the lineage', async () => {
    await machine.run(`systemctl disable --now etcd-n1 etcd-n2 etcd-n3
      rm -r /var/lib/etcd /etc/systemd/system/etcd-n?.service`);
    const alone = `n4=${urlOf('n4', 2380)}`;
    const unit = unitOf(`ExecStart=/usr/local/bin/etcd ${argsOf('n4', alone).join(' ')}`);
    await machine.run('cat > /etc/systemd/system/etcd.service; systemctl daemon-reload', unit);
    const command = `${restore} ${point.name} --yes`;
    expect(await machine.fails(command)).toContain("put back the cluster's saved certificates");
    await machine.run(`${issueCertificates(pki, 'ca', { n4: '127.0.0.14' })} chown -R etcd ${pki}`);
    const flag = /alone, add (.*)\./.exec(await machine.fails(command))?.[1];
    expect(await machine.fails(`${command} ${flag} --lineage latest`)).toContain(
      `is of lineage ${point.lineage}, but --lineage names`,
    );
    const refusal = await machine.fails(`${command} ${flag}`);
    expect(refusal).toContain('n1, n2 and n3 may still have the old data');
    expect(refusal).toContain('--yes requires --lineage');
    await machine.run('test ! -e /var/lib/etcd/n4');
    const output = await machine.run(/then run: (.*)/.exec(refusal)?.[1] ?? 'false');
    expect(output).toContain('etcd is serving.');
    expect(await keysAt('n4', finalRevisionIn(output))).toEqual(point.keys);
  });

  test('S28: is called off while it waits for a cluster that keeps running', async () => {
    const original = argsOf('n1', `n1=${urlOf('n1', 2380)}`).join(' ');
    await machine.run(`systemd-run --unit original /usr/local/bin/etcd ${original}
      etcdctl --endpoints ${urlOf('n4')} put kept 1`);
    await untilServing(urlOf('n1'));
    const unfinished = await untilItWaits(
      `${restore} ${point.name} --name n4 --again --yes --lineage ${point.lineage}`,
    );
    expect(unfinished).toContain('Waiting for n1');
    const callOff = /old data, run: (.*)/.exec(unfinished)?.[1] ?? 'false';
    const typing = (word: string) => `: > /run/screen
      { until grep -qE 'to confirm|^Script done' /run/screen; do sleep 0.2; done; echo ${word}; } |
        script -qefc '${callOff}' /run/screen`;
    expect(await machine.fails(typing('yes'))).toContain('did not match "call-off"');
    await machine.run(`${typing('call-off')}; systemctl stop original`);
    await untilServing(urlOf('n4'));
    expect((await get('n4', 'kept')).count).toBe(1);
  });

  test('S28: names a way out if its data is deleted, and survives an etcd started by hand', async () => {
    const data = '/var/lib/etcd/n4';
    const startByHand = `rm -rf ${data}/proxy /etc/systemd/system/etcd.service.d
      systemctl daemon-reload; systemctl start etcd`;
    const flags = `--name n4 --yes --lineage ${point.lineage}`;
    const command = `${restore} ${point.name} ${flags}`;
    // The running etcd does not have this flag yet.
    const edit = (script: string) =>
      machine.run(`sed -i '${script}' /etc/systemd/system/etcd.service; systemctl daemon-reload`);
    await edit('/^ExecStart/s/$/ --force-new-cluster/');
    expect(await machine.fails(command)).toContain('configured with --force-new-cluster, which');
    await edit('s/ --force-new-cluster//');
    await killAfterStep(machine, command, 'confirmed');
    expect(await machine.run(`${command} --dry-run`)).toMatch(/Continuing.*\nIt restores \d+ keys/);
    await machine.run(`mv ${data}/member /var/lib/etcd/lost`);
    const afterLoss = `${command} --dry-run --initial-cluster n4=${urlOf('n4', 2380)} 2>&1`;
    expect(await machine.run(afterLoss)).toContain('This replaces the unfinished restore');
    await machine.run(`mkdir -p ${data}/member/snap; echo damaged > ${data}/member/snap/db`);
    expect(await machine.run(afterLoss)).toContain('This replaces the unfinished restore');
    await machine.run(`rm -r ${data}/member; mv /var/lib/etcd/lost ${data}/member`);
    await killAfterStep(machine, command, 'stopped');
    await machine.run(`rm -r ${data}/.e2d-restore/member*`);
    const rebuild = /same data again, run: (.*)/.exec(await machine.fails(command))?.[1] ?? 'false';
    for (const step of ['confirmed', 'cleared']) await killAfterStep(machine, rebuild, step);
    await machine.run(startByHand);
    await untilServing(urlOf('n4'));
    const output = await killAfterStep(machine, rebuild, 'installed');
    expect(output).toContain('Stopping etcd.');
    await machine.run(startByHand);
    await untilServing(urlOf('n4'));
    const finalRevision = Number(/--final-revision (\d+)/.exec(rebuild)?.[1]);
    expect(await keysAt('n4', finalRevision)).toEqual(point.keys);

    // S5: the record does not say that this data has served.
    await machine.run(`etcdctl --endpoints ${urlOf('n4')} put served 1; systemctl restart etcd`);
    await untilServing(urlOf('n4'));
    const preview = await machine.run(`${command} --again --dry-run 2>&1`);
    expect(finalRevisionIn(preview)).toBeGreaterThan(finalRevision + 1);
    expect(preview).not.toContain('right backup');
    await machine.run('e2d restore --unmanaged --name n4 --call-off --yes');
    await untilServing(urlOf('n4'));
    expect((await get('n4', 'kept')).count).toBe(1);
  });

  test('needs a stopped etcd under another supervisor', async () => {
    const etcd = `systemd-run --unit other --uid etcd /usr/local/bin/etcd ${argsOf('n4').join(' ')}`;
    await machine.run(`systemctl stop etcd; rm /etc/systemd/system/etcd.service
      systemctl daemon-reload; ${etcd}`);
    await untilServing(urlOf('n4'));
    await machine.run(`etcdctl --endpoints ${urlOf('n4')} put later 1`);
    const refusal = await machine.fails(
      `${restore} ${point.name} --again --yes --lineage ${point.lineage}`,
    );
    await machine.run('systemctl stop other');
    const command = /then run: (.*)/.exec(refusal)?.[1] ?? 'false';
    // Without a running cluster, it is unclear whether the data lists the current members.
    const flag = /machine's data, add (.*)\./.exec(await machine.fails(command))?.[1];
    expect(flag).toBe(`--initial-cluster n4=${urlOf('n4', 2380)}`);
    const output = await machine.run(`${command} ${flag}`);
    expect(output).toContain('Start etcd as before');
    await machine.run(etcd);
    await untilServing(urlOf('n4'));
    expect(await keysAt('n4', finalRevisionIn(output))).toEqual(point.keys);
    await machine.run('systemctl stop other');
  });

  test('stops and starts static pods, the API server first', async () => {
    const pods = {
      etcd: podOf(['etcd', ...argsOf('n4')]),
      'kube-apiserver': podOf(['kube-apiserver', '/dev/null', '-f']),
    };
    await machine.run('cp /usr/bin/tail /usr/local/bin/kube-apiserver');
    await startKubelet(machine);
    for (const [name, text] of Object.entries(pods)) {
      const version = process.env['TEST_ETCD_VERSION'] ?? '';
      await machine.run(
        `cat > /run/pod; cp /run/pod /etc/kubernetes/manifests/${name}.yaml`,
        text.replace('VERSION', version),
      );
    }
    await untilServing(urlOf('n4'));
    await machine.run(`etcdctl --endpoints ${urlOf('n4')} put later 1`);
    const refusal = await machine.fails(`${restore} ${point.name} --again`);
    expect(refusal).toContain('Members, as in the running cluster');
    const { output, steps } = await killAfterEachStep(
      machine,
      /then run: (.*)/.exec(refusal)?.[1] ?? 'false',
      'if [ $step = /etc/kubernetes/stopped-by-e2d/etcd.yaml ] && pgrep -x kube-apiserver; then exit 1; fi',
    );
    expect(steps).toContain('/etc/kubernetes/stopped-by-e2d/etcd.yaml');
    expect(await keysAt('n4', finalRevisionIn(output))).toEqual(point.keys);
    await machine.run('until pgrep -x kube-apiserver; do sleep 0.2; done');
  });

  test('refuses a member that e2d runs', async () => {
    await machine.run(`systemd-run --unit node --setenv PATH=$PATH e2d run --host 127.0.0.15 \\
        --data-dir /var/lib/node --state-dir /var/lib/node-state
      e2d status --wait --state-dir /var/lib/node-state`);
    expect(await machine.fails(`${restore} latest --data-dir /var/lib/node`)).toContain(
      'e2d runs the member in /var/lib/node',
    );
  });

  test('refuses k3s, and is named by the command without the flag', async () => {
    expect(await machine.fails(`e2d restore latest ${store}`)).toContain(
      `run: e2d restore latest ${store} --unmanaged`,
    );
    expect(
      await machine.fails(`${restore} latest --data-dir /var/lib/rancher/k3s/server/db/etcd`),
    ).toContain('k3s server --cluster-reset');
    expect(
      await machine.fails(`${restore} latest --data-dir /var/lib/rancher/rke2/server/db/etcd`),
    ).toContain('rke2-killall.sh');
  });
});
