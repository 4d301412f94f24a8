import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readIdentity } from '../../../src/adapters/etcd/data-dir/identity-file.ts';
import { parseClusterRecord } from '../../../src/adapters/etcd/e2d-keys/cluster-record.ts';
import { readBootId } from '../../../src/adapters/etcd/process/proc.ts';
import { openFileStore } from '../../../src/adapters/object-stores/directory/store.ts';
import { Catalogue } from '../../../src/cluster/backup/listing/read-catalogue.ts';
import { resumePointIn } from '../../../src/cluster/backup-only/resume-point.ts';
import { callE2d } from '../../support/call-e2d.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { readFixture, releasesSince040, unpack } from './releases.ts';

function unpacked(release: string, archive: 'shared-store' | 'backup-only', path: string): string {
  const directory = temporaryDirectory('compatibility');
  return join(unpack(release, archive, directory), path);
}

describe.each(releasesSince040)('the records of %s', (release) => {
  const { alive, listed, clusterRecord, etcdChecksum } = readFixture(release, 'shared-store.json');

  test('S33: the alive records still show two clusters in one backup store', async () => {
    const store = unpacked(release, 'shared-store', 'store');
    const bounds = { signal: new AbortController().signal };
    const listing = await new Catalogue(openFileStore(store)).list(bounds);
    expect(new Set(listing.alive)).toEqual(new Set(alive));
    const flags = ['--snapshot-backup-url', `file://${store}`, '--json'];
    expect(JSON.parse((await callE2d('snapshot', 'list', ...flags)).out)).toMatchObject(listed);
  });

  test('S23: the stored etcd checksum is read from etcd and from the disk', async () => {
    const stored = { etcdChecksums: [etcdChecksum] };
    expect(parseClusterRecord({ value: clusterRecord })).toMatchObject(stored);
    expect(await readIdentity(unpacked(release, 'shared-store', 'n1/e2d'))).toMatchObject(stored);
  });

  test('S26: the resume point is read, but only in the directory that it names', async () => {
    const stateDir = unpacked(release, 'backup-only', 'crashed');
    expect(await resumePointIn(stateDir).read()).toBeNull();

    const path = join(stateDir, 'resume-point.json');
    const stored = JSON.parse(readFileSync(path, 'utf8'));
    const { dev, ino } = statSync(stateDir, { bigint: true });
    const directory = `${await readBootId()}/${dev}/${ino}`;
    writeFileSync(path, JSON.stringify({ ...stored, directory }));
    const { lineage, position } = stored.evidence;
    expect(await resumePointIn(stateDir).read()).toMatchObject({ lineage, position });
  });
});
