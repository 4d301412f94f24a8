/**
 * `npm run release` builds a release, and publishes nothing. See docs/development/release.md.
 * test/candidate checks the commit before that, and test/release tries what was built.
 */
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { releaseArchOf, releaseArchs } from '../../adapters/etcd/binaries/releases.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { writeFiles } from '../program.ts';
import { projectRoot } from '../project.ts';
import { fetchEtcd, fetchNode } from './archives.ts';
import { run } from './command.ts';
import { buildImage, pullBase } from './image.ts';
import { copyChart, deploymentFiles, installScript } from './named-files.ts';
import { releaseNotes } from './notes.ts';
import { chartNames, type Plan, planRelease, usage } from './plan.ts';

const report = (line: string) => process.stderr.write(`${line}\n`);
const sha256Of = (path: string) => createHash('sha256').update(readFileSync(path)).digest('hex');

/** The single binaries get the Node.js version of the base image, so one pin covers both. */
async function fetchPlatforms({ baseImage, standIns }: Plan, work: string) {
  const platforms = [];
  for (const arch of releaseArchs) {
    report(`Downloading ${baseImage}, Node.js and etcd for ${arch}.`);
    const base = pullBase(baseImage, arch);
    const node = await fetchNode(base.nodeVersion, { arch, standIns, work });
    platforms.push({ arch, base, node, etcd: await fetchEtcd({ arch, standIns, work }) });
  }
  const versions = platforms.map(({ node, etcd }) => `${node.version} and ${etcd.version}`);
  if (new Set(versions).size > 1) {
    throw new Error(`Node.js and etcd differ between architectures: ${versions.join(', ')}.`);
  }
  const own = platforms.find(({ arch }) => arch === releaseArchOf());
  if (own === undefined) throw new Error('Build the release on Linux with amd64 or arm64.');
  return { platforms, own };
}

/** Builds in a new clone, so that no ignored file or installed package gets into the release. */
function cloneSource({ commit, version }: Plan, source: string, nodeDirectory: string) {
  run(['git', 'clone', '--quiet', '--shared', '--no-checkout', projectRoot, source]);
  // V8's code cache is useful only if the Node.js that will run e2d has built it.
  const PATH = `${join(nodeDirectory, 'bin')}:${process.env['PATH']}`;
  const env = { ...process.env, PATH, REVISION: commit, npm_config_local_prefix: undefined };
  const inSource = (...command: string[]) => run(command, { cwd: source, env });
  inSource('git', 'checkout', '--quiet', '--detach', commit);
  inSource('npm', 'run', 'setup');
  inSource('npm', 'version', version, '--no-git-tag-version', '--allow-same-version');
  return inSource;
}

async function buildRelease(plan: Plan, work: string, output: string): Promise<void> {
  const { version } = plan;
  const [source, files] = [join(work, 'source'), join(output, 'files')];
  rmSync(output, { recursive: true, force: true });
  mkdirSync(files, { recursive: true });
  const { platforms, own } = await fetchPlatforms(plan, work);

  report('Building the npm, e2db and Debian packages.');
  const inSource = cloneSource(plan, source, own.node.directory);
  inSource('npm', 'run', 'build:npm', '--', files);
  // That has built `dist/`. Without --ignore-scripts, each of the others would build it again.
  const script = (name: string, ...args: string[]) =>
    inSource('npm', 'run', '--ignore-scripts', name, '--', ...args);
  script('build:e2db', files);
  // GitHub would rename a file with the "~" of a Debian pre-release version.
  script('build:deb', join(files, `e2d_${version}_all.deb`));
  cpSync(join(source, 'docs/sbom.cdx.json'), join(files, `e2d-${version}.cdx.json`));

  const binaryOf = (arch: string) => join(files, `e2d-linux-${arch}`);
  for (const { arch, node, etcd } of platforms) {
    report(`Building the single binary for ${arch}.`);
    const binaries = [join(node.directory, 'bin/node'), etcd.directory];
    const versions = [`--node-version=${node.version}`, `--etcd-version=${etcd.version}`];
    script('build:binary', binaryOf(arch), ...binaries, ...versions);
    rmSync(`${binaryOf(arch)}.sha256`);
  }

  report('Building the image and the charts.');
  const npmTarball = join(files, `e2d-${version}.tgz`);
  const target = join(output, 'image');
  const imageDigest = buildImage(plan, { source, npmTarball, platforms, work, target });
  for (const name of chartNames) {
    const chart = join(work, 'charts', name);
    copyChart(join(source, 'docs/deploy/helm', name), chart, plan);
    run(['helm', 'package', chart, '--destination', work]);
    // Helm's file for e2d has the same name as npm's.
    cpSync(join(work, `${name}-${version}.tgz`), join(files, `${name}-chart-${version}.tgz`));
  }

  writeFiles(files, {
    ...deploymentFiles(source, plan),
    'install.sh': installScript(source, plan, (arch) => sha256Of(binaryOf(arch))),
  });
  const names = readdirSync(files).sort();
  const contents = { nodeVersion: own.node.version, etcdVersion: own.etcd.version, imageDigest };
  const { repository, image, chart } = plan;
  writeFiles(output, {
    'files/SHA256SUMS': names.map((name) => `${sha256Of(join(files, name))}  ${name}\n`).join(''),
    'notes.md': releaseNotes(plan, contents),
    // Written last, because publish.sh takes it as the sign of a complete build.
    'release.env': Object.entries({ version, repository, image, chart, digest: imageDigest })
      .map(([name, value]) => `${name}=${value}\n`)
      .join(''),
  });
}

async function main(): Promise<void> {
  let plan: Plan | undefined;
  process.umask(0o022);
  const work = mkdtempSync(join(tmpdir(), 'e2d-release-'));
  try {
    plan = planRelease(projectRoot, process.argv.slice(2), process.env);
    const output = join(projectRoot, 'dist', plan.standIns === null ? 'release' : 'rehearsal');
    await buildRelease(plan, work, output);
    report(`Built e2d ${plan.version} in ${output}.`);
  } catch (error) {
    report(`Cannot build the release. ${textOf(error)}`);
    process.exitCode = plan === undefined ? 2 : 1;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

if (process.argv.includes('--help') || process.argv.includes('-h')) process.stdout.write(usage);
else await main();
