import { resolve } from 'node:path';
import { BootedMachine } from '../../../support/booted-machine.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const project = resolve(import.meta.dirname, '../../../..');
const etcdBinDir = `${process.env['E2D_ETCD_BIN_DIR']}`;

/**
 * Writes to each member in turn, and records each write that etcd acknowledges. It reads etcdctl's
 * variables, but keeps its connections: a process and TLS handshakes for each write cost too much.
 */
const writer = `#!/usr/bin/env node
const { appendFileSync, readFileSync, writeFileSync } = require('node:fs');
const [ca, cert, key] = ['CACERT', 'CERT', 'KEY']
  .map((name) => process.env['ETCDCTL_' + name])
  .map((path) => path && readFileSync(path));
const { request } = require(ca ? 'node:https' : 'node:http');
const endpoints = process.env.ETCDCTL_ENDPOINTS.split(',');
function write(number) {
  const url = endpoints[number % endpoints.length] + '/v3/kv/put';
  request(url, { method: 'POST', ca, cert, key, signal: AbortSignal.timeout(5000) })
    .on('response', (response) => {
      if (response.resume().statusCode === 200) appendFileSync('/run/acknowledged', number + '\\n');
    })
    .on('error', () => {})
    .on('close', () => setTimeout(write, 200, number + 1))
    .end(JSON.stringify({ key: btoa('/written/' + number), value: btoa(number) }));
}
writeFileSync('/run/writer.pid', String(process.pid));
write(1);
`;

/** A machine running systemd, with e2d and its service installed as an administrator would. */
export class AdoptingMachine {
  readonly #machine: BootedMachine;

  private constructor(machine: BootedMachine) {
    this.#machine = machine;
  }

  static async boot(): Promise<AdoptingMachine> {
    const machine = await BootedMachine.boot();
    const home = '/usr/local/lib/e2d';
    await machine.copyParts(project, ['dist', 'package.json', 'docs/deploy'], home);
    await machine.run(`
      cp ${etcdBinDir}/etcd* /usr/local/bin
      ln -s ${home}/dist/src/cli/main.js /usr/local/bin/e2d
      chown -R root:root ${home}
      chmod -R a+rX ${home} /usr/local/bin/etcd*
      chmod a+x ${home}/dist/src/cli/main.js
      cp ${home}/docs/deploy/e2d@.service ${home}/docs/deploy/e2d.service /etc/systemd/system
      chmod 644 /etc/systemd/system/e2d*.service
      useradd --system --home-dir /var/lib/e2d --shell /usr/sbin/nologin e2d
      id etcd || useradd --system --home-dir /var/lib/etcd --shell /usr/sbin/nologin etcd
      install -d -m 0750 -g e2d /etc/e2d`);
    return new AdoptingMachine(machine);
  }

  /** Runs a shell script on the machine and returns its output. */
  run(lines: string, input = ''): Promise<string> {
    return this.#machine.run(`export PATH=/usr/local/bin:$PATH\n${lines}`, input);
  }

  /** Copies a file to the machine. */
  copy(from: string, to: string): Promise<void> {
    return this.#machine.copy(from, to);
  }

  /** Runs a script that is expected to fail, and returns its stdout and stderr. */
  async fails(lines: string): Promise<string> {
    return this.run(`! { ${lines}; } 2>&1`);
  }

  /** Starts writing once every member is healthy. `variables` name the cluster for `etcdctl`. */
  async startWriter(variables: string): Promise<void> {
    await this.run(`until ${variables} etcdctl endpoint health; do sleep 1; done`);
    await this.run('cat > /opt/write; chmod +x /opt/write', writer);
    await this.run(`${variables} setsid /opt/write > /dev/null 2>&1 < /dev/null &`);
    await this.hasWritten(10);
  }

  /** Stops the writer and forgets its writes. */
  async stopWriter(): Promise<void> {
    await this.run('kill -KILL "$(cat /run/writer.pid)"; rm /run/acknowledged');
  }

  /** Waits until `count` more writes are acknowledged. */
  async hasWritten(count: number): Promise<void> {
    const written = async () =>
      Number(await this.run('cat /run/acknowledged 2> /dev/null | wc -l'));
    const goal = (await written()) + count;
    await waitUntil(async () => (await written()) >= goal, {
      what: `${count} more writes are acknowledged`,
      withinMs: 60_000,
      everyMs: 500,
    });
  }

  /** Returns the acknowledged writes that etcd does not have, one per line. */
  lostWrites(variables: string): Promise<string> {
    return this.run(`cp /run/acknowledged /run/expected
      ${variables} etcdctl --command-timeout 60s get --prefix /written/ --print-value-only |
        sort > /run/found
      sort /run/expected | comm -23 - /run/found`);
  }

  reboot(): Promise<void> {
    return this.#machine.reboot();
  }

  end(): Promise<void> {
    return this.#machine.end();
  }
}
