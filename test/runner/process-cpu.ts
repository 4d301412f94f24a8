import { readFileSync } from 'node:fs';

const ticksPerSecond = 100;

/**
 * Follows the CPU time of a process and all that it starts. The kernel adds up only the children
 * that a process has waited for, which misses every etcd that outlives its e2d. Those are sampled,
 * so their time since the last sample is missed.
 */
export class ProcessCpu {
  readonly #pid: number;
  readonly #children = new Map<number, ProcessCpu>();
  #ownTicks = 0;
  #awaitedTicks = 0;
  #hasExited = false;
  /** The process had another parent when it was last seen. */
  #isOrphan = false;

  constructor(pid: number) {
    this.#pid = pid;
  }

  /** Returns the CPU time so far. It is 0 on a system without `/proc`. */
  sampleSeconds(): number {
    return this.#sample(null) / ticksPerSecond;
  }

  #sample(parentPid: number | null): number {
    if (!this.#hasExited) this.#read(parentPid);
    let [separate, exited] = [0, 0];
    for (const child of this.#children.values()) {
      const ticks = child.#sample(this.#pid);
      const mayBeAwaited = child.#hasExited && !child.#isOrphan;
      const inherited = mayBeAwaited ? child.#ownTicks + child.#awaitedTicks : 0;
      exited += inherited;
      separate += ticks - inherited;
    }
    return this.#ownTicks + separate + Math.max(exited, this.#awaitedTicks);
  }

  #read(parentPid: number | null): void {
    const stat = this.#readFile('stat');
    this.#hasExited = stat === '';
    if (this.#hasExited) return;
    const fields = stat
      .replace(/^.*\) /s, '')
      .split(' ')
      .map(Number);
    const [user = 0, system = 0, childUser = 0, childSystem = 0] = fields.slice(11);
    this.#isOrphan = fields[1] !== parentPid;
    this.#ownTicks = user + system;
    this.#awaitedTicks = childUser + childSystem;
    const pids = this.#readFile(`task/${this.#pid}/children`).match(/\d+/g) ?? [];
    for (const pid of pids.map(Number)) {
      if (!this.#children.has(pid)) this.#children.set(pid, new ProcessCpu(pid));
    }
  }

  #readFile(name: string): string {
    try {
      return readFileSync(`/proc/${this.#pid}/${name}`, 'latin1');
    } catch {
      return '';
    }
  }
}
