import { isUtf8 } from 'node:buffer';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { basesOf, type History, type Moment } from '../../../machines/snapshots/moment.ts';
import { E2dError, textOf } from '../../errors/e2d-error.ts';
import { harmless } from '../../errors/shown.ts';
import { readKeyAt } from '../../etcd/data-dir/database-keys.ts';
import { changesSince } from '../../node/snapshots/changes-since.ts';
import { fetchSnapshot } from '../../node/snapshots/fetch-snapshot.ts';
import { type Way, wholeWay } from '../../node/snapshots/ways-to-moment.ts';
import { placeAt } from '../../snapshots/catalogue/find.ts';
import { readChain } from '../../snapshots/chain/read-chain.ts';
import type { Invocation } from '../command.ts';
import { withOwnEtcd } from '../etcd/own-cluster.ts';
import { sizeInWords } from '../output/amounts.ts';
import { isOn, ownFlag } from '../own-flags.ts';
import type { GivenTime } from './moment-flags.ts';
import { momentGiven } from './moment-of.ts';
import { inPast, type Past } from './past.ts';
import type { StoreSession } from './session.ts';

/** Brings back one key from the store: the cluster is asked only to write it, with `--put`. */
export async function run(invocation: Invocation): Promise<number> {
  const name = invocation.argument ?? '';
  const given = ownFlag('at', invocation) as GivenTime | { readonly revision: number } | undefined;
  const output = ownFlag('output', invocation) as string | undefined;
  return inPast(invocation, async (session) => {
    const at = given === undefined ? null : momentGiven(given);
    const value = await valueAt(name, at, { ...session, invocation });
    if (value === null) throw noKey(name, at);
    const { terminal } = invocation;
    if (output !== undefined) {
      const path = resolve(session.environment.cwd, output);
      await writeValue(path, value);
      terminal.err(
        `The value of ${harmless(name)} is in ${path} (${sizeInWords(value.length)}).\n`,
      );
    } else if (!isOn('put', invocation)) terminal.out(`${textIn(name, value)}\n`);
    if (isOn('put', invocation)) await putBack(name, value, { ...session, invocation });
    return 0;
  });
}

type Asking = Past & { readonly invocation: Invocation };

/** Returns the value at a moment, or the last one that the key had; null when there is none. */
async function valueAt(name: string, at: Moment | null, asking: Asking): Promise<Buffer | null> {
  const { snapshots, signal, lived, entries } = asking;
  const key = Buffer.from(name);
  const moment = at ?? { kind: 'latest' };
  const history = lived[placeAt(moment, lived, entries)] ?? { lineage: null, order: [] };
  const way = await wholeWay(moment, history, { snapshots, signal, flag: '--at' });
  let value: Buffer | null | undefined;
  const { objects } = snapshots.catalogue.store;
  for await (const { events } of readChain(objects, way.chain, { signal, to: way.to })) {
    for (const event of events.filter((one) => key.equals(one.key))) {
      if (event.kind === 'put') value = Buffer.from(event.value);
      else if (at !== null) value = null;
    }
  }
  if (value === undefined) value = await valueBefore(key, way, asking);
  if (value !== null || at !== null) return value;
  const revision = await lastDeletionOf(key, history, asking);
  return revision === null
    ? null
    : valueAt(name, { kind: 'revision', revision: revision - 1 }, asking);
}

/** Searches all changes that are stored of a history: a snapshot may have been taken since. */
async function lastDeletionOf(key: Buffer, history: History, asking: Asking) {
  const oldest = basesOf({ kind: 'latest' }, history).at(-1);
  if (oldest === undefined) return null;
  const since = { kind: 'revision', revision: oldest.record.revision } as const;
  let last: number | null = null;
  for await (const step of changesSince(since, history, asking)) {
    if (step.kind === 'gap') continue;
    const { revision, events } = step.change;
    if (events.some((one) => one.kind === 'delete' && key.equals(one.key))) last = revision;
  }
  return last;
}

/** Never over a file that is there. */
async function writeValue(path: string, value: Buffer): Promise<void> {
  await writeFile(path, value, { mode: 0o600, flag: 'wx' }).catch((cause: unknown) => {
    throw new E2dError(`The file ${path} cannot be written: ${textOf(cause)}.`, {
      code: 'E2D_OUTPUT_FILE',
      remedy: 'Name a file that is not there yet, in a folder that is.',
      cause,
    });
  });
}

function textIn(name: string, value: Buffer): string {
  if (isUtf8(value)) return value.toString();
  throw new E2dError(`The value of ${harmless(name)} is no text, and is not printed.`, {
    code: 'E2D_OUTPUT_FILE',
    remedy: 'Have it written with --output FILE, or put back with --put.',
  });
}

/** Reads the value from the full snapshot, which has what was not changed since. */
async function valueBefore(key: Buffer, { entry }: Way, { snapshots, signal }: StoreSession) {
  const folder = await mkdtemp(join(tmpdir(), 'e2d-key-'));
  try {
    const to = join(folder, 'content');
    await fetchSnapshot(entry, snapshots, { to, signal, isScratch: true });
    return await readKeyAt(to, { key, revision: entry.record.revision });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Writes the key only where it is not there: what somebody wrote since then counts more. */
async function putBack(name: string, value: Buffer, { invocation, ...session }: Asking) {
  const { succeeded, revision } = await withOwnEtcd(invocation, session, (etcd) =>
    etcd.transact(
      {
        conditions: [{ key: name, createRevision: '0' }],
        success: [{ kind: 'put', key: name, value }],
      },
      { signal: session.signal },
    ),
  );
  if (!succeeded) {
    throw new E2dError(`The key ${harmless(name)} exists in the cluster, so nothing was written.`, {
      code: 'E2D_KEY_EXISTS',
      remedy: 'Delete it first, or write the value of --output FILE with etcdctl.',
    });
  }
  invocation.terminal.err(`The key ${harmless(name)} is back, at revision ${revision}.\n`);
}

function noKey(name: string, at: Moment | null): E2dError {
  const when =
    at === null ? 'in the newest snapshot, or in any change that is stored' : 'at that moment';
  return new E2dError(`There was no key ${harmless(name)} ${when}.`, {
    code: 'E2D_KEY_UNKNOWN',
    remedy: 'Name a moment at which it was there with --at; "e2d snapshot log" shows its changes.',
  });
}
