import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openDispute } from '../../../../machines/backup/graph/open-dispute.ts';
import { nameOfRetiredKey } from '../../../../machines/backup/key-change.ts';
import {
  memberVerdictKey,
  settledDisputeKey,
} from '../../../../machines/backup/verdict-records.ts';
import { MemberVerdicts } from '../../../../src/cluster/backup/disputes/verdict-store.ts';
import { keyFromFile } from '../../../../src/cluster/backup/formats/snapshot-key.ts';
import { openSnapshots } from '../../../../src/cluster/backup/open-snapshots.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { load } from '../../base/config/machine.ts';
import { storeOf, taken } from './stored-history.ts';

test('S38: --accept settles a dispute only with the snapshot that starts it', async () => {
  const before = taken(0, 'oak', 10);
  const contradiction = {
    snapshotId: before.id,
    hasMajority: false,
    isRevert: false,
    isDisputed: true,
  };
  const since = { ...taken(60, 'oak', 20), ordinal: 1, contradiction };
  const store = await storeOf([before, {}], [since, {}]);
  onTestFinished(() => rm(store, { recursive: true }));
  const accept = (...args: string[]) =>
    callE2d('snapshot', 'verify', '--snapshot-backup-url', `file://${store}`, '--accept', ...args);
  const isSettled = () => existsSync(join(store, settledDisputeKey(before.id)));

  expect((await accept(before.id)).err).toContain(since.id);
  expect(await accept(since.id, '--all')).toMatchObject({ exit: 2 });
  expect(isSettled()).toBe(false);
  const { out } = await accept(since.id);
  expect(out).toContain('ends the dispute');
  expect(out).toContain(`${before.id}@latest`);
  expect(isSettled()).toBe(true);
  const repeated = await accept(since.id);
  expect(repeated).toMatchObject({ exit: 0, out: expect.stringContaining('already ended') });
  expect(repeated.out).not.toContain('ends the dispute');
});

test('S38: --accept takes the start of any later history of the dispute', async () => {
  const before = taken(0, 'oak', 10);
  const contradiction = {
    snapshotId: before.id,
    hasMajority: true,
    isRevert: false,
    isDisputed: true,
  };
  const first = { ...taken(60, 'oak', 20), ordinal: 1, contradiction };
  const second = { ...taken(120, 'oak', 30), ordinal: 2, contradiction };
  const store = await storeOf([before, {}], [first, {}], [second, {}]);
  onTestFinished(() => rm(store, { recursive: true }));
  const flags = ['--snapshot-backup-url', `file://${store}`, '--accept', first.id];
  expect(await callE2d('snapshot', 'verify', ...flags)).toMatchObject({
    exit: 0,
    err: expect.stringContaining('The members were not compared'),
  });
  expect(existsSync(join(store, settledDisputeKey(before.id)))).toBe(true);
});

test('S34: only a key that the newest snapshot does not need can be retired', async () => {
  const keyWith = async (fill: number) => {
    const file = join(temporaryDirectory('key'), 'backup.key');
    await writeFile(file, Buffer.alloc(32, fill), { mode: 0o600 });
    return { file, id: (await keyFromFile(file)).id };
  };
  const [old, current] = [await keyWith(1), await keyWith(2)];
  const store = await storeOf(
    [{ ...taken(0, 'oak', 10), encryptionKeyId: old.id }, {}],
    [{ ...taken(60, 'oak', 20), encryptionKeyId: current.id }, {}],
  );
  onTestFinished(() => rm(store, { recursive: true }));
  const flags = ['--snapshot-backup-url', `file://${store}`, '--snapshot-decryption-key-file'];
  const call = (key: typeof old, ...args: string[]) =>
    callE2d('snapshot', ...args, ...flags, key.file);

  expect(await call(old, 'verify', '--retire-key', current.id)).toMatchObject({
    exit: 2,
    err: expect.stringContaining(`Older snapshots need ${old.id}.`),
  });
  expect((await readdir(store)).join()).not.toContain('retired');
  expect((await call(current, 'list')).out).not.toContain('retired');
  expect(await call(current, 'verify', '--retire-key', old.id)).toMatchObject({ exit: 0 });
  expect((await call(current, 'list')).out).toContain(`Key ${old.id} is retired`);
});

test('S34, S38: with encryption, only markers that the key has signed count', async ({
  signal,
}) => {
  const keyFile = join(temporaryDirectory('key'), 'backup.key');
  await writeFile(keyFile, Buffer.alloc(32, 1), { mode: 0o600 });
  const oldKeyId = 'a'.repeat(16);
  const before = { ...taken(0, 'oak', 10), encryptionKeyId: oldKeyId };
  const since = {
    ...taken(60, 'oak', 20),
    ordinal: 1,
    contradiction: { snapshotId: before.id, hasMajority: false, isRevert: false, isDisputed: true },
    encryptionKeyId: (await keyFromFile(keyFile)).id,
  };
  const store = await storeOf([before, {}], [since, {}]);
  onTestFinished(() => rm(store, { recursive: true }));
  const { snapshots } = await load({ flags: { 'snapshot-backup-url': `file://${store}` } });
  const key = { kind: 'key-file', path: keyFile } as const;
  const node = await openSnapshots({ ...snapshots, encryptionKeyFile: key, readKeyFiles: [key] });
  onTestFinished(() => node.close());
  const reader = await openSnapshots({ ...snapshots, readKeyFiles: [key] });
  onTestFinished(() => reader.close());
  const counted = async ({ catalogue } = node) => {
    const { entries, verdicts, retiredKeys } = await catalogue.list({ signal });
    return [!openDispute(entries, 'oak'), verdicts !== undefined, retiredKeys !== undefined];
  };
  const verdict = { clusterId: 'c1', memberId: 'b', number: 1, kind: 'damaged' };
  const forged = [
    settledDisputeKey(before.id),
    memberVerdictKey(verdict),
    nameOfRetiredKey({ keyId: oldKeyId, upToMs: 1 }),
  ].flatMap((name) => [name, `${name}.hmac-${'0'.repeat(32)}`]);
  for (const path of forged.map((name) => join(store, name))) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, '{}');
  }
  expect(await counted()).toEqual([false, false, false]);
  expect(await counted(reader)).toEqual([false, false, false]);

  const verify = ['snapshot', 'verify', '--snapshot-backup-url', `file://${store}`];
  for (const args of [
    [...verify, '--accept', since.id],
    [...verify, '--retire-key', oldKeyId],
  ]) {
    expect((await callE2d(...args)).err).toContain('Cannot sign the confirmation');
    expect((await callE2d(...args, '--snapshot-decryption-key-file', keyFile)).exit).toBe(0);
  }
  await new MemberVerdicts(async () => node).record(['b'], 'damaged', { ...verdict, signal });
  expect(await counted()).toEqual([true, true, true]);
  expect(await counted(reader)).toEqual([true, true, true]);
});
