import type { Member } from '../../../../../machines/facts.ts';
import type {
  Condition,
  EtcdEndpoint,
  KeyValue,
  Operation,
} from '../../../../../src/adapters/etcd/client/endpoint.ts';
import { scriptedEndpoint } from '../../../adapters/etcd/scripted-endpoint.ts';

/** A task that runs in steps, and waits for its turn before each step. */
interface Actor {
  readonly act: (turn: () => Promise<void>) => Promise<unknown>;
  readonly onCrash: () => void;
  /** Starts the next step. Null if the actor has not started yet. */
  release: (() => void) | null;
  life: number;
}

/** Interleaves actors, one step at a time. A crashed actor never finishes its current run. */
export class Interleaver {
  readonly #actors: Actor[] = [];
  #settled: () => void = () => undefined;

  add(act: Actor['act'], onCrash: Actor['onCrash'] = () => undefined): void {
    this.#actors.push({ act, onCrash, release: null, life: 0 });
  }

  get size(): number {
    return this.#actors.length;
  }

  /** Runs the actor until it waits for its next turn, or until it finishes and can start again. */
  async step(index: number): Promise<void> {
    const actor = this.#actors[index];
    if (actor === undefined) throw new Error(`there is no actor ${index}`);
    const settled = new Promise<void>((resolve) => {
      this.#settled = resolve;
    });
    const release = actor.release;
    if (release === null) this.#begin(actor);
    else release();
    await settled;
  }

  /** Drops the actor's pending step. */
  crash(index: number): void {
    const actor = this.#actors[index];
    if (actor === undefined) return;
    actor.life += 1;
    actor.release = null;
    actor.onCrash();
  }

  #begin(actor: Actor): void {
    actor.life += 1;
    const { life } = actor;
    const turn = () =>
      new Promise<void>((resolve) => {
        if (actor.life !== life) return;
        actor.release = resolve;
        this.#settled();
      });
    const ended = () => {
      if (actor.life !== life) return;
      actor.release = null;
      this.#settled();
    };
    actor.release = () => undefined;
    actor.act(turn).then(ended, ended);
  }
}

/** A fake etcd key space that supports the transactions used in these tests. */
export class FakeKeyspace {
  readonly #pairs = new Map<string, KeyValue>();
  #revision = 0;

  /** An endpoint of one member. Each write or transaction waits for its turn. */
  endpoint(members: readonly Member[], turn: () => Promise<void>): EtcdEndpoint {
    return scriptedEndpoint('https://member', {
      memberList: async () => ({ clusterId: 'c', members: [...members] }),
      put: async (key, value) => {
        await turn();
        this.#revision += 1;
        this.#apply({ kind: 'put', key, value });
        return String(this.#revision);
      },
      transact: async ({ conditions, success, failure = [] }) => {
        await turn();
        this.#revision += 1;
        const succeeded = conditions.every((one) => this.#holds(one));
        const found = (succeeded ? success : failure).map((one) => this.#apply(one));
        return { succeeded, found, revision: String(this.#revision) };
      },
    });
  }

  get texts(): readonly string[] {
    return [...this.#pairs.values()].map(({ value }) => value);
  }

  #holds(condition: Condition): boolean {
    const pair = this.#pairs.get(condition.key);
    if ('leaseId' in condition) return (pair?.leaseId ?? '0') === condition.leaseId;
    return 'modRevision' in condition
      ? (pair?.modRevision ?? '0') === condition.modRevision
      : (pair?.createRevision ?? '0') === condition.createRevision;
  }

  #apply(operation: Operation): readonly KeyValue[] {
    const { key } = operation;
    const revision = String(this.#revision);
    if (operation.kind === 'put') {
      const createRevision = this.#pairs.get(key)?.createRevision ?? revision;
      this.#pairs.set(key, {
        key,
        value: String(operation.value),
        createRevision,
        modRevision: revision,
      });
      return [];
    }
    const matches = (one: string) =>
      operation.kind === 'get' && operation.prefix === true
        ? one.startsWith(key)
        : operation.kind === 'delete' && operation.end !== undefined
          ? one >= key && one < operation.end
          : one === key;
    const found = [...this.#pairs.values()].filter((pair) => matches(pair.key));
    if (operation.kind === 'delete') for (const pair of found) this.#pairs.delete(pair.key);
    return operation.kind === 'get' ? found : [];
  }
}
