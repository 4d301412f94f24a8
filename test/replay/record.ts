import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { textOf } from '../../src/errors/e2d-error.ts';
import prepareRealTools from '../support/prepare-real-tools.ts';
import { type KeptSegment, playStory } from '../support/record-stage.ts';
import { scripts } from '../support/record-stories.ts';
import { checksumOf, setsFolder } from './read-story.ts';
import { type StoryName, storyNames } from './stories.ts';

/** Plays stories, three at a time, and records them into a new set. */
async function record(set: string, names: readonly StoryName[]): Promise<void> {
  process.env['TMPDIR'] = '/tmp';
  const folder = mkdtempSync('/tmp/e2d-record-');
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => process.exit(1));
  await prepareRealTools();
  hidePaths(folder);
  const waiting = [...names];
  const worker = async () => {
    for (let name = waiting.shift(); name !== undefined; name = waiting.shift()) {
      await recordStory(set, name);
    }
  };
  await Promise.all([worker(), worker(), worker()]);
}

async function recordStory(set: string, name: StoryName): Promise<void> {
  const startedAt = performance.now();
  const seconds = () => `${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
  try {
    write(join(set, name), await playStory(scripts[name]));
    process.stderr.write(`${name}: recorded in ${seconds()}\n`);
  } catch (error) {
    process.exitCode = 1;
    process.stderr.write(`${name}: FAILED after ${seconds()}\n${textOf(error)}\n`);
  }
}

/** A log names the folders of its node: these are of no particular machine. */
function hidePaths(folder: string): void {
  const etcd = join(folder, 'etcd');
  symlinkSync(process.env['E2D_ETCD_BIN_DIR'] ?? '', etcd);
  process.env['E2D_ETCD_BIN_DIR'] = etcd;
  process.env['XDG_CACHE_HOME'] = join(folder, 'cache');
}

function write(folder: string, segments: readonly KeptSegment[]): void {
  mkdirSync(folder);
  const runs = new Map<string, number>();
  for (const { node, bytes } of segments) {
    const number = (runs.get(node) ?? 0) + 1;
    runs.set(node, number);
    writeFileSync(join(folder, `${node}${number === 1 ? '' : `-${number}`}.jsonl.gz`), bytes);
  }
}

function storiesAsked(args: readonly string[]): readonly StoryName[] {
  const unknown = args.filter((arg) => !storyNames.some((name) => name === arg));
  if (unknown.length > 0) {
    throw new Error(`no such story: ${unknown.join(', ')}; there are ${storyNames.join(', ')}`);
  }
  return args.length === 0 ? storyNames : storyNames.filter((name) => args.includes(name));
}

const [setName = '', ...asked] = process.argv.slice(2);
const set = join(setsFolder, setName);
if (!/^\w[\w.-]*$/.test(setName) || existsSync(set)) {
  process.stderr.write(
    'Recordings are frozen. Name a new set: npm run record -- NAME [STORY...]\n',
  );
  process.exit(2);
}
const names = storiesAsked(asked);
mkdirSync(set);
await record(set, names);
const frozen = { sha256: checksumOf(set), intendedChanges: [] };
writeFileSync(join(set, 'frozen.json'), `${JSON.stringify(frozen, null, 2)}\n`);
