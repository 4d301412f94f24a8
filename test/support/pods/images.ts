/** Builds container images with buildah, and publishes them to the cluster's registry. */

import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory, projectFiles } from '../../architecture/project-files.ts';
import { etcd35, etcd36 } from '../etcd-versions.ts';
import { mockEndpoints, testCacheHome } from '../isolation.ts';
import { firstChartReleaseCommit } from '../other-e2d.ts';
import { type Result, run, tryRun } from './commands.ts';
import { podsPath } from './layout.ts';
import { countPublished, isPublished, publishDirectory } from './registry.ts';

/** The etcd releases that the images contain. */
export const imageEtcdVersions = { '3.5': etcd35, '3.6': etcd36 } as const;
type Minor = keyof typeof imageEtcdVersions;

/** Nothing listens here, so neither a build nor a pod can download etcd or reach a cloud. */
export const closedUrl = 'http://127.0.0.1:9';
/** Each build after a source change adds about 400 MB. */
const maxKeptImages = 16;

export function etcdBinariesOf(minor: Minor): string {
  return join(testCacheHome(), 'e2d', 'etcd', imageEtcdVersions[minor]);
}

export function buildah(...args: string[]): string[] {
  const storage = ['--root', podsPath('images/storage'), '--runroot', podsPath('images/run')];
  // In its own mount namespace, buildah leaves no mounts behind, even if it is killed.
  return ['unshare', '--mount', 'buildah', ...storage, '--storage-driver', 'overlay', ...args];
}

/** Builds the Dockerfile on the stand-in base image. Later arguments override earlier ones. */
export function buildDockerfile(...args: string[]): Promise<Result> {
  return buildDockerfileIn(projectDirectory, args);
}

function buildDockerfileIn(directory: string, args: readonly string[]): Promise<Result> {
  return tryRun(
    buildah(
      ...['build', '--layers', '--isolation', 'chroot', '--pull-never', '--format', 'docker'],
      '--force-rm',
      ...['--build-arg', 'BASE=localhost/base:1', '--build-arg', `ETCD_RELEASES_URL=${closedUrl}`],
      ...[...args, directory],
    ),
  );
}

/** Returns the name of an image of the working tree, and builds it unless it exists. */
export async function buildImage(minor: Minor = '3.6'): Promise<string> {
  const image = `localhost/e2d:${sourceHash()}-${minor}`;
  if (!isPublished(image)) await buildAndPublish(image, projectDirectory, minor);
  return image;
}

/** Like `buildImage`, for release 0.3.0. Its first build needs the machine's network. */
export async function buildReleasedImage(): Promise<string> {
  const image = `localhost/e2d:${firstChartReleaseCommit}`;
  if (isPublished(image)) return image;
  const directory = mkdtempSync(podsPath('images/release-'));
  try {
    const archive = join(directory, 'sources.tar');
    await run([
      'git',
      '-C',
      projectDirectory,
      'archive',
      '--output',
      archive,
      firstChartReleaseCommit,
    ]);
    await run(['tar', '-xf', archive, '-C', directory]);
    await buildAndPublish(image, directory, '3.6');
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return image;
}

async function buildAndPublish(image: string, directory: string, minor: Minor): Promise<void> {
  const { code, stdout, stderr } = await buildDockerfileIn(directory, [
    ...['--tag', image, '--build-arg', `ETCD_VERSION=${minor}`],
    ...['--build-context', `etcd-binaries=${etcdBinariesOf(minor)}`],
  ]);
  if (code !== 0) throw new Error(`Cannot build ${image}:\n${stdout}${stderr}`);
  await publish(image);
}

/**
 * Runs a shell script in a new container of a local image, with `directory` as its directory. Write
 * results to a file there: buildah can lose the end of the output.
 */
export async function runInImage(image: string, directory: string, script: string): Promise<void> {
  const container = (await run(buildah('from', '--pull-never', image))).trim();
  const options = [
    '--isolation=chroot',
    '--user=0',
    `--volume=${directory}:/mnt`,
    '--workingdir=/mnt',
  ];
  try {
    await run(buildah('run', ...options, container, 'bash', '-ec', script));
  } finally {
    await run(buildah('rm', container));
  }
}

/** Builds the stand-ins for the two images that would otherwise come from a public registry. */
export async function buildBaseImages(): Promise<void> {
  await buildPauseImage('1');
  const env = {
    ...mockEndpoints(closedUrl),
    PATH: '/usr/local/bin:/usr/sbin:/usr/bin',
    // conda-forge's Node.js would look for this file where it was installed on this machine.
    OPENSSL_CONF: '/dev/null',
  };
  await imageOfFiles('localhost/base:1', {
    files: { [podsPath('base')]: '/' },
    config: Object.entries(env).flatMap(([name, value]) => ['--env', `${name}=${value}`]),
  });
}

function buildPauseImage(tag: string): Promise<string> {
  return imageOfFiles(`localhost/pause:${tag}`, {
    files: { [podsPath('machine/usr/bin/catatonit')]: '/catatonit' },
    config: ['--entrypoint', '["/catatonit", "-P"]'],
  });
}

/** Builds a stand-in for the etcd image that kubeadm's own manifest runs. */
export function buildPlainEtcdImage(): Promise<string> {
  return imageOfFiles(`localhost/etcd:${imageEtcdVersions['3.6']}`, {
    files: { [etcdBinariesOf('3.6')]: '/usr/local/bin' },
    config: ['--env', 'PATH=/usr/local/bin'],
  });
}

/** Builds stand-ins for the images of kubeadm's control plane, with the tag `version`. */
export async function buildControlPlaneImages(version: string): Promise<void> {
  await buildPlainEtcdImage();
  await buildPauseImage('3.10.1');
  // These binaries need no library, but they are position independent.
  const loader =
    process.arch === 'x64' ? '/lib64/ld-linux-x86-64.so.2' : '/lib/ld-linux-aarch64.so.1';
  for (const name of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler']) {
    await imageOfFiles(`localhost/${name}:${version}`, {
      files: { [podsPath('kubernetes/bin', name)]: `/bin/${name}`, [realpathSync(loader)]: loader },
      config: ['PATH=/bin', 'GOMAXPROCS=1', 'GOGC=300'].flatMap((one) => ['--env', one]),
    });
  }
}

/** Returns the path of the working tree's single binary, and builds it unless it exists. */
export async function buildSingleBinary(): Promise<string> {
  const file = podsPath('images', `e2d-${sourceHash()}`);
  if (existsSync(`${file}.sha256`)) return file;
  const parts = [process.execPath, etcdBinariesOf('3.6')];
  await run(['npm', 'run', 'build:binary', '--', file, ...parts], { cwd: projectDirectory });
  return file;
}

/** Empties the image cache if it has grown large. No cluster may be running. */
export function pruneImages(): void {
  if (countPublished() > maxKeptImages) rmSync(podsPath('images'), { recursive: true });
}

async function imageOfFiles(
  image: string,
  { files, config }: { files: Record<string, string>; config: readonly string[] },
): Promise<string> {
  if (isPublished(image)) return image;
  const container = (await run(buildah('from', 'scratch'))).trim();
  for (const [from, to] of Object.entries(files)) await run(buildah('copy', container, from, to));
  await run(buildah('config', ...config, container));
  await run(buildah('commit', '--rm', '--format', 'docker', container, image));
  await publish(image);
  return image;
}

/** Uncompressed layers cost less CPU time, both here and on the nodes. */
async function publish(image: string): Promise<void> {
  const directory = mkdtempSync(podsPath('images/push-'));
  try {
    await run(buildah('push', '--disable-compression', image, `dir:${directory}`));
    publishDirectory(image, directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function sourceHash(): string {
  const allowed = readFileSync(join(projectDirectory, '.dockerignore'), 'utf8').match(
    /(?<=^!).+/gm,
  );
  const roots = ['Dockerfile', ...(allowed ?? [])];
  const hash = createHash('sha256');
  for (const path of projectFiles()) {
    const file = join(projectDirectory, path);
    if (!roots.some((root) => `${path}/`.startsWith(`${root}/`))) continue;
    hash.update(`${path}\0`).update(readFileSync(file));
  }
  return hash.digest('hex').slice(0, 12);
}
