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
import { debianVersion } from './debian-version.ts';
import { licencesFile } from './licences.ts';
import { manPage } from './man-page.ts';
import { optionsFile } from './options-file.ts';
import { copyProgram, writeFiles } from './program.ts';
import { type PackageMetadata, projectRoot, readPackageMetadata } from './project.ts';

/** The service's directories, matching its systemd unit. */
const serviceDirectories = { 'data-dir': '/var/lib/e2d/etcd', 'etcd-cache-dir': '/var/cache/e2d' };
const scripts = ['postinst', 'prerm', 'postrm'];

/** Returns a unit from `docs/deploy`, adjusted to the package's binary path. */
function systemdUnit(name: string): string {
  const text = readFileSync(join(projectRoot, 'docs/deploy', name), 'utf8');
  return text.replace('/usr/local/bin/e2d', '/usr/bin/e2d');
}

/** dpkg requires this field. The variables are those of Debian's own packaging tools. */
function maintainer(): string {
  const { DEBFULLNAME: name, DEBEMAIL: email } = process.env;
  return [name, email && `<${email}>`].filter(Boolean).join(' ') || 'Unspecified';
}

function controlFile({ version, description, engines }: PackageMetadata): string {
  const fields = {
    Package: 'e2d',
    Version: version,
    Architecture: 'all',
    Maintainer: maintainer(),
    Section: 'database',
    Priority: 'optional',
    Depends: `nodejs (>= ${/[\d.]+/.exec(engines.node)?.[0]}), passwd`,
    Recommends: 'ca-certificates',
    Description: `${description}\n Each machine runs one e2d, which manages one etcd.`,
  };
  return Object.entries(fields)
    .map(([name, value]) => `${name}: ${value}\n`)
    .join('');
}

/** Writes the package's contents into a directory that represents `/`. */
function writePackageTree(directory: string, metadata: PackageMetadata, version: string): void {
  copyProgram(join(directory, 'usr/lib/e2d'), metadata);
  writeFiles(directory, {
    'usr/share/e2d/e2d.yaml': optionsFile(serviceDirectories),
    'usr/lib/systemd/system/e2d.service': systemdUnit('e2d.service'),
    'usr/lib/systemd/system/e2d@.service': systemdUnit('e2d@.service'),
    'usr/lib/systemd/system/e2d-backup.service': systemdUnit('e2d-backup.service'),
    'usr/share/bash-completion/completions/e2d': bashCompletion(commands),
    'usr/share/zsh/vendor-completions/_e2d': zshCompletion(commands),
    'usr/share/fish/vendor_completions.d/e2d.fish': fishCompletion(commands),
    'usr/share/man/man1/e2d.1.gz': gzipSync(manPage(commands, metadata.version)),
    'usr/share/doc/e2d/copyright':
      `License: ${metadata.license}, see /usr/lib/e2d/LICENSE\n` +
      `Licenses of bundled packages: /usr/lib/e2d/${licencesFile}\n`,
    'usr/share/doc/e2d/changelog.gz': gzipSync(readFileSync(join(projectRoot, 'CHANGELOG.md'))),
    'DEBIAN/control': controlFile({ ...metadata, version }),
  });
  // Holds the config files of a machine with several clusters.
  mkdirSync(join(directory, 'etc/e2d'), { recursive: true });
  mkdirSync(join(directory, 'usr/bin'));
  symlinkSync('../lib/e2d/dist/src/cli/main.js', join(directory, 'usr/bin/e2d'));
  chmodSync(join(directory, 'usr/lib/e2d/dist/src/cli/main.js'), 0o755);
  for (const name of scripts) {
    cpSync(join(projectRoot, 'src/packaging/debian', name), join(directory, 'DEBIAN', name));
    chmodSync(join(directory, 'DEBIAN', name), 0o755);
  }
}

/** `npm run build:deb [-- DIRECTORY [VERSION]]` builds a package for Debian and Ubuntu. */
const metadata = readPackageMetadata();
const [target = projectRoot, given] = process.argv.slice(2);
const directory = mkdtempSync(join(tmpdir(), 'e2d-deb-'));
try {
  process.umask(0o022);
  chmodSync(directory, 0o755);
  const version = given ?? debianVersion(metadata.version, projectRoot);
  writePackageTree(directory, { ...metadata, version: given ?? metadata.version }, version);
  const options = ['--root-owner-group', '-Zgzip', '--build', directory, resolve(target)];
  execFileSync('dpkg-deb', options, { stdio: ['ignore', 'inherit', 'inherit'] });
} finally {
  rmSync(directory, { recursive: true });
}
