import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { deadline } from '../clock/deadline.ts';
import { locateEtcd } from '../etcd/binaries/locate.ts';
import { progressLines } from '../etcd/binaries/progress-lines.ts';
import { listEngines } from './engines.ts';
import { copyProgram } from './program.ts';
import { projectFolder, readPackageMetadata } from './project.ts';

const installWithinMs = 600_000;

/** Archives a directory reproducibly, so that a rebuild can be compared byte for byte. */
function archiveOf(folder: string): Buffer {
  const same = ['--sort=name', '--mtime=@0', '--owner=0', '--group=0', '--numeric-owner'];
  const tar = ['--create', ...same, '--mode=u+rwX,go=rX', '--directory', folder, '.'];
  return execFileSync('tar', ['--use-compress-program=gzip -n', ...tar], { maxBuffer: 2 ** 30 });
}

const names = ['etcd', 'etcdctl', 'etcdutl'];

/** Returns the directory of the etcd binary that e2d would run on this machine. */
async function ownEtcd(): Promise<string> {
  const { dir } = await locateEtcd({
    env: process.env,
    signal: deadline(installWithinMs),
    onProgress: progressLines({
      isTerminal: process.stderr.isTTY,
      write: (text) => process.stderr.write(text),
    }),
  });
  return dir;
}

/**
 * `npm run build:binary [-- FILE [NODE ETCD_BIN_DIR]]` builds a single file that needs neither
 * Node.js nor a network. Pass another platform's binaries to build for that platform.
 */
const [target = join(projectFolder, `e2d-${process.platform}-${process.arch}`), node, etcdBinDir] =
  process.argv.slice(2);
const folder = mkdtempSync(join(tmpdir(), 'e2d-binary-'));
try {
  const program = join(folder, 'program');
  copyProgram(program, readPackageMetadata());
  cpSync(node ?? process.execPath, join(folder, 'node'));
  const etcd = etcdBinDir ?? (await ownEtcd());
  for (const name of names.filter((one) => existsSync(join(etcd, one)))) {
    cpSync(join(etcd, name), join(folder, 'etcd', name), { dereference: true });
  }
  const sbom = listEngines(join(program, 'docs/sbom.cdx.json'), [
    { name: 'node', path: join(folder, 'node') },
    { name: 'etcd', path: join(folder, 'etcd/etcd') },
  ]);
  const archive = archiveOf(folder);
  const digest = createHash('sha256').update(archive).digest('hex').slice(0, 16);
  const script = readFileSync(join(projectFolder, 'src/packaging/unpack.sh'), 'utf8');
  const head = script
    .replace('DIGEST', digest)
    .replace('LINES', String(script.trimEnd().split('\n').length + 1));
  const binary = Buffer.concat([Buffer.from(head), archive]);
  writeFileSync(target, binary, { mode: 0o755 });
  const sum = createHash('sha256').update(binary).digest('hex');
  writeFileSync(`${target}.sha256`, `${sum}  ${basename(target)}\n`);
  writeFileSync(`${target}.cdx.json`, sbom);
  process.stdout.write(`Wrote ${resolve(target)}.\n`);
} finally {
  rmSync(folder, { recursive: true });
}
