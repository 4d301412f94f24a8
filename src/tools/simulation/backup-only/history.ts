import type {
  StoredEvent,
  StoredRevision,
} from '../../../../machines/backup/change-log-segments.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { eventLine } from '../../../cluster/backup/change-log/segments/event-lines.ts';
import type { Command } from '../etcd/commands.ts';
import { type Damage, damageMark, withoutDamage } from '../etcd/damage.ts';
import type { Keyspace } from '../etcd/keyspace.ts';
import { StateMachine } from '../etcd/state-machine.ts';

/** What a cluster had at one revision. The texts come from `keysText` and `eventsText`. */
interface State {
  readonly keys: string;
  readonly events: string;
  readonly sinceMs: number;
  untilMs: number;
}

/** Every state that one cluster has had. Checkers compare the backup with it. */
export class TrueHistory {
  readonly states = new Map<number, State>();
  readonly #machine = new StateMachine();
  /** The history that supplies the times of the copied data. */
  #parent: TrueHistory | null;
  #last: State | null = null;

  constructor(parent: TrueHistory | null, nowMs: number) {
    this.#parent = parent;
    this.#record(nowMs);
  }

  get revision(): number {
    return this.#machine.revision;
  }

  get compactedAt(): number {
    return this.#machine.history.compactedAt;
  }

  apply(command: Command, nowMs: number): void {
    if (command.kind === 'restoredHistory') {
      for (const earlier of command.commands) this.apply(earlier, nowMs);
      return;
    }
    this.#machine.apply(command);
    if (!this.states.has(this.revision)) this.#record(nowMs);
  }

  /** From now on, this is the history of a member with that damage. */
  damage(damage: Damage): void {
    this.#machine.damage(damage);
  }

  /** Notes that the copied data ends here. A later write is new, even if the parent had it too. */
  leaveParent(): void {
    this.#parent = null;
  }

  /** Notes that another cluster has taken this one's place. */
  end(nowMs: number): void {
    if (this.#last !== null) this.#last.untilMs = nowMs;
  }

  has({ revision, keys }: Pick<Keyspace, 'revision' | 'keys'>): boolean {
    return this.states.get(revision)?.keys === keysText(withoutDamage(keys));
  }

  /** As in `has`, a damaged value is no other history. `damaged-members` judges it. */
  hasChange({ revision, events }: StoredRevision): boolean {
    const intact = events.map((one) =>
      one.kind === 'put'
        ? { ...one, value: Buffer.from(Buffer.from(one.value).toString().replace(damageMark, '')) }
        : one,
    );
    return this.states.get(revision)?.events === eventsText(intact);
  }

  #record(nowMs: number): void {
    const { revision, history } = this.#machine;
    const changes = history.since(revision);
    const events = eventsText(changes instanceof EtcdError ? [] : changes.map((one) => one.event));
    const keys = keysText([...this.#machine.keys]);
    const inherited = this.#parent?.states.get(revision);
    const sinceMs = inherited?.keys === keys ? inherited.sinceMs : nowMs;
    if (inherited?.keys !== keys) this.#parent = null;
    this.end(sinceMs);
    this.#last = { keys, events, sinceMs, untilMs: Number.POSITIVE_INFINITY };
    this.states.set(revision, this.#last);
  }
}

export function eventsText(events: readonly StoredEvent[]): string {
  return events.map(eventLine).join('\n');
}

function keysText(keys: Keyspace['keys']): string {
  return keys
    .map(([key, one]) =>
      [key, one.value, one.createRevision, one.modRevision, one.version, one.leaseId].join(),
    )
    .sort()
    .join('\n');
}
