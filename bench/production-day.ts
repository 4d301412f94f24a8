/**
 * Takes plain etcd, `e2d backup` and three managed members through the events of a production day,
 * under load. README.md has the method and the options.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { freeBytesIn } from '../src/base/preflight/free-space.ts';
import { backedUpEtcd } from './production-day/backed-up-etcd.ts';
import { filledSnapshot } from './production-day/database.ts';
import { managedEtcd } from './production-day/managed-etcd.ts';
import { measurePhase } from './production-day/phases.ts';
import { plainEtcd } from './production-day/plain-etcd.ts';
import { phaseNames, readResults, saveResult, sideNames } from './production-day/results.ts';
import { printReport } from './production-day/verdicts.ts';

const sides = { etcd: plainEtcd, backup: backedUpEtcd, run: managedEtcd };
/** The filled database, two stored snapshots, and two copies on each restoring member. */
const databaseCopies = 9;
/** On average, for further snapshots and the growth of the database. */
const copiesPerPhase = 0.75;
const walMegabytes = 2_000;

const { values } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '400' },
    runs: { type: 'string', default: '1' },
    seconds: { type: 'string', default: '30' },
    rate: { type: 'string', default: '200' },
    phases: { type: 'string', default: phaseNames.join() },
    sides: { type: 'string', default: sideNames.join() },
    dir: { type: 'string', default: join(tmpdir(), 'e2d-day') },
  },
});
const positive = z.coerce.number().positive();
const list = z.string().transform((text) => text.split(','));
const options = z
  .object({
    megabytes: positive,
    runs: z.coerce.number().int().nonnegative(),
    seconds: positive,
    rate: positive,
    phases: list.pipe(z.array(z.enum(phaseNames))),
    sides: list.pipe(z.array(z.enum(sideNames))),
    dir: z.string().transform((path) => resolve(path)),
  })
  .parse(values);
const resultsFile = join(options.dir, 'results.jsonl');

if (options.runs > 0) await measure();
printReport(readResults(resultsFile));

async function measure(): Promise<void> {
  const { dir, megabytes, runs } = options;
  if (process.env['E2D_ETCD_BIN_DIR'] === undefined) throw new Error('Set E2D_ETCD_BIN_DIR.');
  mkdirSync(dir, { recursive: true });
  const copies = databaseCopies + copiesPerPhase * options.phases.length;
  const neededMb = copies * megabytes + walMegabytes;
  if (((await freeBytesIn(dir)) ?? Infinity) < neededMb * 1e6)
    throw new Error(`${dir} needs ${neededMb} MB of free disk space.`);
  const work = mkdtempSync(join(dir, 'work-'));
  process.env['TMPDIR'] = work;
  const removeWork = () => rmSync(work, { recursive: true, force: true, maxRetries: 5 });
  // Clusters stop their processes in exit handlers, which an unhandled signal would skip.
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.once(signal, () => process.on('exit', removeWork).exit(130));
  const seed = await filledSnapshot(dir, megabytes);
  for (let run = 0; run < runs; run += 1) {
    for (const name of run % 2 === 0 ? options.sides : options.sides.toReversed())
      await measureSide(name, seed);
  }
  removeWork();
}

/** A side that fails does not waste the run for the others. */
async function measureSide(name: keyof typeof sides, seed: string): Promise<void> {
  const { megabytes, rate } = options;
  const side = await sides[name](seed);
  try {
    await side.start();
    for (const phase of phaseNames.filter((known) => options.phases.includes(known))) {
      const figures = await measurePhase(phase, side, options);
      saveResult(resultsFile, { megabytes, rate, side: name, phase, figures });
    }
  } catch (error) {
    console.error(`The side "${name}" failed.`, error);
    process.exitCode = 1;
  } finally {
    for (const [index, { log }] of side.daemons().entries())
      writeFileSync(join(options.dir, `${name}-${index}.log`), log());
    await side.destroy();
  }
}
