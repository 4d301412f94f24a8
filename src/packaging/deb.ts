import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { commands } from '../cli/commands.ts';
import { bashCompletion } from '../cli/completion/bash.ts';
import { fishCompletion } from '../cli/completion/fish.ts';
import { zshCompletion } from '../cli/completion/zsh.ts';
import { manPage } from './man-page.ts';
import { optionsFile } from './options-file.ts';
import { copyProgram, writeInto } from './program.ts';
import { type About, projectFolder, readPackageMetadata } from './project.ts';

/** The service's directories, matching its systemd unit. */
const places = { 'data-dir': '/var/lib/e2d/etcd', 'etcd-cache-dir': '/var/cache/e2d' };
const scripts = ['postinst', 'prerm', 'postrm'];

/** Returns a unit from `docs/deploy`, adjusted to the package's binary path. */
function unit(name: string): string {
  const text = readFileSync(join(projectFolder, 'docs/deploy', name), 'utf8');
  return text.replace('/usr/local/bin/e2d', '/usr/bin/e2d');
}

function control({ version, description, engines }: About): string {
  const fields = {
    Package: 'e2d',
    Version: version,
    Architecture: 'all',
    Maintainer: 'The makers of e2d <e2d@example.com>',
    Section: 'database',
    Priority: 'optional',
    Depends: `nodejs (${engines.node.replace('>=', '>= ')}), passwd`,
    Recommends: 'ca-certificates',
    Description: `${description}\n Each machine runs one e2d, which manages one etcd.`,
  };
  return Object.entries(fields)
    .map(([name, value]) => `${name}: ${value}\n`)
    .join('');
}

/** Writes the package's contents into a directory that represents `/`. */
function lay(folder: string, about: About): void {
  copyProgram(join(folder, 'usr/lib/e2d'), about);
  writeInto(folder, {
    'usr/share/e2d/e2d.yaml': optionsFile(places),
    'usr/lib/systemd/system/e2d.service': unit('e2d.service'),
    'usr/lib/systemd/system/e2d@.service': unit('e2d@.service'),
    'usr/share/bash-completion/completions/e2d': bashCompletion(commands),
    'usr/share/zsh/vendor-completions/_e2d': zshCompletion(commands),
    'usr/share/fish/vendor_completions.d/e2d.fish': fishCompletion(commands),
    'usr/share/man/man1/e2d.1.gz': gzipSync(manPage(commands, about.version)),
    'usr/share/doc/e2d/copyright':
      `License: ${about.license}\nLicenses of bundled packages: ` +
      '/usr/lib/e2d/docs/licences.txt\n',
    'DEBIAN/control': control(about),
  });
  // Holds the config files of a machine with several clusters.
  mkdirSync(join(folder, 'etc/e2d'), { recursive: true });
  mkdirSync(join(folder, 'usr/bin'));
  symlinkSync('../lib/e2d/dist/src/cli/main.js', join(folder, 'usr/bin/e2d'));
  chmodSync(join(folder, 'usr/lib/e2d/dist/src/cli/main.js'), 0o755);
  for (const name of scripts) {
    cpSync(join(projectFolder, 'src/packaging/debian', name), join(folder, 'DEBIAN', name));
    chmodSync(join(folder, 'DEBIAN', name), 0o755);
  }
}

/** `npm run build:deb [-- FOLDER [VERSION]]` builds a package for Debian and its derivatives. */
const about = readPackageMetadata();
const [target = projectFolder, version = about.version] = process.argv.slice(2);
const folder = mkdtempSync(join(tmpdir(), 'e2d-deb-'));
try {
  process.umask(0o022);
  chmodSync(folder, 0o755);
  lay(folder, { ...about, version });
  const options = ['--root-owner-group', '-Zgzip', '--build', folder, resolve(target)];
  execFileSync('dpkg-deb', options, { stdio: ['ignore', 'inherit', 'inherit'] });
} finally {
  rmSync(folder, { recursive: true });
}
