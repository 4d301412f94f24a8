import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { readKeysAt } from '../../src/etcd/data-dir/database-keys.ts';
import type { SeededRandom } from '../../src/simulation/seeded-random.ts';
import { type Answer, callE2d } from './call-e2d.ts';
import type { TestCluster } from './cluster.ts';
import { jump } from './recovery.ts';
import type { Shelf } from './shelf.ts';
import type { TestNode } from './test-node.ts';

/** The prefix of all keys in the model. e2d's own keys are not compared. */
export const prefix = '/app/';

export type Keys = Readonly<Record<string, string>>;

/** The keys from one revision until the next state. */
export interface State {
  readonly revision: number;
  readonly keys: Keys;
}

/** A point to ask for, and the only answer that is right. */
export interface Point {
  readonly kind: 'revision' | 'time' | 'latest';
  readonly text: string;
  /** Null if the cluster never had this revision. */
  readonly state: State | null;
  /** True once the test has seen the backup store cover the point. Then it may not be refused. */
  isCovered: boolean;
}

/** A model of what the client saw. It knows nothing of snapshots, segments or the planner. */
export class Model {
  readonly points: Point[] = [];
  readonly #states: State[] = [{ revision: 0, keys: {} }];

  get current(): State {
    return this.stateAt(Infinity);
  }

  /** Revisions jump with every restore, so one revision means one state in all lineages. */
  stateAt(revision: number): State {
    return this.#states.findLast((state) => state.revision <= revision) as State;
  }

  revisionPoint(revision: number, isCovered: boolean): Point {
    return { kind: 'revision', text: String(revision), state: this.stateAt(revision), isCovered };
  }

  latest(isCovered: boolean): Point {
    return { kind: 'latest', text: 'latest', state: this.current, isCovered };
  }

  /** Records an acknowledged put, or a deletion if the value is null. */
  recordWrite(revision: number, key: string, value: string | null): Point {
    expect(revision).toBeGreaterThan(this.current.revision);
    const { [key]: _old, ...others } = this.current.keys;
    this.#states.push({ revision, keys: value === null ? others : { ...others, [key]: value } });
    return this.#add(this.revisionPoint(revision, false));
  }

  /** Records the present. The caller keeps it over a second away from every write. */
  recordTime(): Point {
    const text = new Date().toISOString();
    return this.#add({ kind: 'time', text, state: this.current, isCovered: false });
  }

  /** Records a restore of `keys`, after which the new lineage was seen at `revision`. */
  recordRestore(revision: number, keys: Keys): void {
    const skipped = revision - jump / 2;
    expect(skipped).toBeGreaterThan(this.current.revision);
    this.#add({ kind: 'revision', text: String(skipped), state: null, isCovered: false });
    this.#states.push({ revision: skipped, keys });
  }

  #add(point: Point): Point {
    this.points.push(point);
    return point;
  }
}

export const quickCommands = ['get-key', 'diff', 'dry-run'] as const;
/** These start an etcd to replay the changes. */
export const slowCommands = ['get', 'restore'] as const;
type Command = (typeof quickCommands | typeof slowCommands)[number];

/** The arguments that ask `restore`, `snapshot get` and `snapshot restore` for a point. */
export function argumentsFor({ kind, text }: Point): readonly string[] {
  return kind === 'latest' ? [text] : [`--to-${kind}`, text];
}

export async function keysOf(node: TestNode): Promise<Keys> {
  return Object.fromEntries((await node.gateway.list(prefix)).map((one) => [one.key, one.value]));
}

interface Setting {
  readonly model: Model;
  readonly node: TestNode;
  readonly shelf: Shelf;
  /** A stopped cluster of one node, which `snapshot restore` restores into. */
  readonly spare: TestCluster;
  readonly random: SeededRandom;
}

/** Asks e2d's commands for points, and compares their answers with the model. */
export class Checker {
  readonly #setting: Setting;

  constructor(setting: Setting) {
    this.#setting = setting;
  }

  call(...args: readonly string[]): Promise<Answer> {
    const { node, shelf } = this.#setting;
    return callE2d(...args, '--data-dir', node.dataDir, ...shelf.access);
  }

  /**
   * Fails unless the command's answer equals the model or is an allowed refusal. Returns the text
   * of the refusal, or null. `key` is the key for `get-key`, and random by default.
   */
  async check(command: Command, point: Point, key?: string): Promise<string | null> {
    const what = `${command} at ${point.text}`;
    const { exit, err } = await this.#compare(command, point, what, key);
    if (exit === 0) return null;
    expect({ exit, err }, what).toEqual({ exit: 1, err: expect.stringMatching(/Cannot restore/) });
    if (point.isCovered && !(await this.#isExcused(point, err))) {
      expect.fail(`${what} was refused, although the backup store covers it: ${err}`);
    }
    await this.#checkNamedPoints(command, err);
    return err;
  }

  /** Starts the node that the last `snapshot restore` made, and returns its keys. */
  async restoredKeys(): Promise<Keys> {
    const { spare } = this.#setting;
    await spare.startHealthy();
    const keys = await keysOf(spare.node(0));
    await spare.node(0).killBoth();
    return keys;
  }

  /** The two documented cases in which a stored point has no exact answer. */
  async #isExcused({ kind, text }: Point, refusal: string): Promise<boolean> {
    if (kind === 'revision') {
      return Number(/database is already at revision (\d+)/.exec(refusal)?.[1]) > Number(text);
    }
    if (kind === 'latest' || !/somewhere between revisions/.test(refusal)) return false;
    const { out } = await this.call('snapshot', 'log', '--since', '1h', '--json');
    const timeMs = Date.parse(text);
    return out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { readonly fromMs?: number; readonly toMs?: number })
      .some(({ fromMs = 0, toMs = 0 }) => fromMs <= timeMs && timeMs <= toMs);
  }

  /** Follows the advice of a refusal with the same command. */
  async #checkNamedPoints(command: Command, refusal: string): Promise<void> {
    const options = /Use (.+) instead\./.exec(refusal)?.[1]?.split(' or ') ?? [];
    expect(options, `the points named by: ${refusal}`).not.toEqual([]);
    for (const option of options) {
      const what = `${command} with ${option}, as advised by: ${refusal}`;
      const [flag, name = ''] = option.split(' ');
      const { exit, err } =
        flag === 'snapshot'
          ? await this.#run(command, [name])
          : await this.#compare(command, this.#setting.model.revisionPoint(+name, true), what);
      expect(exit, `${what}\n${err}`).toBe(0);
    }
  }

  async #compare(command: Command, point: Point, what: string, key?: string): Promise<Answer> {
    if (command === 'get-key') return this.#compareKey(point, what, key);
    if (command === 'diff') return this.#compareDiff(point, what);
    const answer = await this.#run(command, argumentsFor(point));
    if (answer.exit !== 0) return answer;
    const revision = await this.#revisionIn(command, answer.out);
    // e2d's own writes add revisions, so a time or `latest` can mean several with the same keys.
    expect(this.#setting.model.stateAt(revision), `${what} gave ${revision}`).toEqual(point.state);
    if (point.kind === 'revision') expect(revision, what).toBe(Number(point.text));
    if (command === 'get') {
      const { path } = JSON.parse(answer.out) as { readonly path: string };
      const all = await readKeysAt(path, { revision: Infinity, markOf: String });
      const keys = Object.fromEntries([...all].filter(([name]) => name.startsWith(prefix)));
      expect(keys, what).toEqual(point.state?.keys);
    }
    return answer;
  }

  async #run(command: Command, point: readonly string[]): Promise<Answer> {
    const { spare, shelf } = this.#setting;
    if (command === 'dry-run') return this.call('restore', ...point, '--dry-run');
    if (command === 'get') {
      const output = join(await mkdtemp(join(spare.folder, 'get-')), 'etcd.db');
      return this.call('snapshot', 'get', ...point, '--output', output, '--json');
    }
    const target = spare.node(0);
    await target.loseDisk();
    const own = ['--host', target.host, '--name', target.name ?? '', '--data-dir', target.dataDir];
    return callE2d('snapshot', 'restore', ...point, ...own, ...shelf.access, '--yes', '--json');
  }

  async #revisionIn(command: Command, out: string): Promise<number> {
    if (command === 'dry-run') return Number(/^revision +\S+ +(\d+)/m.exec(out)?.[1]);
    if (command === 'restore') return JSON.parse(out).source.revision;
    const [id, revision] = (JSON.parse(out).id as string).split('@');
    const snapshots = await this.#setting.shelf.snapshots();
    return Number(revision ?? snapshots.find((one) => one.id === id)?.revision);
  }

  async #compareKey({ text, state }: Point, what: string, given?: string): Promise<Answer> {
    const { model, random } = this.#setting;
    const keys = Object.keys({ ...state?.keys, ...model.current.keys });
    const key = given ?? random.pick([...keys, `${prefix}0`]);
    const answer = await this.call('snapshot', 'get-key', key, '--at', text);
    const isAbsent = answer.err.includes(`The key ${key} was not found`);
    if (answer.exit !== 0 && !isAbsent) return answer;
    expect(state, `${what} was answered`).not.toBeNull();
    expect(isAbsent ? undefined : answer.out.trimEnd(), `${what}: ${key}`).toBe(state?.keys[key]);
    return { ...answer, exit: 0 };
  }

  /** Every put has its own value, so a key was written in between exactly if its value differs. */
  async #compareDiff(point: Point, what: string): Promise<Answer> {
    const { model, random } = this.#setting;
    const other = random.pick(model.points.filter((one) => one.isCovered && one.kind !== 'time'));
    const answer = await this.call('snapshot', 'diff', other.text, point.text);
    if (answer.exit !== 0) return answer;
    expect(point.state, `${what} was answered`).not.toBeNull();
    const [before = {}, after = {}] = ([other.state, point.state] as State[])
      .sort((a, b) => a.revision - b.revision)
      .map(({ keys }) => keys);
    const expected = Object.keys({ ...before, ...after })
      .filter((key) => before[key] !== after[key])
      .sort()
      .map((key) => `${key in before ? (key in after ? '~' : '-') : '+'} ${key}`);
    const lines = answer.out.split('\n').filter((line) => line.startsWith(prefix, 2));
    expect(lines, `${what} against ${other.text}`).toEqual(expected);
    return answer;
  }
}

/**
 * Returns a command for a node's e2d that cannot create files in `store` while the file `flag`
 * exists. Reading still works, as on a full disk. Permissions would not stop a test run as root.
 */
export function withFullStore(program: readonly string[], store: string, flag: string): string[] {
  const hook = `
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    const { open } = fs.promises;
    fs.promises.open = async (path, flags, mode) => {
      const creates = typeof flags === 'number' ? flags & fs.constants.O_CREAT : /[wa]/.test(flags);
      const isInStore = String(path).startsWith(${JSON.stringify(store)});
      if (creates && isInStore && fs.existsSync(${JSON.stringify(flag)})) {
        throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
      }
      return open(path, flags, mode);
    };
    syncBuiltinESMExports();`;
  const url = `data:text/javascript,${encodeURIComponent(hook)}`;
  return ['env', `NODE_OPTIONS=--import=${url}`, ...program];
}
