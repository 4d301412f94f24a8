/** Measures the cost of `e2d backup` on a plain etcd at 1,000 separate writes a second. */
import { setTimeout as pause } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';
import { BackupProcess } from '../test/support/backup-process.ts';
import { startEtcdCluster } from '../test/support/etcd-launcher.ts';
import { fileTestStore } from '../test/support/shelf.ts';
import { parseRuns, printTable } from './compare.ts';
import { cpuSeconds, residentMb } from './process-use.ts';

/** Each window holds one merge, which follows every twelfth segment. */
const windowSeconds = 60;
const writesPerSecond = 1_000;
const writers = 10;
const value = Buffer.alloc(100, 'v');

const windows = parseRuns(process.argv, 3);
const { shelf, remove } = fileTestStore();
const etcd = await startEtcdCluster(1);
const { clientUrl, pid } = etcd.member(0);
const flags = ['--etcd-endpoints', clientUrl, '--backup-delay', '5s', ...shelf.access];
const backup = new BackupProcess(flags);
const client = new Etcd3({ hosts: clientUrl });
try {
  await backup.hasStored(1);
  const pids = [backup.pid ?? Number.NaN, pid ?? Number.NaN];
  const [cpu, memory]: [number[][], number[][]] = [[], []];
  for (let window = 0; window < windows; window += 1) {
    const before = pids.map(cpuSeconds);
    const seconds = await writeOneByOne();
    cpu.push(pids.map((one, at) => (100 * (cpuSeconds(one) - (before[at] ?? 0))) / seconds));
    memory.push(pids.map(residentMb));
    const rate = Math.round((windowSeconds * writesPerSecond) / seconds);
    console.error(`window ${window + 1} of ${windows}: ${rate} writes a second`);
  }
  await backup.hasStored(windows * windowSeconds * writesPerSecond + 1);
  const toSides = (pairs: readonly number[][]) => ({
    e2d: pairs.map(([e2d = 0]) => e2d),
    reference: pairs.map(([, reference = 0]) => reference),
  });
  const subject = `of e2d backup at ${writesPerSecond} writes a second (reference: etcd)`;
  printTable([
    {
      measure: `CPU ${subject}`,
      unit: '% of one core',
      ...toSides(cpu),
      goal: 'a third of the reference',
      met: (e2d, reference) => e2d <= reference / 3,
    },
    {
      measure: `resident memory ${subject}`,
      unit: 'MB',
      ...toSides(memory),
      goal: 'at most 128 MB',
      met: (e2d) => e2d <= 128,
    },
  ]);
} finally {
  client.close();
  await backup.destroy();
  await etcd.stop();
  remove();
}

/** Each write is its own revision, as with Kubernetes. Returns the elapsed seconds. */
async function writeOneByOne(): Promise<number> {
  const startedAtMs = performance.now();
  const write = async (_: unknown, writer: number) => {
    for (let done = writer; done < windowSeconds * writesPerSecond; done += writers) {
      await pause(Math.max(0, startedAtMs + (1_000 * done) / writesPerSecond - performance.now()));
      await client.kv.put({ key: Buffer.from(`/bench/${done % 10_000}`), value });
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
  return (performance.now() - startedAtMs) / 1_000;
}
