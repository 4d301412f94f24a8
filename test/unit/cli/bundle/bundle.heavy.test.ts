import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { realHostEnvironment } from '../../../../src/base/config/host-environment.ts';
import { loadConfig } from '../../../../src/base/config/load-config.ts';
import { takeSegments } from '../../../../src/cli/bundle/collect-segments.ts';
import { readRecordedFiles } from '../../../../src/cli/bundle/serve-page.ts';
import { serveRemoteControl } from '../../../../src/node/admin-api/remote-server.ts';
import type { ControlMethods, ControlParameters } from '../../../../src/node/admin-api/requests.ts';
import { serveBundle } from '../../../../src/node/bundle/serve-bundle.ts';
import { callE2d, callE2dJson } from '../../../support/call-e2d.ts';
import { CertificateAuthority, type LeafOptions } from '../../../support/certificates.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { degraded } from '../status-example.ts';

const recordings = join(import.meta.dirname, '../../../replay/recordings/lost-disk');
const host = '127.0.0.1';
let directory: string;
let bundle: string;

beforeEach(() => {
  directory = temporaryDirectory('bundle');
  bundle = join(directory, 'incident.gz');
});

/** Creates the state directory of a stopped node from recordings, the newest last. */
function stateDirOf(name: string, ...logs: readonly string[]): string {
  const stateDir = join(directory, name);
  mkdirSync(join(stateDir, 'events'), { recursive: true, mode: 0o700 });
  for (const [index, log] of [name, ...logs].entries()) {
    const path = join(stateDir, 'events', `20260101T000000Z-${log}-0001.jsonl.gz`);
    copyFileSync(join(recordings, `${log}.jsonl.gz`), path);
    const modified = new Date(Date.now() - (logs.length - index + 2) * 3_600_000);
    utimesSync(path, modified, modified);
  }
  const slow = { level: 'warn', ts: new Date(), msg: 'took too long', request: 'key:"hunter"' };
  writeFileSync(join(stateDir, 'etcd.log'), `${JSON.stringify(slow)}\n`);
  return stateDir;
}

const collect = (name: string) => [
  'inspect',
  '--bundle',
  bundle,
  '--state-dir',
  join(directory, name),
];

describe('on a node whose e2d is down', () => {
  test('collects a private file that replays, and names the missing peers', async () => {
    stateDirOf('n1');
    const { exit, out } = await callE2d(...collect('n1'));
    expect(exit).toBe(0);
    expect(out).toContain('event logs of 1 of 3 nodes');
    expect(out).toContain(`e2d replay ${bundle}\n`);
    expect(out).toMatch(/No status: e2d is not running[\s\S]*Not collected: the admin API/);
    expect(statSync(bundle).mode & 0o777).toBe(0o600);
    expect(readdirSync(directory)).toEqual(['incident.gz', 'n1']);
    const content = gunzipSync(readFileSync(bundle)).toString();
    expect(content).not.toContain('hunter');
    const lines = content.trimEnd().split('\n');
    expect(lines.map((line) => JSON.parse(line))[1]).toMatchObject({ config: { name: 'n1' } });
    const replayed = await callE2d('replay', bundle);
    expect(replayed).toMatchObject({ exit: 0, err: '' });
    expect(replayed.out).toMatch(/Not collected[\s\S]*Z n1 .*→[\s\S]*n1: no decision differs/);
    expect(replayed.out).toContain('n1 etcd warn: took too long request=***');
    const json = await callE2d('replay', '--format', 'json', bundle);
    expect(JSON.parse(json.out)).toMatchObject({ ok: true, runs: [{ node: 'n1' }] });
    expect(json.err).toContain('Not collected');
  });

  test('overlapping bundles show an etcd warning once, with its repeats counted', async () => {
    const stateDir = stateDirOf('n1');
    const startMs = Date.now() - 600_000;
    const line = (afterMs: number, error = 'EOF') =>
      `${JSON.stringify({ level: 'warn', ts: new Date(startMs + afterMs), msg: 'slow', error })}\n`;
    const log = [line(0), line(0), line(5, 'timeout'), line(1_000), line(61_000)];
    writeFileSync(join(stateDir, 'etcd.log'), log.join(''));
    await callE2d(...collect('n1'));
    const copy = join(directory, 'copy.gz');
    copyFileSync(bundle, copy);
    const { out } = await callE2d('replay', bundle, copy);
    expect(out.match(/etcd warn: .*/g)).toEqual([
      `etcd warn: slow error=EOF (and 2 more until ${new Date(startMs + 1_000).toISOString()})`,
      'etcd warn: slow error=timeout',
      'etcd warn: slow error=EOF',
    ]);
  });

  test('--web takes several bundles and directories of event logs', async () => {
    stateDirOf('n1');
    await callE2d(...collect('n1'));
    const files = await readRecordedFiles([bundle, bundle, join(stateDirOf('n3'), 'events')]);
    const segment = '20260101T000000Z-n3-0001.jsonl.gz';
    expect(files.map(({ name }) => name)).toEqual(['incident.gz', 'incident.gz', segment]);
    const missing = await callE2d('replay', '--web', bundle, join(directory, 'none'));
    expect(missing).toMatchObject({
      exit: 2,
      err: expect.stringContaining('Cannot read the event log'),
    });
  });

  test('--since selects segments, but always the newest', async () => {
    stateDirOf('n2', 'n2-2');
    expect(await callE2dJson(...collect('n2'))).toHaveProperty('nodes.0.segments', 1);
    const longer = await callE2dJson(...collect('n2'), '--since', '1d', '--force');
    expect(longer).toHaveProperty('nodes.0.segments', 2);
  });

  test('replaces a file only with --force, and never a link', async () => {
    stateDirOf('n1');
    writeFileSync(bundle, 'earlier');
    const refused = await callE2d(...collect('n1'));
    expect(refused).toMatchObject({ exit: 1, err: expect.stringContaining('--force') });
    expect(readFileSync(bundle, 'utf8')).toBe('earlier');
    expect((await callE2d(...collect('n1'), '--force')).exit).toBe(0);
    expect(statSync(bundle).mode & 0o777).toBe(0o600);
    rmSync(bundle);
    symlinkSync(join(directory, 'n1', 'etcd.log'), bundle);
    expect((await callE2d(...collect('n1'), '--force')).err).toContain('not a regular file');
  });

  test.each([
    [[], 'Found nothing to collect'],
    [['--since', 'soon'], '--since "soon" must be'],
    [['--watch'], 'cannot be used with --watch'],
    [['--chart', 'backup'], 'cannot be used with --chart'],
    [['--bundle=-'], 'cannot write to standard output'],
    [['--client-cert', 'me.crt'], '--client-cert also needs --client-key'],
    [['--client-cert', 'typo.crt', '--client-key', 'me.key'], 'typo.crt cannot be used'],
    [['--client-cert', 'package.json', '--client-key', 'package.json'], 'not a PEM certificate'],
  ])('exits with 2 for an empty directory and %j', async (flags, message) => {
    const response = await callE2d(...collect('none'), ...flags);
    expect(response).toMatchObject({ exit: 2, err: expect.stringContaining(message) });
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe('through the admin API', () => {
  const authority = new CertificateAuthority();

  function file(name: string, text: string): string {
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  }

  function pair(name: string, options: LeafOptions) {
    const { certificate, key } = authority.issue(name, [host], options);
    return { certFile: file(`${name}.crt`, certificate), keyFile: file(`${name}.key`, key) };
  }

  function credentials(...organizations: string[]): readonly string[] {
    const { certFile, keyFile } = pair('client', { usages: ['client'], organizations });
    const ca = file('ca.crt', authority.certificate);
    return ['--ca-cert', ca, '--client-cert', certFile, '--client-key', keyFile];
  }

  async function startPeer(name: string, methods: ControlMethods) {
    const status = () => ({ ...degraded, node: { ...degraded.node, name, nodeId: name } });
    const caCertFile = file('ca.crt', authority.certificate);
    const server = await serveRemoteControl({
      host,
      port: 0,
      files: { caCertFile, ...pair(name, { usages: ['server'] }) },
      service: { methods: { status, ...methods } },
      // The peers share this process with the command, so a stall delays every handshake.
      limits: { unauthenticatedMs: 60_000 },
      onRejected: () => undefined,
      onProblem: () => undefined,
    });
    onTestFinished(() => server.close());
    return { address: `${host}:${server.port}`, close: () => server.close() };
  }

  async function bundleMethod(name: string, clockAheadMs = 0) {
    const given = Object.entries({ 'state-dir': stateDirOf(name), 'data-dir': directory }).map(
      ([option, text]) => ({ option, origin: option, text }),
    );
    const config = await loadConfig({ given, problems: [], warnings: [] }, realHostEnvironment());
    return async (request: ControlParameters) => {
      const response = await serveBundle(config, request);
      const receivedAtMs = response.receivedAtMs + clockAheadMs;
      return { ...response, receivedAtMs, answeredAtMs: response.answeredAtMs + clockAheadMs };
    };
  }

  test('a viewer gets one timeline, with skewed, older and unreachable peers named', async () => {
    stateDirOf('n1');
    const peers = [
      await startPeer('n3', { bundle: await bundleMethod('n3', 3_600_000) }),
      await startPeer('old', {}),
      await startPeer('odd', { bundle: () => ({ segments: 7 }) }),
      await startPeer('down', {}),
    ];
    await peers[3]?.close();
    const addresses = ['--peers', peers.map(({ address }) => address).join()];
    const summary = await callE2dJson(
      ...collect('n1'),
      ...addresses,
      '--timeout=1m',
      ...credentials('e2d:viewers'),
    );
    const warns = (pattern: RegExp) => ({ warnings: [expect.stringMatching(pattern)] });
    expect(summary['nodes']).toMatchObject([
      { name: 'n1', segments: 1 },
      { name: 'n3', segments: 1, etcdLogLines: 1, hasConfig: true, ...warns(/clock is .* ahead/) },
      { name: 'old', hasStatus: true, segments: 0, ...warns(/too old/) },
      { name: 'odd', hasStatus: true, segments: 0, ...warns(/unknown format/) },
      { source: peers[3]?.address, hasStatus: false, ...warns(/Connection refused/) },
    ]);
    expect(gunzipSync(readFileSync(bundle)).toString()).not.toContain('hunter');
    const { exit, out } = await callE2d('replay', bundle);
    expect(exit).toBe(0);
    expect(out).toMatch(/clock is[\s\S]*Z n1 [\s\S]*Z n3 [\s\S]*Z n1 /);
  });

  test('waits longer for a slow peer than other commands do, unless --timeout is given', async () => {
    stateDirOf('n1');
    const { address } = await startPeer('n3', { status: () => pause(3_100, degraded) });
    const args = [...collect('n1'), '--peers', address, ...credentials('e2d:viewers'), '--force'];
    expect((await callE2d(...args, '--timeout=100ms')).out).toContain('not respond within 0.1 s');
    expect(await callE2dJson(...args)).toHaveProperty('nodes.1.hasStatus', true);
  });

  test('a certificate without a role gets nothing', async () => {
    stateDirOf('n1');
    const { address } = await startPeer('n3', { bundle: await bundleMethod('n3') });
    const summary = await callE2dJson(...collect('n1'), '--peers', address, ...credentials());
    expect(summary['nodes']).toMatchObject([
      { name: 'n1' },
      {
        hasStatus: false,
        segments: 0,
        warnings: [expect.stringMatching(/grants no role\. .*e2d pki issue/)],
      },
    ]);
  });

  test('a warning names only the certificate flags that are missing', async () => {
    stateDirOf('n1');
    const peer = await startPeer('n3', {});
    const ca = credentials().slice(0, 2);
    const { out } = await callE2d(...collect('n1'), '--peers', peer.address, ...ca);
    expect(out).toContain('Pass --client-cert and --client-key.');
  });

  test('only event log segments can be requested', async () => {
    const method = await bundleMethod('n3');
    await expect(method({ segment: '../etcd.log' })).rejects.toThrow('no such event log segment');
  });
});

test('keeps the newest segments within the budget, and cuts off damaged lines', async () => {
  const logs: Record<string, string> = { c: '{}\n{"torn', b: '{}\n\0\0\n{}\n', a: '{}\n{}\n' };
  const read = async (name: string) => Buffer.from(logs[name] ?? '');
  const { segments, warnings } = await takeSegments(['c', 'b', 'a'], read, 20);
  expect(segments.map(({ name, content }) => `${name} ${content}`)).toEqual(['b {}\n', 'c {}\n']);
  expect(warnings.join()).toMatch(/b is damaged.*Omitted 1 event log segment: the size limit/);
});

describe('replay refuses a bundle', () => {
  const header = (fields: object) => {
    const valid = { version: 1, createdAt: '2026-01-01T00:00:00Z', sinceMs: 1, bytes: 3 };
    return `${JSON.stringify({ format: 'e2d-bundle', ...valid, ...fields })}\n`;
  };

  test.each([
    ['it is truncated', () => gzipSync(header({}))],
    ['damaged', () => gzipSync(`${header({})}{}\n`).subarray(0, -4)],
    ['the limit is', () => gzipSync(header({ bytes: 2 ** 40 }))],
    ['longer than its header says', () => gzipSync(header({}) + ' '.repeat(2 ** 24))],
    ['its header is damaged', () => gzipSync(header({ padding: ' '.repeat(2 ** 20) }))],
    ['with a newer e2d', () => gzipSync(header({ version: 2 }))],
    ['the record of node 1 is damaged', () => gzipSync(`${header({})}{}\n`)],
  ])('with exit code 2 and "%s"', async (message, content) => {
    writeFileSync(bundle, content());
    const refusal = { exit: 2, out: '', err: expect.stringContaining(message) };
    expect(await callE2d('replay', bundle)).toMatchObject(refusal);
    expect(await callE2d('replay', '--web', bundle)).toHaveProperty('exit', 2);
  });
});
