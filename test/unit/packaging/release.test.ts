import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { writeFiles } from '../../../src/packaging/program.ts';
import { readPackageMetadata } from '../../../src/packaging/project.ts';
import { copyChart, deploymentFiles } from '../../../src/packaging/release/named-files.ts';
import { releaseNotes } from '../../../src/packaging/release/notes.ts';
import { planRelease } from '../../../src/packaging/release/plan.ts';
import { projectDirectory, readProjectFile } from '../../architecture/project-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const chartFile = 'docs/deploy/helm/e2d/Chart.yaml';
const backupChartFile = 'docs/deploy/helm/e2d-backup/Chart.yaml';
const changelog = `# Changelog

## 1.2.30

- Later.

## 1.2.3 (commit 1234567)

### Highlights

- [A page](docs/a.md#b), [a section](#122) and [a site](https://etcd.io).

## 1.2.2

- Earlier.
`;
const github = { GITHUB_SERVER_URL: 'https://git.test', GITHUB_REPOSITORY: 'Some-One/E2D' };
const onTag = (name: string) => ({ ...github, GITHUB_REF_TYPE: 'tag', GITHUB_REF_NAME: name });
const standIns = ['--stand-ins', 'http://localhost:1', '--stand-in-base', 'localhost:2/base'];
const loopback = ['--repository', 'http://localhost:3/a/e2d', '--registry', 'localhost:4'];
const contents = { nodeVersion: '24.1.2', etcdVersion: '3.6.7', imageDigest: 'DIGEST' };

function repository(version = '1.2.3', files: Record<string, string> = {}): string {
  const cwd = temporaryDirectory();
  cpSync(join(projectDirectory, 'Dockerfile'), join(cwd, 'Dockerfile'));
  writeFiles(cwd, {
    'package.json': JSON.stringify({ version }),
    [chartFile]: `version: ${version}\n`,
    [backupChartFile]: `version: ${version}\n`,
    'CHANGELOG.md': changelog,
    ...files,
  });
  const author = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  for (const args of ['init -q', 'add .', 'commit -q -m a']) {
    execFileSync('git', [...author, ...args.split(' ')], { cwd });
  }
  return cwd;
}

describe('the plan of a release', () => {
  test('takes its addresses from the workflow, and names images in lower case', () => {
    expect(planRelease(repository(), [], onTag('v1.2.3'))).toMatchObject({
      version: '1.2.3',
      downloads: 'https://git.test/Some-One/E2D/releases/download/v1.2.3',
      image: 'ghcr.io/some-one/e2d',
      chart: 'oci://ghcr.io/some-one/charts/e2d',
      baseImage: expect.stringMatching(/^docker\.io\/library\/node:26-/),
      standIns: null,
    });
  });

  test('accepts the version, chart and changelog of this project', () => {
    const { version } = readPackageMetadata();
    const paths = [chartFile, backupChartFile, 'CHANGELOG.md'];
    const files = paths.map((path) => [path, readProjectFile(path)]);
    const directory = repository(version, Object.fromEntries(files));
    expect(planRelease(directory, [], onTag(`v${version}`)).changes).toContain('### ');
  });

  test.each(['CHANGELOG.md', 'untracked.txt'])('refuses a change to %s', (path) => {
    const directory = repository();
    writeFiles(directory, { [path]: 'changed' });
    expect(() => planRelease(directory, [], github)).toThrow(new RegExp(`Commit.*\n.*${path}`));
  });

  test.each<readonly [string, string[], NodeJS.ProcessEnv]>([
    ['Pass --repository', [], {}],
    ['The tag is v1.2.4', [], onTag('v1.2.4')],
    ['--repository must look like', ['--repository', 'https://git.test/$(id)'], github],
    ['--repository must look like', ['--repository', 'http://git.test/a/e2d'], github],
    ['--registry must look like', ['--registry', 'oci://ghcr.io/a'], github],
    ['must be on localhost', standIns, github],
    ['must be on localhost', [...standIns, ...loopback, '--registry', 'localhost.test'], {}],
    ['together', [...standIns.slice(2), ...loopback], {}],
  ])('refuses with "%s": %j', (message, args, env) => {
    expect(() => planRelease(repository(), args, env)).toThrow(message);
  });

  test.each([
    ['Chart.yaml has version 1.2.2', '1.2.3', { [chartFile]: 'version: 1.2.2' }],
    ['e2d-backup/Chart.yaml has version 1.2.2', '1.2.3', { [backupChartFile]: 'version: 1.2.2' }],
    ['lists no changes under "## 1.2.4"', '1.2.4', {}],
    ['The version must look like', '1.2.3+build', {}],
  ])('refuses with "%s"', (message, version, files) => {
    expect(() => planRelease(repository(version, files), [], github)).toThrow(message);
  });
});

describe('the release notes', () => {
  test('have only this version, with links that work outside the repository', () => {
    const notes = releaseNotes(planRelease(repository(), [], github), contents);
    const sources = 'https://git.test/Some-One/E2D/blob/v1.2.3';
    expect(notes).toContain(
      `- [A page](${sources}/docs/a.md#b), [a section](${sources}/CHANGELOG.md#122) and ` +
        '[a site](https://etcd.io).\n\n### Install',
    );
    expect(notes).toMatch(/^### Highlights/);
    expect(notes).toContain('helm install e2d oci://ghcr.io/some-one/charts/e2d --version 1.2.3');
    expect(notes).not.toMatch(/Later|Earlier|rehearsal/);
  });

  test('of a pre-release have the changes of the coming release', () => {
    const plan = planRelease(repository('1.2.3-rc.1'), [], onTag('v1.2.3-rc.1'));
    expect(releaseNotes(plan, contents)).toMatch(/^### Highlights.*--version 1\.2\.3-rc\.1/s);
  });

  test('of a rehearsal say so, as its version does', () => {
    const plan = planRelease(repository(), [...standIns, ...loopback], github);
    expect(plan.version).toBe('1.2.3-rehearsal');
    expect(releaseNotes(plan, contents)).toMatch(/^\*\*This is a rehearsal/);
  });
});

test.each(['e2d', 'e2d-backup'])('the chart %s and the manifests name the released image', (id) => {
  const plan = planRelease(repository(), [], github);
  const chart = temporaryDirectory();
  copyChart(join(projectDirectory, 'docs/deploy/helm', id), chart, plan);
  const read = (name: string): unknown => parse(readFileSync(join(chart, name), 'utf8'));
  expect(read('values.yaml')).toMatchObject({
    image: { repository: 'ghcr.io/some-one/e2d', tag: '1.2.3' },
  });
  expect(read('Chart.yaml')).toMatchObject({ version: '1.2.3', appVersion: '1.2.3' });

  const text = Object.values(deploymentFiles(projectDirectory, plan)).join('');
  expect(text).not.toContain('IMAGE');
  expect(text.match(/(?<= image: ).*/g)).toEqual(Array(5).fill('ghcr.io/some-one/e2d:1.2.3'));
});
