import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { fromFile } from '../../../src/base/config/config-file.ts';
import { optionNames, optionOf } from '../../../src/base/config/options.ts';
import { createFindings } from '../../../src/base/config/raw-values.ts';
import { commands } from '../../../src/cli/commands.ts';
import { licences } from '../../../src/packaging/licences.ts';
import { productionPackages } from '../../../src/packaging/lock-file.ts';
import { manPage } from '../../../src/packaging/man-page.ts';
import { optionsFile } from '../../../src/packaging/options-file.ts';
import { readPackageMetadata } from '../../../src/packaging/project.ts';
import { readProjectFile } from '../../architecture/project-files.ts';

const text = optionsFile({ 'data-dir': '/srv/etcd' });

test('a new options file sets only the paths, and has all other options as comments', () => {
  const findings = createFindings();
  const given = fromFile('e2d.yaml', text, findings);
  expect(findings.problems).toEqual([]);
  expect(given.map(({ option, text }) => [option, text])).toEqual([['data-dir', '/srv/etcd']]);
  expect(Math.max(...text.split('\n').map(({ length }) => length))).toBeLessThanOrEqual(100);
});

test('the options file lists every option, and each is valid when uncommented', () => {
  const findings = createFindings();
  const given = fromFile('e2d.yaml', text.replaceAll(/^#(?=[a-z])/gm, ''), findings);
  expect(findings.problems).toEqual([]);
  const known = optionNames.filter((name) => !optionOf(name).notInFile);
  expect(given.map(({ option }) => option).sort()).toEqual([...known].sort());
});

test('the man page has every command and option, and causes no groff warning', () => {
  const page = manPage(commands, '1.2.3');
  const shown = page.replaceAll('\\-', '-');
  for (const { words } of commands) expect(shown).toContain(`.SS "e2d ${words.join(' ')}`);
  for (const name of optionNames) expect(shown).toContain(`--${name}\\fR`);
  const options = { input: page, encoding: 'utf8', stdio: 'pipe' } as const;
  const complaints = execFileSync(
    'sh',
    ['-c', 'if command -v groff > /dev/null; then groff -k -man -Tutf8 -ww 2>&1 > /dev/null; fi'],
    options,
  );
  expect(complaints).toBe('');
});

test('the man page describes a flag that only shares its name with a node option', () => {
  const sections = manPage(commands, '1.2.3')
    .replaceAll('\\-', '-')
    .split(/^\.S[SH] /m);
  const sectionOf = (name: string) => sections.find((one) => one.startsWith(`"e2d ${name}"`));
  expect(sectionOf('pki init')).toContain('\\fB--name\\fR');
  expect(sectionOf('pki init')).not.toMatch(/^Node options:.* name[,.]/m);
  expect(sectionOf('run')).toMatch(/^Node options:.* name[,.]/m);
  expect(sectionOf('status')).toMatch(/^Node options:.* data-dir[,.]/m);
});

test('the licence file covers all packages, with each text once', () => {
  const text = licences();
  for (const { name, version } of productionPackages())
    expect(text).toContain(`${name} ${version}`);
  const parts = text.split('\n---\n').map((part) => part.replace(/^(.+\n)+\n/, ''));
  expect(new Set(parts).size).toBe(parts.length);
});

test('the licence file quotes the README of a package that has no licence file', () => {
  expect(licences()).toMatch(/^data-uri-to-buffer \S+\n\nCopyright .*Nathan Rajlich/m);
});

test('the changelog starts with the current version, which no earlier release had', () => {
  const { version } = readPackageMetadata();
  const [newest, ...older] = readProjectFile('CHANGELOG.md').match(/(?<=^## )\S+/gm) ?? [];
  expect(newest).toBe(version);
  expect(older).not.toContain(version);
});
