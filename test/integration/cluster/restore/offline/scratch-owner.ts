/** Starts a scratch etcd in the given directory, prints its process ID, and runs until killed. */
import { join } from 'node:path';
import { makeScratchDirectory } from '../../../../../src/cluster/restore/offline/scratch-directory.ts';
import { startScratchEtcd } from '../../../../../src/cluster/restore/offline/scratch-etcd.ts';
import { snapshotTool } from '../../../../../src/cluster/restore/offline/snapshot-tool.ts';
import { binaries } from './snapshots.ts';

const [file = '', parentDir = '', action] = process.argv.slice(2);
const { signal } = new AbortController();
const directory = await makeScratchDirectory(parentDir);
const dataDir = join(directory, 'data');
await snapshotTool(binaries).restore({
  file,
  dataDir,
  name: 'a',
  peerUrl: 'http://127.0.0.1:2380',
  token: 't',
  signal,
  initialCluster: 'a=http://127.0.0.1:2380',
  integrity: 'trailer',
  bumpRevision: null,
});
const etcd = await startScratchEtcd({ binaries, directory, dataDir, name: 'a', signal });
process.stdout.write(`${etcd.pid}\n`);
if (action === 'exit') process.exit(0);
setInterval(() => undefined, 1_000);
