import type { Entry, Header } from '../entry.ts';

/** One run of e2d: its entries in order, with a header at the start of each segment. */
export interface RunLog {
  lines(): AsyncIterable<Header | Entry>;
}

/** A run with its name on the timeline. */
export interface NamedRun {
  /** The node's name, with a number (`a#2`) if the logs hold several runs of that node. */
  readonly label: string;
  readonly node: string;
}

/** One entry and its position on the timeline. */
export interface TimelineEntry {
  readonly run: NamedRun;
  readonly header: Header;
  readonly entry: Entry;
  /** Wall time by the clock of the machine that recorded it. */
  readonly wallMs: number;
  /** Set on the last entry of a run whose log ends without a stop, if the node ran again later. */
  readonly isKilledAfter?: true;
}

export interface Timeline {
  /** Sorted by start time. */
  readonly runs: readonly NamedRun[];
  /** The wall time of the earliest entry, or null if there is none. */
  readonly beginsAtMs: number | null;
  /** The entries of all runs, in time order. Can be iterated only once. */
  readonly instants: AsyncIterable<TimelineEntry>;
}

/** How many entries are searched for the node's name. The second one usually has it. */
const nameSearchEntries = 20;

const finalStates = ['stopped', 'failed'];

/**
 * Merges runs into one timeline by wall time. Each run keeps its recorded order. The order across
 * machines is only as accurate as their clocks.
 */
export async function mergeRuns(logs: readonly RunLog[]): Promise<Timeline> {
  const cursors = await Promise.all(logs.map((log) => RunCursor.open(log)));
  const started = cursors.filter((one) => one.head !== null).sort(byHead);
  for (const run of started) {
    const runsOfNode = started.filter(({ node }) => node === run.node);
    run.label = runsOfNode.length === 1 ? run.node : `${run.node}#${runsOfNode.indexOf(run) + 1}`;
  }
  return {
    runs: started.map((cursor) => cursor.named()),
    beginsAtMs: started[0]?.head?.wallMs ?? null,
    instants: merged(started),
  };
}

async function* merged(cursors: readonly RunCursor[]): AsyncGenerator<TimelineEntry> {
  const open = [...cursors];
  while (open.length > 0) {
    let [earliest] = open;
    for (const one of open) {
      if (earliest === undefined || byHead(one, earliest) < 0) earliest = one;
    }
    const timed = earliest?.head;
    if (earliest === undefined || !timed) return;
    const run = earliest.named();
    try {
      await earliest.advance();
    } catch (error) {
      // The caller may stop at this entry, and then must not see damage that follows it.
      yield { ...timed, run };
      throw error;
    }
    if (earliest.head === null) open.splice(open.indexOf(earliest), 1);
    const isKilled =
      earliest.head === null &&
      !finalStates.includes(timed.entry.state) &&
      open.some(({ node }) => node === run.node);
    yield isKilled ? { ...timed, run, isKilledAfter: true } : { ...timed, run };
  }
}

type UnlabelledEntry = Omit<TimelineEntry, 'run'>;

function byHead(a: RunCursor, b: RunCursor): number {
  return (a.head?.wallMs ?? 0) - (b.head?.wallMs ?? 0);
}

/** The position up to which one run has been read. */
class RunCursor {
  readonly #entries: AsyncIterator<UnlabelledEntry>;
  /** Entries that were read ahead to find the name. */
  readonly #ahead: UnlabelledEntry[] = [];
  #named: NamedRun | null = null;
  label = '';
  node = '';
  head: UnlabelledEntry | null = null;

  private constructor(log: RunLog) {
    this.#entries = timedEntriesOf(log);
  }

  static async open(log: RunLog): Promise<RunCursor> {
    const cursor = new RunCursor(log);
    cursor.node = await cursor.#findName();
    await cursor.advance();
    return cursor;
  }

  named(): NamedRun {
    this.#named ??= { label: this.label, node: this.node };
    return this.#named;
  }

  async advance(): Promise<void> {
    this.head = this.#ahead.shift() ?? (await this.#pull());
  }

  async #pull(): Promise<UnlabelledEntry | null> {
    const result = await this.#entries.next();
    return result.done === true ? null : result.value;
  }

  async #findName(): Promise<string> {
    let run = '';
    for (let count = 0; count < nameSearchEntries; count += 1) {
      const timed = await this.#pull();
      if (timed === null) break;
      this.#ahead.push(timed);
      run = timed.header.run;
      const name = nameIn(timed);
      if (name !== null) return name;
    }
    return run.slice(0, 8);
  }
}

async function* timedEntriesOf(log: RunLog): AsyncGenerator<UnlabelledEntry> {
  let header: Header | null = null;
  let offsetMs = 0;
  for await (const line of log.lines()) {
    if ('format' in line) {
      header = line;
      offsetMs = Date.parse(line.begunAt) - line.begunAtMs;
    } else if (header !== null) {
      yield { header, entry: line, wallMs: line.atMs + offsetMs };
    }
  }
}

/** Returns the node's name from this entry or its segment's header, or null if neither has it. */
function nameIn({ header, entry }: UnlabelledEntry): string | null {
  const { node, checkpoint } = header;
  if (node !== null) return node;
  const isPrepared = entry.event.type === 'xstate.done.actor.prepare';
  return (
    identityName(checkpoint?.context) ?? (isPrepared ? identityName(entry.event['output']) : null)
  );
}

function identityName(holder: unknown): string | null {
  const name: unknown = Object(holder).identity?.name;
  return typeof name === 'string' && name !== '' ? name : null;
}
