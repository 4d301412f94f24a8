import { sanitize } from '../../base/errors/sanitize.ts';
import {
  type Bundle,
  type EtcdLogLine,
  etcdLogText,
} from '../../tools/inspect-page/page/bundle-format.ts';

const shownLevels = /^(warn|error|d?panic|fatal)$/;
/** A warning that keeps repeating is printed again after this time. */
const repeatWindowMs = 60_000;

interface Warning {
  readonly node: string;
  readonly wallMs: number;
  readonly line: EtcdLogLine;
}

/** Merges the etcd warnings of bundles into a timeline, and collapses repeated ones. */
export class EtcdWarnings {
  /** Newest first. */
  #pending: Warning[];

  constructor(bundles: readonly Pick<Bundle, 'nodes'>[]) {
    const unique = new Map(bundles.flatMap(({ nodes }) => nodes).flatMap(keyedWarnings));
    this.#pending = [...unique.values()].sort((a, b) => a.wallMs - b.wallMs).reverse();
  }

  dropUntil(wallMs: number): void {
    this.#pending = this.#pending.filter((warning) => warning.wallMs > wallMs);
  }

  /** Returns the lines up to this time. Each one counts its repeats, which are then left out. */
  takeUntil(wallMs: number): readonly string[] {
    const lines: string[] = [];
    for (let next = this.#pending.at(-1); next && next.wallMs <= wallMs;) {
      const first = next;
      this.#pending.pop();
      const repeats = this.#pending.filter((later) => isRepeat(first, later));
      if (repeats.length > 0) this.#pending = this.#pending.filter((one) => !isRepeat(first, one));
      lines.push(lineOf(first, repeats));
      next = this.#pending.at(-1);
    }
    return lines;
  }
}

/** A line has the same key in every bundle that holds it. Equal lines in one log are numbered. */
function keyedWarnings({ name, etcdLog }: Bundle['nodes'][number]): [string, Warning][] {
  const seen = new Map<string, number>();
  return etcdLog.flatMap((line): [string, Warning][] => {
    if (line.ts === null || !shownLevels.test(line.level)) return [];
    const key = JSON.stringify([name, line]);
    const count = (seen.get(key) ?? 0) + 1;
    seen.set(key, count);
    return [[`${count} ${key}`, { node: name, wallMs: Date.parse(line.ts), line }]];
  });
}

/** Durations and sizes may differ in a repeat. Another error or peer makes it a new warning. */
function isRepeat(first: Warning, { node, wallMs, line }: Warning): boolean {
  return (
    wallMs - first.wallMs < repeatWindowMs &&
    node === first.node &&
    line.msg === first.line.msg &&
    line.level === first.line.level &&
    ['error', 'remote-peer-id'].every((name) => line.fields[name] === first.line.fields[name])
  );
}

function lineOf({ node, wallMs, line }: Warning, repeats: readonly Warning[]): string {
  const { caller: _, stacktrace: __, ...fields } = line.fields;
  const time = (ms: number) => new Date(ms).toISOString();
  const [last] = repeats;
  const more = last ? ` (and ${repeats.length} more until ${time(last.wallMs)})` : '';
  return sanitize(`${time(wallMs)} ${node} etcd ${etcdLogText({ ...line, fields })}${more}`);
}
