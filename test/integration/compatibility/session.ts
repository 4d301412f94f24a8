import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { request as httpsRequest } from 'node:https';
import { dirname, join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { findCommand } from '../../../src/cli/run-cli.ts';
import { TestCluster } from '../../support/cluster.ts';
import { type Output, testedE2d } from '../../support/test-node.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { readFixture } from '../../unit/compatibility/releases.ts';
import { callE2dIn, deadlineMs, exchange, requestLocalNode, runProgram } from './clients.ts';
import { type Fields, jsonFields, metricFields } from './fields.ts';

/** The result of a request. `status` is an exit code or an HTTP status, and 0 for the admin API. */
export interface Response {
  readonly status: number | null;
  readonly body: string;
  readonly stderr?: string;
}

const parsers = {
  json: ({ body }: Response) => jsonFields(JSON.parse(body)),
  'json-lines': ({ body }: Response) => jsonFields(JSON.parse(`[${body.trim().split('\n')}]`)),
  metrics: ({ body }: Response) => metricFields(body),
  text: ({ body }: Response) => ({ text: body }),
  error: ({ stderr = '' }: Response) => ({ code: /^code: (\w+)$/m.exec(stderr)?.[1] ?? 'none' }),
  none: () => ({}),
};

export function fieldsOf(response: Response, format: keyof typeof parsers): Fields {
  return parsers[format](response);
}

/** A running node with TLS, a backup store and every listener, and a client for each of them. */
export class Session {
  readonly #cluster: TestCluster;
  readonly #program: readonly string[];
  readonly #directory: string;
  readonly #host: string;
  readonly #variables: Record<string, string> = {};
  readonly #succeeded = new Set<unknown>();

  constructor(program = testedE2d) {
    const flags = ['--config', 'e2d.yaml'];
    this.#cluster = new TestCluster({ size: 1, tls: {}, defaultTimeouts: true, flags });
    this.#program = program;
    this.#directory = dirname(this.#node.dataDir);
    this.#host = this.#node.host;
  }

  get #node() {
    return this.#cluster.node(0);
  }

  /** Starts the node with these config keys, and waits for its first snapshot. */
  async start(settings: Record<string, string>): Promise<void> {
    const store = join(this.#directory, 'store');
    mkdirSync(store);
    const tlsFlags = this.#cluster.tls!.flagsFor(this.#host).join('\n');
    const config = {
      ...Object.fromEntries([...tlsFlags.matchAll(/^--(.+)\n(.+)$/gm)].map((m) => m.slice(1))),
      host: this.#host,
      'data-dir': 'data',
      'client-addr': `${this.#host}:2379`,
      'snapshot-backup-url': `file://${store}`,
      ...settings,
    };
    this.#variables['HOST'] = this.#host;
    writeFileSync(join(this.#directory, 'e2d.yaml'), this.#expand(JSON.stringify(config)));
    this.#node.program = this.#program;
    this.#node.start();
    const { cluster, snapshots } = await waitUntil(
      async () => {
        const { result } = JSON.parse((await this.send('socket {"method":"status"}')).body);
        return result.snapshots.last !== null && result;
      },
      { what: 'the node takes a snapshot', withinMs: deadlineMs, explain: () => this.explain() },
    );
    this.#variables['LINEAGE'] = cluster.lineage;
    this.#variables['SNAPSHOT'] = snapshots.last.id;
    await this.#writeKeys();
  }

  /**
   * Sends one request: `e2d ARGS`, `GET PATH`, `POST PATH`, `socket JSON` (the local admin API),
   * `remote JSON` (the same over TLS), or `log` (the node's log so far).
   */
  async send(request: string): Promise<Response> {
    const [kind, ...words] = this.#expand(request).split(' ');
    const rest = words.join(' ');
    // Node.js may print warnings of its own between the lines of the log.
    if (kind === 'log') return { status: 0, body: this.#node.log.match(/^\{.*\}$/gm)!.join('\n') };
    if (kind === 'GET' || kind === 'POST') return this.#http(kind, rest);
    if (kind === 'socket' || kind === 'remote') return this.#admin(kind, JSON.parse(rest));
    const { code, stdout, stderr } = await this.#run(words);
    // The node restore-tests its first snapshot, and two results for one snapshot in the same
    // second collide. So later requests use the snapshot that the session saved.
    if (code === 0 && rest.startsWith('snapshot save') && !rest.includes('--output')) {
      this.#variables['SNAPSHOT'] = JSON.parse(stdout).record.id;
    }
    return { status: code, body: stdout.replaceAll(this.#host, '$HOST'), stderr };
  }

  explain(): Promise<string> {
    return this.#node.explain();
  }

  destroy(): Promise<void> {
    return this.#cluster.destroy();
  }

  /** A process is expensive, so a command that has succeeded as one is then called directly. */
  async #run(args: string[]): Promise<Output> {
    const command = findCommand(args);
    if (this.#program === testedE2d && this.#succeeded.has(command)) {
      const { exit, out, err } = await callE2dIn(this.#directory, ...args);
      return { code: exit, stdout: out, stderr: err };
    }
    const output = await runProgram([...this.#program, ...args], this.#directory);
    if (output.code === 0) this.#succeeded.add(command);
    return output;
  }

  /** Gives the backup commands a change to find, and the `db` commands a namespace. */
  async #writeKeys(): Promise<void> {
    const { gateway } = this.#node;
    const utf8 = (bytes: string) => Buffer.from(bytes, 'latin1').toString();
    for (const { key, value } of readFixture('3c31f5e0', 'contents.json').node.keys) {
      if (key.startsWith('/e2db/')) await gateway.put(utf8(key), utf8(value), deadlineMs);
    }
    const revision = await gateway.put('/greeting', 'hello', deadlineMs);
    this.#variables['REVISION'] = String(revision);
    this.#variables['EARLIER'] = String(revision - 1);
  }

  #expand(text: string): string {
    return text.replace(/\$([A-Z]+)/g, (all, name) => this.#variables[name] ?? all);
  }

  #read(path: string): string {
    return readFileSync(join(this.#directory, path), 'utf8');
  }

  /** An earlier request of the recording issues this certificate with `e2d pki issue`. */
  #operator() {
    const ca = this.#read('../tls/ca.crt');
    return { host: this.#host, ca, cert: this.#read('alice.crt'), key: this.#read('alice.key') };
  }

  async #http(method: string, path: string): Promise<Response> {
    const signal = AbortSignal.timeout(deadlineMs);
    const options = { ...this.#operator(), port: 7982, method, path, signal, agent: false };
    const response = await new Promise<Response>((resolve, reject) => {
      httpsRequest(options, (answer) => {
        readText(answer).then((body) => resolve({ status: answer.statusCode!, body }), reject);
      })
        .on('error', reject)
        .end();
    });
    if (method === 'POST' && response.status === 200) {
      this.#variables['BACKUP'] = JSON.parse(response.body).filename;
    }
    return response;
  }

  async #admin(kind: 'socket' | 'remote', request: object): Promise<Response> {
    const body =
      kind === 'socket'
        ? await requestLocalNode(this.#node.dataDir, request)
        : await exchange(connectTls({ ...this.#operator(), port: 7981 }), request);
    return { status: 0, body };
  }
}
