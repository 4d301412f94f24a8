import { spawn, spawnSync } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { constants } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { askNode } from '../../../src/cli/client/control-client.ts';
import { runCli } from '../../../src/cli/run-cli.ts';
import { type ControlServer, serveControl } from '../../../src/node/admin-api/control-server.ts';
import type { ControlMethod } from '../../../src/node/admin-api/requests.ts';
import { suspectingRun } from '../../support/inspect-example.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { waitUntil } from '../../support/wait-until.ts';

let directory = '';
let control: ControlServer | null = null;
const run = suspectingRun();
const inspect: ControlMethod = ({ since }) => run.report(since);

beforeEach(() => {
  directory = temporaryDirectory('inspect');
});
afterEach(async () => {
  await control?.close();
  control = null;
});

async function serve(methods: Readonly<Record<string, ControlMethod>>): Promise<void> {
  control = await serveControl(join(directory, 'e2d.sock'), methods);
}

/** Starts a server that is not e2d on the socket. It sends only `answer`, if there is one. */
async function startForeignServer(response?: string): Promise<() => Promise<void>> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined).resume();
    if (response !== undefined) socket.end(response);
  });
  await new Promise<void>((resolve) => server.listen(join(directory, 'e2d.sock'), resolve));
  return () => new Promise((resolve) => server.close(() => resolve()));
}

async function e2d(...args: readonly string[]) {
  const [out, err]: [string[], string[]] = [[], []];
  const exit = await runCli(['inspect', '--state-dir', directory, ...args], {
    out: (text) => out.push(text),
    err: (text) => err.push(text),
    errIsTerminal: false,
  });
  return { exit, out: out.join(''), err: err.join('') };
}

describe('e2d inspect', () => {
  test('draws a tree', async () => {
    await serve({ inspect });
    const { exit, out, err } = await e2d();
    expect({ exit, err }).toEqual({ exit: 0, err: '' });
    expect(out).toMatch(/^Node a, path restart-existing\n/);
    expect(out).toMatch(/├─ membership +● memberSuspected +4s/);
    expect(out).toBe(stripVTControlCharacters(out));
  });

  test('--format json prints the report unchanged', async () => {
    await serve({ inspect });
    const { out } = await e2d('--format', 'json');
    expect(JSON.parse(out)).toEqual(run.report());
  });

  test('--format mermaid marks the active states', async () => {
    await serve({ inspect });
    const { out } = await e2d('--format', 'mermaid', '--chart', 'backup');
    expect(out).toMatch(/^stateDiagram-v2\n/);
    const [, marked = ''] = /^ *class (\S+) active$/m.exec(out) ?? [];
    expect(marked.split(',').sort()).toEqual([
      'backup_active_aliveRecords_idle',
      'backup_active_changeLog_idle',
      'backup_active_restoreTests_idle',
      'backup_active_snapshots_idle',
      'backup_active_writer_inactive',
    ]);
  });

  test('--format dot marks the active states', async () => {
    await serve({ inspect });
    const { out } = await e2d('--format', 'dot', '--chart', 'member');
    expect(out).toMatch(/^digraph chart \{\n/);
    expect(out).toMatch(/id="state-member\.active\.quorum\.held", class="[^"]*active"/);
    expect(out).not.toMatch(/id="state-member\.active\.quorum\.lost", class="[^"]*active"/);
  });

  test('--format svg marks the active states in the picture', async () => {
    await serve({ inspect });
    const { exit, out, err } = await e2d('--format', 'svg', '--chart', 'member');
    expect({ exit, err }).toEqual({ exit: 0, err: '' });
    expect(out).toMatch(/^<svg /);
    expect(out).toMatch(/class="[^"]* active" data-state="member\.active\.quorum\.held"/);
    expect(out).not.toMatch(/active" data-state="member\.active\.quorum\.lost"/);
    expect(out).toContain('Node a at 1970-01-01T01:00:07.100Z');
  });

  test('several clients can inspect at the same time', async () => {
    await serve({ inspect });
    const all = await Promise.all(Array.from({ length: 8 }, () => e2d('--format', 'json')));
    expect(new Set(all.map(({ exit, out }) => `${exit} ${out.length}`)).size).toBe(1);
    expect(all[0]?.exit).toBe(0);
  });

  test('a request with "since" returns only later steps', async () => {
    await serve({ inspect });
    const path = join(directory, 'e2d.sock');
    const inspectSince = (since: number) =>
      askNode(path, { method: 'inspect', since }, { timeoutMs: 60_000 });
    const last = run.report().recent.at(-1);
    expect(await inspectSince((last?.lastSeq ?? 0) - 1)).toMatchObject({ recent: [last] });
    expect(await inspectSince(last?.lastSeq ?? 0)).toMatchObject({ recent: [] });
    await expect(inspectSince(-1)).rejects.toMatchObject({ code: 'E2D_CONTROL_REFUSED' });
  });

  test('an aborted request rejects immediately', async () => {
    const close = await startForeignServer();
    const path = join(directory, 'e2d.sock');
    const controller = new AbortController();
    const pending = askNode(
      path,
      { method: 'inspect' },
      { timeoutMs: 60_000, signal: controller.signal },
    );
    setImmediate(() => controller.abort(new Error('enough')));
    await expect(pending).rejects.toThrow('enough');
    await expect(
      askNode(path, { method: 'inspect' }, { timeoutMs: 60_000, signal: controller.signal }),
    ).rejects.toThrow('enough');
    await close();
  });
});

describe('e2d inspect reports a clear error for', () => {
  test('a missing socket', async () => {
    const { exit, out, err } = await e2d();
    expect({ exit, out }).toEqual({ exit: 1, out: '' });
    expect(err).toMatch(
      /^e2d: e2d is not running, or uses another state directory: .*e2d\.sock does not exist\.\nStart it with/,
    );
  });

  test('a stale socket', async () => {
    await writeFile(join(directory, 'e2d.sock'), '');
    const { exit, err } = await e2d();
    expect(exit).toBe(1);
    expect(err).toMatch(/^e2d: The e2d that created .* is no longer running\.\n/);
  });

  test('a timeout', async () => {
    const close = await startForeignServer();
    const { exit, err } = await e2d('--timeout', '200ms');
    expect(exit).toBe(1);
    expect(err).toMatch(/^e2d: e2d at .* did not respond within 0\.2 s\.\n/);
    await close();
  });

  test.each([
    ['another program', 'HTTP/1.1 400 Bad Request\r\n', 'Cannot parse the response from /'],
    [
      'an unknown report format',
      '{"result":{"node":1}}\n',
      'Cannot parse the response from e2d at',
    ],
  ])('an unexpected response (%s)', async (_, response, message) => {
    const close = await startForeignServer(response);
    const { exit, out, err } = await e2d();
    expect({ exit, out }).toEqual({ exit: 1, out: '' });
    expect(err).toContain(message);
    await close();
  });

  test('a response from an older e2d', async () => {
    await serve({ status: () => ({}) });
    const { exit, err } = await e2d();
    expect(exit).toBe(1);
    expect(err).toContain('Cannot parse the response from e2d at');
  });

  test.each([
    [['--watch'], '--watch needs a terminal.'],
    [['--watch', '--format', 'svg'], '--watch cannot be used with --format svg.'],
    [['--format', 'png'], '--format "png" must be tree, json, mermaid, dot or svg.'],
    [['S1'], '"e2d inspect" takes no arguments, but got "S1".'],
  ])('the arguments %j', async (args, message) => {
    await serve({ inspect });
    const { exit, out, err } = await e2d(...args);
    expect({ exit, out }).toEqual({ exit: 2, out: '' });
    expect(err).toContain(message);
  });
});

const main = fileURLToPath(new URL('../../../dist/src/cli/main.js', import.meta.url));
const hasScript = spawnSync('script', ['--version']).status === 0;

describe.skipIf(!hasScript)('e2d inspect --watch in a terminal', () => {
  /** Runs the command in a 40-column terminal. `script` creates the terminal and forwards keys. */
  function startWatch() {
    const commandLine =
      `stty cols 40 rows 24; trap : HUP; node ${main} inspect --watch ` +
      `--state-dir ${directory}; code=$?; echo $code > ${directory}/code; exit $code`;
    const child = spawn('script', ['-qefc', commandLine, join(directory, 'typescript')], {
      stdio: 'pipe',
      env: { ...process.env, TERM: 'xterm', NO_COLOR: '1' },
    });
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
    const exit = new Promise<number | null>((resolve) => child.on('exit', resolve));
    const shows = (what: string) =>
      waitUntil(() => stripVTControlCharacters(output).includes(what), {
        what: `the terminal shows "${what}"`,
        withinMs: 60_000,
        explain: () => output,
      });
    return { child, exit, shows, raw: () => output };
  }

  test.each([
    ['Ctrl-C', '\u0003'],
    ['q', 'q'],
  ])('survives a restart of the daemon, and exits on %s', async (_, key) => {
    await mkdir(directory, { recursive: true });
    await serve({ inspect });
    const view = startWatch();
    await view.shows('● active.running');
    await control?.close();
    control = null;
    await view.shows('No response for');
    await serve({ inspect: () => ({ ...run.report(), path: 'join' }) });
    await view.shows('Node a, path join');
    view.child.stdin.write(key);
    expect(await view.exit).toBe(0);
    expect(view.raw().trimEnd().endsWith('\u001b[?1049l')).toBe(true);
  });

  test('exits with SIGHUP when the terminal is closed', async () => {
    await serve({ inspect });
    const view = startWatch();
    await view.shows('● active.running');
    view.child.kill('SIGKILL');
    const code = await waitUntil(
      async () => (await readFile(join(directory, 'code'), 'utf8')) || null,
      {
        what: 'e2d inspect has exited',
        withinMs: 30_000,
      },
    );
    expect(code).toBe(`${128 + constants.signals.SIGHUP}\n`);
  });
});
