import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { writeFiles } from '../../../src/packaging/program.ts';
import { fetchNode } from '../../../src/packaging/release/archives.ts';
import { run as runTool } from '../../../src/packaging/release/command.ts';
import { installScript } from '../../../src/packaging/release/named-files.ts';
import { projectDirectory, readProjectFile } from '../../architecture/project-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const sha256Of = (text: string) => createHash('sha256').update(text).digest('hex');
let home: string;

beforeEach(() => {
  home = temporaryDirectory('release');
});

const read = (path: string) => readFileSync(join(home, path), 'utf8');

function mock(name: string, script: string): void {
  writeFiles(home, { [`mocks/${name}`]: `#!/bin/sh\n${script}\n` });
  chmodSync(join(home, 'mocks', name), 0o755);
}

function run(binary: string, ...args: string[]): Promise<{ code: unknown; output: string }> {
  const path = [`${home}/mocks`, `${projectDirectory}test/release/mock`, process.env['PATH']];
  const env = { HOME: home, PATH: path.join(':'), MOCK_GH_DIRECTORY: join(home, 'github') };
  return new Promise((resolve) => {
    execFile(binary, args, { cwd: home, env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    );
  });
}

function makeOld(...paths: string[]): void {
  for (const path of paths) utimesSync(join(home, path), 0, 0);
}

async function serve(files: Readonly<Record<string, string>>): Promise<string> {
  const server = createServer(({ url = '' }, response) => {
    response.writeHead(url in files ? 200 : 404).end(files[url]);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe('the launcher of the single binary', () => {
  const place = 'e2d-0123456789abcdef';
  const cached = () => readdirSync(join(home, '.cache')).sort();
  const launch = () => run('sh', 'e2d', 'version');

  beforeEach(() => {
    mock('node', 'echo "ran $2"');
    writeFiles(home, { 'mocks/program/main.js': 'main' });
    const archive = execFileSync('tar', ['-cz', '-C', join(home, 'mocks'), '.']);
    const script = readProjectFile('src/packaging/unpack.sh');
    const head = script
      .replace('e2d-DIGEST', place)
      .replace('LINES', String(script.split('\n').length));
    writeFileSync(join(home, 'e2d'), Buffer.concat([Buffer.from(head), archive]));
  });

  test('deletes old versions from the cache, and nothing else', async () => {
    const versions = ['e2d-aaaaaaaaaaaaaaaa', 'e2d-aaaaaaaaaaaaaaaa.123'];
    const directories = ['e2d-backups', 'e2d-aaaaaaaaaaaaaaaa.saved'];
    const files = ['e2d-backup.key', 'e2d-bbbbbbbbbbbbbbbb'];
    const recent = 'e2d-cccccccccccccccc';
    const paths = [...files, ...[...versions, ...directories, recent].map((name) => `${name}/a`)];
    writeFiles(join(home, 'linked'), Object.fromEntries(paths.map((path) => [path, ''])));
    symlinkSync('linked', join(home, '.cache'));
    makeOld(...[...versions, ...directories, ...files].map((name) => `.cache/${name}`));
    // A test cannot set a file's ctime, so this find compares the mtime instead.
    const swap = 'for a; do shift; [ "$a" != -ctime ] || a=-mtime; set -- "$@" "$a"; done';
    mock('find', `${swap}\ncommand -p find "$@"`);
    expect(await launch()).toEqual({ code: 0, output: 'ran version\n' });
    expect(cached()).toEqual([place, recent, ...directories, ...files].sort());
  });

  test.each(['program/main.js', 'program', '.files'])(
    'puts back only a deleted %s, once',
    async (path) => {
      const inodeOfNode = () => statSync(join(home, '.cache', place, 'node')).ino;
      await launch();
      const inode = inodeOfNode();
      rmSync(join(home, '.cache', place, path), { recursive: true });
      expect(await launch()).toEqual({ code: 0, output: 'ran version\n' });
      expect(read(`.cache/${place}/program/main.js`)).toBe('main');
      expect([inodeOfNode(), cached()]).toEqual([inode, [place]]);
      mock('tar', 'exit 2');
      expect((await launch()).code).toBe(0);
    },
  );

  test.each([
    ['fails', 'exit 2', 'Cannot unpack e2d into'],
    ['is interrupted', 'kill -TERM $PPID', ''],
  ])('exits with 1 and leaves nothing if unpacking %s', async (_, tar, message) => {
    mock('tar', tar);
    expect(await launch()).toEqual({ code: 1, output: expect.stringContaining(message) });
    expect(cached()).toEqual([]);
  });

  test.each([
    ['set CACHE_DIRECTORY', '.cache'],
    [`${place} is incomplete`, `.cache/${place}/program`],
    ['noexec', `.cache/${place}/node`],
  ])('says "%s" if the cache is unusable', async (message, file) => {
    writeFiles(home, { [file]: '' });
    expect(await launch()).toEqual({ code: 1, output: expect.stringContaining(message) });
  });
});

describe('the install script', () => {
  const binaryFor = (arch: string) => `#!/bin/sh\necho e2d for ${arch}\n`;

  /** `served` is what the server has, and `built` is what the script has the checksums of. */
  async function prepare({ machine = 'Linux x86_64', built = binaryFor, served = built } = {}) {
    const files = ['amd64', 'arm64'].map((arch) => [`/e2d-linux-${arch}`, served(arch)]);
    const downloads = await serve(Object.fromEntries(files.filter(([, text]) => text !== '')));
    const script = installScript(projectDirectory, { downloads }, (arch) => sha256Of(built(arch)));
    writeFiles(home, { 'install.sh': script, '.local/bin/e2d': 'old' });
    mock('uname', `echo ${machine}`);
    mock('id', 'echo 1000');
  }

  test.each([
    ['Linux x86_64', 'amd64'],
    ['Linux aarch64', 'arm64'],
  ])("on %s installs the binary for %s into an ordinary user's home", async (machine, arch) => {
    await prepare({ machine });
    const { code, output } = await run('sh', 'install.sh');
    expect(output).toContain(`Installed e2d for ${arch} as ${home}/.local/bin/e2d\nAdd `);
    expect(code).toBe(0);
    expect(read('.local/bin/e2d')).toBe(binaryFor(arch));
    expect(statSync(join(home, '.local/bin/e2d')).mode & 0o777).toBe(0o755);
    expect(readdirSync(join(home, '.local/bin'))).toEqual(['e2d']);
  });

  test('creates the directory that it is given', async () => {
    await prepare();
    expect(await run('sh', 'install.sh', 'new dir/bin/')).toEqual({
      code: 0,
      output: expect.stringContaining(`export PATH="${home}/new dir/bin:$PATH"`),
    });
    expect(read('new dir/bin/e2d')).toBe(binaryFor('amd64'));
  });

  test("unpacks into the user's cache, or warns that it cannot", async () => {
    const binary = '#!/bin/sh\nmkdir -p "$(printenv CACHE_DIRECTORY || echo ~/.cache)/unpacked"\n';
    await prepare({ built: () => binary });
    writeFiles(home, { '.cache': '' });
    const install = () => run('sh', 'install.sh');
    expect(await install()).toEqual({ code: 0, output: expect.stringMatching(/Warning.*\.cache/) });
    rmSync(join(home, '.cache'));
    expect(await install()).toEqual({ code: 0, output: expect.not.stringContaining('Warning') });
    expect(readdirSync(join(home, '.cache'))).toEqual(['unpacked']);
  });

  test('refuses a target that is a directory', async () => {
    await prepare();
    writeFiles(home, { 'opt/e2d/README.md': '' });
    const result = await run('sh', 'install.sh', 'opt');
    expect(result).toEqual({ code: 1, output: expect.stringContaining('e2d is a directory') });
    expect(readdirSync(join(home, 'opt/e2d'))).toEqual(['README.md']);
  });

  test('deletes what a killed run left, but not a download in progress', async () => {
    await prepare();
    writeFiles(home, { 'bin/.e2d-install.killed/e2d': '', 'bin/.e2d-install.active/e2d': '' });
    makeOld('bin/.e2d-install.killed');
    expect((await run('sh', 'install.sh', 'bin')).code).toBe(0);
    expect(readdirSync(join(home, 'bin')).sort()).toEqual(['.e2d-install.active', 'e2d']);
  });

  test.each([
    ['corrupt or not authentic', { served: () => '#!/bin/sh\ntouch ran\n' }, []],
    ['e2d-linux-amd64 failed', { served: () => '' }, []],
    [
      '300 MB free, and must not be mounted with noexec',
      { built: () => '#!/bin/sh\nexit 127\n' },
      [],
    ],
    ['no binary for Darwin arm64', { machine: 'Darwin arm64' }, []],
    ['install.sh/bin is not writable', {}, ['install.sh/bin']],
    ['the only argument is a directory', {}, ['--help']],
  ])('fails with "%s", and changes nothing', async (message, setup, args) => {
    await prepare(setup);
    expect(await run('sh', 'install.sh', ...args)).toEqual({
      code: 1,
      output: expect.stringContaining(message),
    });
    expect(read('.local/bin/e2d')).toBe('old');
    expect(readdirSync(join(home, '.local/bin'))).toEqual(['e2d']);
    expect(existsSync(join(home, 'ran'))).toBe(false);
  });
});

test('the build refuses a Node.js archive that differs from the list of checksums', async () => {
  const name = 'node-v24.1.2-linux-x64.tar.gz';
  const standIns = await serve({
    '/node/v24.1.2/SHASUMS256.txt': `${sha256Of('other')}  ${name}.x\n${sha256Of('a')}  ${name}\n`,
    [`/node/v24.1.2/${name}`]: 'b',
  });
  await expect(fetchNode('24.1.2', { arch: 'amd64', standIns, work: home })).rejects.toThrow(
    `has SHA-256 ${sha256Of('b')}, not ${sha256Of('a')}`,
  );
});

test('the build has help, and names a missing tool', async () => {
  const build = `${projectDirectory}src/packaging/release/build.ts`;
  const help = await run(`${projectDirectory}node_modules/.bin/tsx`, build, '--help');
  expect(help).toEqual({ code: 0, output: expect.stringContaining('--registry NAME') });
  expect(() => runTool(['buildah'], { env: { PATH: home } })).toThrow('buildah is not on the PATH');
}, 60_000);

test('the documented npm commands fetch nothing that npm 12 refuses by default', () => {
  for (const page of ['docs/install.md', 'docs/development/building.md'])
    expect(readProjectFile(page)).not.toMatch(/npm (install|pack) (git\+|[^`\n]*https:)/);
});

describe('publishing', () => {
  const publish = () => run(`${projectDirectory}src/packaging/release/publish.sh`, 'release');

  const push = 'echo "$*" >> "$HOME/pushed"';
  const missing = 'echo manifest unknown >&2; exit 1';

  function prepare(version: string): void {
    const fields = [
      ...[`version=${version}`, 'repository=https://git.test/a/e2d', 'image=images.test/a/e2d'],
      ...['chart=oci://images.test/a/charts/e2d', `digest=sha256:${sha256Of('list')}`],
    ];
    writeFiles(join(home, 'release'), {
      'release.env': `${fields.join('\n')}\n`,
      'image/manifest.json': 'list',
      'files/binary': 'binary',
      [`files/e2d-chart-${version}.tgz`]: 'chart',
      [`files/e2d-backup-chart-${version}.tgz`]: 'chart',
      'files/SHA256SUMS': `${sha256Of('binary')}  binary\n`,
    });
    mock('helm', push);
    mockRegistry({});
  }

  /** Takes the commands that answer a request for each manifest. */
  function mockRegistry({ image = missing, chart = missing }): void {
    mock('skopeo', `case $* in copy*) ${push} ;; */charts/*) ${chart} ;; *) ${image} ;; esac`);
  }

  test.each([
    ['another image', 2, { image: 'echo other' }],
    ['another chart', 2, { chart: `echo sha256:${sha256Of('other')}` }],
    [
      'another backup chart',
      2,
      { chart: `case $* in *-backup:*) echo a ;; *) ${missing} ;; esac` },
    ],
    ['an outage', 1, { chart: 'echo connection refused >&2; exit 1' }],
    ['this build', 0, { image: 'printf list', chart: `echo [sha256:${sha256Of('chart')}]` }],
  ])('pushes nothing if the registry has %s, and exits with %i', async (_, code, registry) => {
    prepare('1.2.3');
    mockRegistry(registry);
    expect((await publish()).code).toBe(code);
    expect(existsSync(join(home, 'pushed'))).toBe(false);
    expect(read('github/calls').includes('create')).toBe(code === 0);
  });

  const denied = 'echo requested access to the resource is denied >&2; exit 1';

  test.each([
    ['is new', denied, missing, 0],
    ['is new, and had no token', 'echo bearer token: 403 Forbidden >&2; exit 1', missing, 0],
    ['is new, and was unauthorized', 'echo unauthorized >&2; exit 1', missing, 0],
    ['stays unreadable', denied, denied, 1],
    ['has another build', denied, 'echo other', 2],
  ])('asks again about a denied package that %s', async (_, before, after, code) => {
    prepare('1.2.3');
    const answer = (name: string) =>
      `if grep -qs /a/${name}:placeholder "$HOME/pushed"; then ${after}; else ${before}; fi`;
    mockRegistry({ image: answer('e2d'), chart: answer('charts/e2d') });
    expect((await publish()).code).toBe(code);
    expect(read('pushed').match(/1\.2\.3/g) ?? []).toHaveLength(code === 0 ? 3 : 0);
  });

  test.each([
    ['1.2.3', false],
    ['1.2.3-rc.1', true],
  ])('of %s can be repeated until it succeeds, but not after that', async (version, isEarly) => {
    prepare(version);
    const binary = `github/download/v${version}/binary`;
    mock('helm', 'exit 1');
    expect((await publish()).code).toBe(1);
    expect(existsSync(join(home, binary))).toBe(false);

    prepare(version);
    expect((await publish()).code).toBe(0);
    expect(read(binary)).toBe('binary');
    expect(read('github/calls')).toContain(`--prerelease=${isEarly} `);
    const pushed = read('pushed');
    expect(pushed).toContain(
      `3 dir:image docker://images.test/a/e2d:${version}\n` +
        `push files/e2d-chart-${version}.tgz oci://images.test/a/charts\n` +
        `push files/e2d-backup-chart-${version}.tgz oci://images.test/a/charts\n`,
    );

    expect(await publish()).toEqual({ code: 2, output: expect.stringContaining('already') });
    expect(read('pushed')).toBe(pushed);
  });

  test.each([
    ['0.4.1', false],
    ['0.10.0', true],
    ['0.10.0-rc.1', false],
  ])('of %s after 0.9.0 sets latest to %s', async (version, isLatest) => {
    prepare(version);
    const others = ['download/v0.9.0', 'download/v1.0.0-rc.1', 'drafts/v2.0.0'];
    writeFiles(home, Object.fromEntries(others.map((path) => [`github/${path}/binary`, ''])));
    expect((await publish()).code).toBe(0);
    expect(read('github/calls')).toContain(`--draft=false --latest=${isLatest} `);
  });

  test('uploads only the files that have a checksum', async () => {
    prepare('1.2.3');
    writeFiles(home, { 'release/files/stray.key': '' });
    expect((await publish()).code).toBe(0);
    const published = readdirSync(join(home, 'github/download/v1.2.3'));
    expect(published.sort()).toEqual(['SHA256SUMS', 'binary']);
  });

  test.each([
    ['is a rehearsal', '1.2.3-rehearsal', {}],
    ['files have changed', '1.2.3', { 'files/binary': 'other' }],
    ['the image has changed', '1.2.3', { 'image/manifest.json': 'other' }],
  ])('is refused with "%s"', async (message, version, changes) => {
    prepare(version);
    writeFiles(join(home, 'release'), changes);
    expect(await publish()).toEqual({ code: 2, output: expect.stringContaining(message) });
    expect(readdirSync(home).sort()).toEqual(['mocks', 'release']);
  });

  test('pushes nothing if GitHub cannot say whether the release exists', async () => {
    prepare('1.2.3');
    mock('gh', '[ "$2" != list ]');
    expect((await publish()).code).toBe(1);
    expect(existsSync(join(home, 'pushed'))).toBe(false);
  });
});
