import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { AptSuite } from '../../../../../src/adapters/etcd/binaries/apt.ts';
import { type FakeEtcd, writeFakeEtcd } from './fake-etcd.ts';

/** The packages of a suite. `clientVersion` is set if etcd-client has a different version. */
export interface FakeSuite extends FakeEtcd {
  readonly suite: string;
  readonly packageVersion: string;
  readonly clientVersion?: string;
}

/** Builds a real apt repository in a directory, and returns its suites in the given order. */
export async function writeRepository(
  directory: string,
  fakeSuites: readonly FakeSuite[],
): Promise<AptSuite[]> {
  const arch = execFileSync('dpkg', ['--print-architecture'], { encoding: 'utf8' }).trim();
  for (const fakeSuite of fakeSuites) {
    const index = join(directory, 'dists', fakeSuite.suite, 'main', `binary-${arch}`);
    await mkdir(index, { recursive: true });
    const [server, client] = [
      fakeSuite.packageVersion,
      fakeSuite.clientVersion ?? fakeSuite.packageVersion,
    ];
    const packages = [
      await build(directory, fakeSuite, { name: 'etcd-server', version: server, arch }),
      await build(directory, fakeSuite, { name: 'etcd-client', version: client, arch }),
    ];
    await writeFile(join(index, 'Packages'), packages.join('\n'));
  }
  return fakeSuites.map(({ suite }) => suiteOf(directory, suite));
}

/** Describes a suite of the repository, which need not exist. */
export function suiteOf(directory: string, suite: string): AptSuite {
  const line = { uri: `file:${directory}`, suite, component: 'main', trust: { Trusted: 'yes' } };
  return { name: suite, sources: [line] };
}

interface PackageName {
  readonly name: 'etcd-server' | 'etcd-client';
  readonly version: string;
  readonly arch: string;
}

/** Builds a package and returns its entry for the Packages index. */
async function build(
  directory: string,
  fakeSuite: FakeSuite,
  packaged: PackageName,
): Promise<string> {
  const { name, version, arch } = packaged;
  const root = join(directory, 'build', fakeSuite.suite, name);
  const others = name === 'etcd-server' ? ['etcdctl', 'etcdutl'] : ['etcd'];
  const without = [...others, ...(fakeSuite.without ?? [])];
  await writeFakeEtcd(join(root, 'usr', 'bin'), { ...fakeSuite, without });
  const control = `Package: ${name}\nVersion: ${version}\nArchitecture: ${arch}\nMaintainer: T <t@e2d.test>\nDescription: fake\n`;
  await mkdir(join(root, 'DEBIAN'));
  await writeFile(join(root, 'DEBIAN', 'control'), control);
  const file = join('pool', `${fakeSuite.suite}-${name}.deb`);
  await mkdir(join(directory, 'pool'), { recursive: true });
  execFileSync('dpkg-deb', ['--root-owner-group', '--build', root, join(directory, file)]);
  const bytes = await readFile(join(directory, file));
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  return `${control}Filename: ${file}\nSize: ${bytes.length}\nSHA256: ${sha256}\n`;
}
