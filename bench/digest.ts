/**
 * Measures what the digests of all keys cost. README.md has the method.
 *
 * `tsx bench/digest.ts --dir DIR [--keys N] [--runs N] [PART...]`
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parsePositive, parseRuns, secondsOf } from './compare.ts';
import { cachedSnapshot } from './digest-database.ts';
import { measureNode } from './digest-node.ts';
import { measureReads } from './digest-reads.ts';

const text = { type: 'string' } as const;
const { values, positionals } = parseArgs({
  options: { dir: text, keys: text, runs: text },
  allowPositionals: true,
});
if (values.dir === undefined) throw new Error('Pass --dir, a directory for the filled databases.');
const directory = resolve(values.dir);
const keys = parsePositive(process.argv, '--keys', 1_000_000);
const runs = parseRuns(process.argv, 5);

/** Four of these keys fill a page of 4 kB. */
const manyKeys = () => cachedSnapshot(directory, keys, 840);
const largeValues = () => cachedSnapshot(directory, Math.ceil(keys / 1_000), 1_000_000);
const parts: Readonly<Record<string, () => Promise<unknown>>> = {
  fill: () => manyKeys().then(largeValues),
  node: async () => measureNode(await manyKeys(), runs),
  reads: async () => measureReads(`${keys} keys`, await manyKeys(), runs),
  large: async () => measureReads('Values of 1 MB', await largeValues(), runs),
};

// Clusters stop their processes in exit handlers, which an unhandled signal would skip.
process.once('SIGINT', () => process.exit(130));
for (const name of positionals.length > 0 ? positionals : Object.keys(parts)) {
  const part = parts[name];
  if (part === undefined) throw new Error(`The parts are ${Object.keys(parts).join(', ')}.`);
  console.error(`${name} took ${(await secondsOf(part)).toFixed(0)} s`);
}
