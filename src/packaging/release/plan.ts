import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { parse } from 'yaml';
import { z } from 'zod';
import { run } from './command.ts';

/** What a release is called, and where it will be published. */
export interface Plan {
  readonly commit: string;
  /** The version of the artifacts. That of a rehearsal ends with `-rehearsal`. */
  readonly version: string;
  /** The repository's web address. */
  readonly repository: string;
  /** The address of the directory that will have the release's files. */
  readonly downloads: string;
  /** The image's name, without a tag. */
  readonly image: string;
  /** The `oci://` address of the chart e2d, without a version. The other is next to it. */
  readonly chart: string;
  /** The release's section of the changelog. */
  readonly changes: string;
  readonly baseImage: string;
  /** The server that replaces the download sites of Node.js and etcd in a rehearsal, or null. */
  readonly standIns: string | null;
}

const options = {
  repository: { type: 'string' },
  registry: { type: 'string' },
  'stand-ins': { type: 'string' },
  'stand-in-base': { type: 'string' },
} as const;

/** publish.sh lists them too. */
export const chartNames = ['e2d', 'e2d-backup'];

export const usage = `Usage: npm run release -- --repository URL --registry NAME

Builds this commit into dist/release, and publishes nothing. Needs buildah, skopeo, Helm and
dpkg-deb. See docs/development/release.md.

  --repository URL       The repository, such as https://github.com/OWNER/e2d
  --registry NAME        The registry for the image and the chart, such as ghcr.io/OWNER
  --stand-ins URL        For a rehearsal: the server that has Node.js and etcd
  --stand-in-base IMAGE  For a rehearsal: the base image
`;

const versioned = z.object({ version: z.string() });
/** An image tag cannot contain the `+` of build metadata. */
const releaseVersion = /^\d+\.\d+\.\d+(-[\da-z]+([.-][\da-z]+)*)?$/;

export const isLoopback = (address: string) => /^(http:\/\/)?localhost(:\d+)?(\/|$)/.test(address);

/** Checks that the checkout in `directory` can be released. Throws what the user must fix. */
export function planRelease(directory: string, args: string[], env: NodeJS.ProcessEnv): Plan {
  const { values } = parseArgs({ args, options });
  const read = (path: string) => readFileSync(join(directory, path), 'utf8');
  const git = (...words: string[]) => run(['git', ...words], { cwd: directory });
  const dirty = git('status', '--porcelain', '--untracked-files=normal');
  if (dirty !== '') throw new Error(`Commit or remove these changes first:\n${dirty}`);

  const { repository, registry } = destinationOf(values, env);
  const { 'stand-ins': standIns = null, 'stand-in-base': standInBase = null } = values;
  if ((standIns === null) !== (standInBase === null)) {
    throw new Error('Pass --stand-ins and --stand-in-base together.');
  }
  if (standIns !== null && !(isLoopback(repository) && isLoopback(registry))) {
    throw new Error('With stand-ins, --repository and --registry must be on localhost.');
  }
  const source = sourceVersion(read, env);
  const version = standIns === null ? source : `${source}-rehearsal`;
  return {
    commit: git('rev-parse', 'HEAD'),
    version,
    repository,
    downloads: `${repository}/releases/download/v${version}`,
    image: `${registry}/e2d`,
    chart: `oci://${registry}/charts/e2d`,
    changes: changesOf(read('CHANGELOG.md'), source),
    baseImage: standInBase ?? baseImageOf(read('Dockerfile')),
    standIns,
  };
}

function destinationOf(given: { repository?: string; registry?: string }, env: NodeJS.ProcessEnv) {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name } = env;
  const repository = given.repository ?? (server && name && `${server}/${name}`);
  // The name of an image must be lower case, but that of a GitHub account need not be.
  const owner = name?.split('/')[0];
  const registry = (given.registry ?? (owner && `ghcr.io/${owner}`))?.toLowerCase();
  if (!repository || !registry) {
    throw new Error('Pass --repository https://github.com/OWNER/e2d and --registry ghcr.io/OWNER.');
  }
  // Both are written into shell and YAML files without escaping.
  if (!/^(https:\/\/[\w.-]+|http:\/\/localhost)(:\d+)?(\/[\w.-]+)+$/.test(repository)) {
    throw new Error(
      `--repository must look like https://github.com/OWNER/e2d, but is ${repository}.`,
    );
  }
  if (!/^[\w.-]+(:\d+)?(\/[\w.-]+)*$/.test(registry)) {
    throw new Error(`--registry must look like ghcr.io/OWNER, but is ${registry}.`);
  }
  return { repository, registry };
}

function sourceVersion(read: (path: string) => string, env: NodeJS.ProcessEnv): string {
  const { version } = versioned.parse(JSON.parse(read('package.json')));
  if (!releaseVersion.test(version)) {
    throw new Error(`The version must look like 1.2.3 or 1.2.3-rc.1, but is ${version}.`);
  }
  for (const name of chartNames) {
    const chart = versioned.parse(parse(read(`docs/deploy/helm/${name}/Chart.yaml`))).version;
    if (chart !== version) {
      throw new Error(`${name}/Chart.yaml has version ${chart}, but package.json has ${version}.`);
    }
  }
  const { GITHUB_REF_TYPE: type, GITHUB_REF_NAME: tag } = env;
  if (type === 'tag' && tag !== `v${version}`) {
    throw new Error(`The tag is ${tag}, but the version in package.json needs v${version}.`);
  }
  return version;
}

/** Unlike Docker, buildah assumes no registry for a short name. */
function baseImageOf(dockerfile: string): string {
  const name = /^ARG BASE=(\S+)$/m.exec(dockerfile)?.[1];
  if (name === undefined) throw new Error('The Dockerfile has no line "ARG BASE=IMAGE".');
  return name.includes('/') ? name : `docker.io/library/${name}`;
}

/** A pre-release can have its own section. Otherwise it shows that of the coming release. */
function changesOf(changelog: string, version: string): string {
  const sections = changelog.split(/^## /m).slice(1);
  for (const name of [version, version.split('-')[0]]) {
    const section = sections.find((text) => text.split(/\s/, 1)[0] === name);
    const changes = section?.replace(/.*/, '').trim();
    if (changes) return changes;
  }
  throw new Error(`CHANGELOG.md lists no changes under "## ${version}".`);
}
