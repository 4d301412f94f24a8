import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { textOf } from '../../src/base/errors/e2d-error.ts';
import prepareRealTools from '../support/prepare-real-tools.ts';
import { playScenario, type RecordedSegment } from '../support/record-stage.ts';
import { scripts } from '../support/record-stories.ts';
import { checksumOf, setsDirectory } from './read-story.ts';
import { type ScenarioName, scenarioNames } from './stories.ts';

/** Plays stories, three at a time, and records them into a new set. */
async function record(set: string, names: readonly ScenarioName[]): Promise<void> {
  process.env['TMPDIR'] = '/tmp';
  const directory = mkdtempSync('/tmp/e2d-record-');
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => process.exit(1));
  await prepareRealTools();
  anonymizePaths(directory);
  const waiting = [...names];
  const worker = async () => {
    for (let name = waiting.shift(); name !== undefined; name = waiting.shift()) {
      await recordScenario(set, name);
    }
  };
  await Promise.all([worker(), worker(), worker()]);
}

async function recordScenario(set: string, name: ScenarioName): Promise<void> {
  const startedAt = performance.now();
  const seconds = () => `${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
  try {
    write(join(set, name), await playScenario(scripts[name]));
    process.stderr.write(`${name}: recorded in ${seconds()}\n`);
  } catch (error) {
    process.exitCode = 1;
    process.stderr.write(`${name}: FAILED after ${seconds()}\n${textOf(error)}\n`);
  }
}

/** A log names the folders of its node: these are of no particular machine. */
function anonymizePaths(directory: string): void {
  const etcd = join(directory, 'etcd');
  symlinkSync(process.env['E2D_ETCD_BIN_DIR'] ?? '', etcd);
  process.env['E2D_ETCD_BIN_DIR'] = etcd;
  process.env['XDG_CACHE_HOME'] = join(directory, 'cache');
}

function write(directory: string, segments: readonly RecordedSegment[]): void {
  mkdirSync(directory);
  const runs = new Map<string, number>();
  for (const { node, bytes } of segments) {
    const number = (runs.get(node) ?? 0) + 1;
    runs.set(node, number);
    writeFileSync(join(directory, `${node}${number === 1 ? '' : `-${number}`}.jsonl.gz`), bytes);
  }
}

function selectScenarios(args: readonly string[]): readonly ScenarioName[] {
  const unknown = args.filter((arg) => !scenarioNames.some((name) => name === arg));
  if (unknown.length > 0) {
    throw new Error(`no such story: ${unknown.join(', ')}; there are ${scenarioNames.join(', ')}`);
  }
  return args.length === 0 ? scenarioNames : scenarioNames.filter((name) => args.includes(name));
}

const [setName = '', ...requested] = process.argv.slice(2);
const set = join(setsDirectory, setName);
if (!/^\w[\w.-]*$/.test(setName) || existsSync(set)) {
  process.stderr.write(
    'Recordings are frozen. Name a new set: npm run record -- NAME [STORY...]\n',
  );
  process.exit(2);
}
const names = selectScenarios(requested);
mkdirSync(set);
await record(set, names);
const frozen = { sha256: checksumOf(set), intendedChanges: [] };
writeFileSync(join(set, 'frozen.json'), `${JSON.stringify(frozen, null, 2)}\n`);
