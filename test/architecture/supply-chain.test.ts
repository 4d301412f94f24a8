import { execFileSync } from 'node:child_process';
import semver from 'semver';
import { describe, expect, test } from 'vitest';
import { lockedPackages, productionPackages } from '../../src/packaging/lock-file.ts';
import { readPackageMetadata } from '../../src/packaging/project.ts';
import { auditVerdict } from '../supply-chain/audit-verdict.ts';
import { refOf, sbomFile, sbomText } from '../supply-chain/sbom.ts';
import { projectDirectory, readProjectFile } from './project-files.ts';

/** The direct dependencies. A new one needs a reason, because it runs with e2d's privileges. */
const directDependencies = {
  '@aws-sdk/client-auto-scaling': 'the members of an auto-scaling group',
  '@aws-sdk/client-ec2': 'the addresses of instances',
  '@aws-sdk/client-s3': 'snapshots in S3',
  '@aws-sdk/credential-providers': 'profiles and roles',
  '@aws-sdk/ec2-metadata-service': 'the region of an instance',
  '@smithy/node-http-handler': 'the timeouts and proxy of AWS requests',
  '@azure/identity': 'identities of Azure',
  '@azure/storage-blob': 'snapshots in Azure',
  '@grpc/grpc-js': 'calls to etcd',
  asn1js: 'certificates',
  cac: 'commands',
  cockatiel: 'retries in etcd3',
  croner: 'schedules of snapshots',
  echarts: 'the charts of e2d usage --html; it runs only in the browser',
  etcd3: 'calls to etcd',
  'google-auth-library': 'identities of Google',
  'https-proxy-agent': 'proxies for downloads and heartbeats',
  pino: 'the log',
  pkijs: 'certificates',
  protobufjs: "etcd's messages; gRPC already depends on it",
  rxjs: 'streams of facts',
  xstate: 'the charts',
  yaml: 'the configuration file',
  zod: 'shapes of what comes from outside',
};
const maxProductionPackages = 167;
const licences = ['0BSD', 'Apache-2.0', 'BSD-3-Clause', 'ISC', 'MIT'];
/** Its script only prints a version warning, and the project never runs it. */
const withInstallScript = ['protobufjs'];

describe('production packages', () => {
  test('are only those that e2d needs', () => {
    expect([...readPackageMetadata().inlinedDependencies].sort()).toEqual(
      Object.keys(directDependencies).sort(),
    );
    expect(productionPackages().length).toBeLessThanOrEqual(maxProductionPackages);
  });

  test('are not installed with e2d, except those that e2db imports', () => {
    // Put a new package into devDependencies, and list it in inlinedDependencies.
    expect(JSON.parse(readProjectFile('package.json'))).not.toHaveProperty('dependencies');
    const installed = Object.keys(readPackageMetadata().optionalDependencies);
    expect(installed).toEqual(['@grpc/grpc-js', 'etcd3', 'rxjs']);
  });

  test('have licences that are compatible with that of e2d', () => {
    const incompatible = productionPackages().filter(
      ({ license = '' }) => !licences.includes(license),
    );
    expect(incompatible.map(({ path, license }) => `${path}: ${license}`)).toEqual([]);
  });

  test('are pinned by a SHA-512 hash in the lockfile', () => {
    const unhashed = productionPackages().filter(
      ({ integrity = '' }) => !/^sha512-[A-Za-z0-9+/]{86}==$/.test(integrity),
    );
    expect(unhashed.map(({ path }) => path)).toEqual([]);
  });

  test('run no install scripts', () => {
    const scripted = productionPackages().filter(({ hasInstallScript }) => hasInstallScript);
    expect(scripted.map(({ name }) => name)).toEqual(withInstallScript);
    const installs = ['package.json', 'Dockerfile'].flatMap((path) =>
      readProjectFile(path).match(/npm ci[^&\n]*/g),
    );
    expect(installs).toHaveLength(2);
    for (const command of installs) expect(command).toContain('--ignore-scripts');
  });
});

describe('all packages', () => {
  test('in package.json are pinned to the version in the lockfile', () => {
    const { optionalDependencies, devDependencies } = readPackageMetadata();
    const locked = new Map(lockedPackages().map(({ path, version }) => [path, version]));
    for (const [name, wanted] of Object.entries({ ...optionalDependencies, ...devDependencies })) {
      // An alias names its package before the version.
      const version = wanted.replace(/^npm:[a-z-]+@/, '');
      expect(version, name).toMatch(/^\d+\.\d+\.\d+$/);
      expect(version, name).toBe(locked.get(`node_modules/${name}`));
    }
  });

  test.each(['.', '.github/site'])(
    'in %s support the oldest Node.js that e2d does',
    (directory) => {
      const oldest = semver.minVersion(readPackageMetadata().engines.node);
      const ranges = lockedPackages(directory).flatMap(({ path, engines: { node } }) =>
        node === undefined ? [] : { path, node },
      );
      expect(ranges).not.toEqual([]);
      expect(ranges.filter(({ node }) => !semver.satisfies(oldest, node))).toEqual([]);
    },
  );

  test('need the major version of Node.js that the image has', () => {
    const oldest = semver.minVersion(readPackageMetadata().engines.node);
    expect(readProjectFile('Dockerfile')).toContain(`ARG BASE=node:${oldest.major}-`);
  });

  test.each(['.', '.github/site'])('in %s are not tied to a registry', (directory) => {
    const tied = lockedPackages(directory).filter(({ resolved }) => resolved !== undefined);
    expect(tied.map(({ path }) => path)).toEqual([]);
    expect(readProjectFile(`${directory}/.npmrc`)).toContain(
      'omit-lockfile-registry-resolved=true',
    );
  });

  test('without a hash are optional dev tools for other platforms', () => {
    const unhashed = lockedPackages().filter(({ integrity }) => integrity === undefined);
    expect(unhashed.filter(({ dev, optional }) => !(dev && optional))).toEqual([]);
  });
});

test("the tests pin one release of the base image's major version of Node.js", () => {
  const [, major] =
    /^FROM \S*node:(\d+)/m.exec(readProjectFile('.github/base-image/Dockerfile')) ?? [];
  const pin = new RegExp(`\\bnode=(${major}\\.[\\d.]+)`);
  const [first, ...others] = ['.ci/install-pod-tools', 'test/release/make-stand-ins.sh'].map(
    (path) => pin.exec(readProjectFile(path))?.[1],
  );
  expect(first).toBeDefined();
  expect(others).toEqual([first]);
});

test('the Dockerfile has the base image that Dependabot updates in .github/base-image', () => {
  const [, image] = /^FROM (\S+)$/m.exec(readProjectFile('.github/base-image/Dockerfile')) ?? [];
  expect(readProjectFile('Dockerfile').split('\n')).toContain(`ARG BASE=${image}`);
});

describe('the SBOM', () => {
  const committed = readProjectFile(sbomFile);

  test('matches the lockfile: run `npm run sbom` when this fails', () => {
    expect(committed).toBe(sbomText());
  });

  test('lists exactly the production packages that npm reports', () => {
    const direct = readPackageMetadata().inlinedDependencies.map((name) => `[name="${name}"]`);
    const inlined = `:root > :is(${direct.join(', ')})`;
    const output = execFileSync(
      'npm',
      ['query', '--package-lock-only', `${inlined}, ${inlined} *`],
      {
        cwd: projectDirectory,
        encoding: 'utf8' as const,
        maxBuffer: 2 ** 25,
        stdio: ['ignore', 'pipe', 'ignore'],
      },
    );
    const reported = JSON.parse(output) as { name: string; version: string }[];
    const { components } = JSON.parse(committed) as { components: { 'bom-ref': string }[] };
    const listed = components.map((one) => one['bom-ref']).sort();
    expect(listed).toEqual([...new Set(reported.map(refOf))].sort());
  });

  test('lists the dependencies of each package', () => {
    const { dependencies } = JSON.parse(committed) as {
      dependencies: { ref: string; dependsOn: string[] }[];
    };
    const needs = new Map(dependencies.map(({ ref, dependsOn }) => [ref, dependsOn]));
    for (const one of productionPackages()) {
      const listed = needs.get(refOf(one))?.map((ref) => ref.replace(/(?<=.)@[^@]*$/, ''));
      expect(listed, one.path).toEqual(Object.keys(one.dependencies).sort());
    }
  });
});

describe('an audit', () => {
  test('fails on a high-severity vulnerability in a production package', () => {
    const x = { name: 'x', severity: 'high', range: '<2', nodes: ['node_modules/x'] };
    const y = { name: 'y', severity: 'moderate', nodes: ['node_modules/y'] };
    const tool = { name: 'tool', severity: 'critical', nodes: ['node_modules/tool'] };
    const audit = (vulnerabilities: object) =>
      auditVerdict(JSON.stringify({ vulnerabilities }), [...x.nodes, ...y.nodes]);
    expect(audit({ x, y, tool })).toEqual({ kind: 'vulnerable', sentences: ['x <2: high'] });
    expect(audit({ y, tool }).kind).toBe('clean');
  });

  test.each(['', '{}', 'null', '<html>', '{"message":"no","error":{"summary":"","code":"E"}}'])(
    'without a report counts as unanswered: %s',
    (output) => {
      expect(auditVerdict(output, []).kind).toBe('unanswered');
    },
  );
});
