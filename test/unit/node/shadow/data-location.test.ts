import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BehaviorSubject } from 'rxjs';
import { expect, onTestFinished, test } from 'vitest';
import type { ObservedEtcd } from '../../../../src/node/shadow/observed-etcd.ts';
import { ShadowHost } from '../../../../src/node/shadow/shadow-host.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const answers: ObservedEtcd = {
  kind: 'answers',
  version: '3.6.14',
  isFull: false,
  owner: { memberId: 'ma', clusterId: 'c1' },
};

function tempDirIn(parent: string): string {
  const directory = mkdtempSync(join(parent, 'e2d-place-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Returns a shadow next to a responding etcd, after it has recorded where the data is. */
async function startShadow(dataDir: string) {
  const stateDir = tempDirIn(tmpdir());
  const notes = join(stateDir, 'shadow', 'data-place.json');
  const urls = { peerAdvertise: 'http://127.0.0.1:1', clientAdvertise: 'http://127.0.0.1:2' };
  const neighbour$ = new BehaviorSubject<ObservedEtcd>(answers);
  const host = new ShadowHost({ dataDir, stateDir, urls } as never, neighbour$);
  const said: unknown[] = [];
  const subscription = host.follow({ warn: (sentence: unknown) => said.push(sentence) });
  onTestFinished(() => subscription.unsubscribe());
  const noted = () => JSON.parse(readFileSync(notes, 'utf8'));
  const isRecorded = () => {
    try {
      return noted().dataDir === dataDir;
    } catch {
      return false;
    }
  };
  await waitUntil(isRecorded, { what: 'the location of the data is recorded', withinMs: 5_000 });
  return { host, neighbour$, said, notes, noted };
}

test('S1: a disk that is mounted late does not count as lost data', async () => {
  const dataDir = join(tempDirIn('/dev/shm'), 'data');
  mkdirSync(join(dataDir, 'member'), { recursive: true });
  const { host, neighbour$, notes, noted, said } = await startShadow(dataDir);
  expect(noted()).toMatchObject({ mountPoint: '/dev/shm', isHere: true });
  expect(said).toEqual([]);

  rmSync(dataDir, { recursive: true });
  neighbour$.next({ kind: 'gone' });
  expect((await host.inspectData()).data).toEqual({ kind: 'none' });
  // This is the state after a reboot, before the other manager has mounted the disk.
  writeFileSync(notes, JSON.stringify({ ...noted(), mountPoint: dataDir }));
  const problem = expect.stringContaining('nothing is mounted there now');
  expect((await host.inspectData()).data).toMatchObject({ kind: 'unknown', problem });
});

test('S1: data that another manager keeps elsewhere does not count as lost', async () => {
  const dataDir = tempDirIn(tmpdir());
  const { host, neighbour$, said } = await startShadow(dataDir);
  const sentence = `etcd is running, but its data is not in ${dataDir}: set --data-dir to the directory`;
  await waitUntil(() => said.length > 0, { what: 'the shadow logs a warning', withinMs: 5_000 });
  expect(said).toEqual([expect.stringContaining(sentence)]);
  expect(host.warnings()).toEqual([expect.stringContaining(sentence)]);
  neighbour$.next({ kind: 'gone' });
  expect((await host.inspectData()).data).toMatchObject({ kind: 'unknown' });
});
