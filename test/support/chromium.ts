import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';

/** The headless shell comes first: it has no browser interface to start for each test. */
const names = [
  'chromium-headless-shell',
  'chromium',
  'chromium-browser',
  'google-chrome-stable',
  'google-chrome',
  'chrome',
];
const installTimeoutMs = 8 * 60_000;
const lockFile = join(tmpdir(), 'e2d-chromium.lock');

/**
 * Finds Chromium: the one in `TEST_CHROMIUM`, or one on the PATH. Otherwise it installs Debian's,
 * if this user is allowed to. Returns the reason if none is available.
 */
export function provideChromium(): { readonly path: string } | { readonly reason: string } {
  const configured = process.env['TEST_CHROMIUM'];
  if (configured !== undefined && configured !== '') {
    if (existsSync(configured)) return { path: configured };
    throw new Error(`TEST_CHROMIUM names ${configured}, which is not there`);
  }
  waitForInstallation();
  const found = findOnPath();
  if (found !== null) return { path: found };
  const [rootPrefix, problem] = rootCommandPrefix();
  if (rootPrefix === null)
    return { reason: `${problem}: install chromium, or name one in TEST_CHROMIUM` };
  install(rootPrefix);
  const installed = findOnPath();
  if (installed === null) throw new Error(`${names[0]} was installed, but does not run`);
  return { path: installed };
}

function findOnPath(): string | null {
  const directories = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/bin', '/snap/bin'];
  const candidates = names.flatMap((name) => directories.map((directory) => join(directory, name)));
  return candidates.find((path) => existsSync(path) && isWorkingBinary(path)) ?? null;
}

/** Some distributions ship a stub script that only prints installation instructions. */
function isWorkingBinary(path: string): boolean {
  return spawnSync(path, ['--version'], { timeout: 30_000, stdio: 'ignore' }).status === 0;
}

/** Returns the command prefix for running as root, or the reason why that is not possible. */
function rootCommandPrefix(): [readonly string[], null] | [null, string] {
  if (!existsSync('/usr/bin/apt-get')) return [null, 'this machine has no apt-get'];
  if (process.getuid?.() === 0) return [[], null];
  const sudo = spawnSync('sudo', ['-n', 'true'], { stdio: 'ignore' });
  return sudo.status === 0 ? [['sudo', '-n'], null] : [null, 'packages are installed by root only'];
}

/** Test files run in parallel, so one installs while the others wait. */
function install(rootPrefix: readonly string[]): void {
  const apt =
    `${rootPrefix.join(' ')} env DEBIAN_FRONTEND=noninteractive apt-get -q ` +
    '-o DPkg::Lock::Timeout=300 -o Acquire::Retries=3';
  const script =
    `${names[0]} --version >/dev/null 2>&1 || { ${apt} update && ` +
    `${apt} install -y --no-install-recommends ${names[0]}; }`;
  process.stderr.write('Tests install Chromium with apt-get.\n');
  const { status, stdout, stderr } = spawnSync('flock', [lockFile, 'sh', '-c', script], {
    timeout: installTimeoutMs,
    encoding: 'utf8',
  });
  if (status === 0) return;
  throw new Error(`Chromium cannot be installed; name one in TEST_CHROMIUM.\n${stdout}${stderr}`);
}

/** An installation in progress is not usable yet. */
function waitForInstallation(): void {
  if (existsSync(lockFile)) spawnSync('flock', [lockFile, 'true'], { timeout: installTimeoutMs });
}
