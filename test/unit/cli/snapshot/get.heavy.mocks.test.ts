import { readdirSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { freeBytesIn } from '../../../../src/base/preflight/free-space.ts';
import { makeExportDirectory } from '../../../../src/cli/snapshot/export-directory.ts';
import { callE2d } from '../../../support/call-e2d.ts';
import { putOf } from '../../cluster/backup/change-log/segments/samples.ts';
import { storeOf, taken } from './stored-history.ts';

vi.mock('../../../../src/base/preflight/free-space.ts', { spy: true });
vi.mock('../../../../src/cli/snapshot/export-directory.ts', { spy: true });

let directory: string;
let output: string;
beforeEach(async () => {
  directory = await storeOf([taken(0, 'oak', 10), { 11: putOf('a', 'value') }]);
  output = join(directory, 'out.db');
  vi.mocked(freeBytesIn).mockResolvedValue(100 * 2 ** 20);
  return () => rm(directory, { recursive: true });
});

const get = () =>
  callE2d(
    'snapshot',
    'get',
    'latest',
    '--output',
    output,
    `--snapshot-backup-url=file://${directory}`,
  );

test('an export asks for the space of its replay before the download', async () => {
  expect((await get()).err).toContain(`${directory}: 100 MiB is free, and the export needs 28`);
});

test('an export names the data of a killed export, but not of a running one', async () => {
  const killed = join(directory, `.e2d-moment-${process.pid}-1-abcdef`);
  await mkdir(killed);
  const running = await makeExportDirectory(output);
  const { err } = await get();
  expect(err).toContain(`rm -r ${killed}\n`);
  expect(err).not.toContain(running);
});

test('an export whose terminal closes removes its data, and then dies of the signal', async () => {
  vi.mocked(freeBytesIn).mockResolvedValue(2 ** 40);
  const before = readdirSync(directory);
  vi.mocked(makeExportDirectory).mockImplementationOnce(async () => {
    const created = await makeExportDirectory(output);
    process.emit('SIGHUP', 'SIGHUP');
    return created;
  });
  const deaths: unknown[] = [];
  const kill = vi.spyOn(process, 'kill').mockImplementation((pid, signal) => {
    deaths.push({ pid, signal, files: readdirSync(directory) });
    return true;
  });
  onTestFinished(() => kill.mockRestore());
  // The stored snapshot is no database, so a download that went on would report damage.
  expect((await get()).err).toContain('SIGHUP');
  expect(deaths).toEqual([{ pid: process.pid, signal: 'SIGHUP', files: before }]);
});
