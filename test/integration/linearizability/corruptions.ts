import { type History, isAcknowledgedWrite, type Operation } from './history.ts';

interface Corruption {
  readonly name: string;
  /** The kind of violation that the checker must report. */
  readonly violation: string;
  readonly apply: (history: History) => void;
}

type Write = Extract<Operation, { value: string }>;

function find<T>(items: readonly T[], matches: (item: T) => boolean): T {
  const found = items.find(matches);
  if (found === undefined) throw new Error('The history has no operation to corrupt');
  return found;
}

function acknowledgedWrites({ operations }: History): Write[] {
  return operations.filter((operation): operation is Write => isAcknowledgedWrite(operation));
}

/** Returns a write, the write that replaced it, and a later read that found the second one. */
function readAfterOverwrite(history: History) {
  const writes = acknowledgedWrites(history);
  for (const read of history.operations.filter(({ kind }) => kind === 'get')) {
    const newer = writes.find(({ value, end }) => value === read.found?.value && end < read.start);
    const older = writes.findLast(({ key, end }) => key === newer?.key && end < newer.start);
    if (newer && older) return { older, newer, read };
  }
  throw new Error('The history has no read of an overwritten key');
}

/** Returns the events of one watcher, and the position of an acknowledged write among them. */
function watchedWrite(history: History) {
  const { events } = history.watches.at(-1)!;
  const writes = acknowledgedWrites(history);
  const { value } = writes[Math.floor(writes.length / 2)]!;
  const event = find(events, (candidate) => candidate.value === value);
  return { events, event, index: events.indexOf(event) };
}

/** Ways to break a valid history, each like a real bug. They change the history in place. */
export const corruptions: readonly Corruption[] = [
  {
    name: 'a stale read',
    violation: 'not-linearizable',
    apply(history) {
      const { older, read } = readAfterOverwrite(history);
      read.found = { value: older.value, revision: older.revision! };
    },
  },
  {
    name: 'a lost write',
    violation: 'not-linearizable',
    apply(history) {
      // The write is acknowledged just before the read starts, but no client ever sees it.
      const { newer, read } = readAfterOverwrite(history);
      const { client, endpoint, key } = newer;
      const time = read.start - 1;
      const revision = Math.max(...acknowledgedWrites(history).map((one) => one.revision!)) + 1;
      const write = { kind: 'put', key, value: 'lost', outcome: 'ok', revision } as const;
      history.operations.push({ ...write, client, endpoint, start: time, end: time });
    },
  },
  {
    name: 'two winners of one compare-and-swap',
    violation: 'not-linearizable',
    apply(history) {
      const swaps = acknowledgedWrites(history).filter((write) => write.kind === 'cas');
      const first = swaps[0]!;
      const second = find(swaps, (swap) => swap !== first && swap.key === first.key);
      second.expected = first.expected;
    },
  },
  {
    name: 'a revision that goes backwards',
    violation: 'stale-revision',
    apply(history) {
      const { newer, read } = readAfterOverwrite(history);
      read.revision = newer.revision! - 1;
    },
  },
  {
    name: 'two writes with one revision',
    violation: 'reused-revision',
    apply(history) {
      const { older, newer } = readAfterOverwrite(history);
      newer.revision = older.revision!;
    },
  },
  {
    name: 'a dropped watch event',
    violation: 'lost-event',
    apply(history) {
      const { events, index } = watchedWrite(history);
      events.splice(index, 1);
    },
  },
  {
    name: 'a watch that stops early',
    violation: 'lost-event',
    apply(history) {
      const { events, index } = watchedWrite(history);
      events.splice(index);
    },
  },
  {
    name: 'reordered watch events',
    violation: 'reordered-event',
    apply(history) {
      const { events, event, index } = watchedWrite(history);
      events.splice(index - 1, 2, event, events[index - 1]!);
    },
  },
  {
    name: 'a duplicated watch event',
    violation: 'duplicated-event',
    apply(history) {
      const { events, event, index } = watchedWrite(history);
      events.splice(index, 0, event);
    },
  },
  {
    name: 'an invented watch event',
    violation: 'invented-event',
    apply(history) {
      const { events, event, index } = watchedWrite(history);
      events.splice(index, 0, { ...event, value: 'invented' });
    },
  },
];
