import { mkdtemp, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { shellQuote } from '../../../machines/shell-quote.ts';
import { identifyProcess } from '../../adapters/etcd/process/proc.ts';

const directoryName = /^\.e2d-moment-(\d+)-(\d+)-\w{6}$/;

/** Creates a private directory next to `output`, named after this process. The caller removes it. */
export async function makeExportDirectory(output: string): Promise<string> {
  const owner = `${process.pid}-${await startTimeOf(process.pid)}`;
  return mkdtemp(join(dirname(output), `.e2d-moment-${owner}-`));
}

/**
 * Names the directories that killed exports left next to `output`. They are not deleted, because
 * their owner could be running in another container or on another machine.
 */
export async function unfinishedExportWarnings(output: string): Promise<string[]> {
  const warnings: string[] = [];
  // An unusable directory is reported when the file is created.
  for (const name of await readdir(dirname(output)).catch(() => [])) {
    const [, pid, startTime] = directoryName.exec(name) ?? [];
    if (pid === undefined || (await startTimeOf(Number(pid))) === startTime) continue;
    warnings.push(
      'An unfinished export left unencrypted data. Unless it still runs elsewhere, delete it: ' +
        `rm -r ${shellQuote(join(dirname(output), name))}`,
    );
  }
  return warnings;
}

/** A plain download must also work where the process table cannot be read. */
async function startTimeOf(pid: number): Promise<string> {
  return (await identifyProcess(pid).catch(() => null))?.startTime ?? '0';
}
