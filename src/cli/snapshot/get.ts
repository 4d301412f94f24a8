import { createReadStream } from 'node:fs';
import { mkdtemp, rename, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { SnapshotEntry } from '../../../machines/snapshots/snapshot-entry.ts';
import { nameOfMoment, parseMomentName } from '../../../machines/snapshots/snapshot-id.ts';
import { badConfig } from '../../config/bad-config.ts';
import type { E2dError } from '../../errors/e2d-error.ts';
import { locateEtcd } from '../../etcd/binaries/locate.ts';
import { progressLines } from '../../etcd/binaries/progress-lines.ts';
import { fetchMoment } from '../../node/restore/fetch-moment.ts';
import { type FetchRequest, fetchSnapshot } from '../../node/snapshots/fetch-snapshot.ts';
import { fetchStored } from '../../node/snapshots/fetch-stored.ts';
import type { OpenSnapshots } from '../../node/snapshots/open-snapshots.ts';
import { wholeWay } from '../../node/snapshots/ways-to-moment.ts';
import { findEntry } from '../../snapshots/catalogue/find.ts';
import { PassingBytes } from '../../snapshots/formats/passing-bytes.ts';
import type { Invocation } from '../command.ts';
import { etcdSearch } from '../etcd/search.ts';
import { sizeInWords } from '../output/amounts.ts';
import { byteProgress } from '../output/byte-progress.ts';
import { helpOf, isOn, ownFlag } from '../own-flags.ts';
import { namedIn } from '../restore/chosen-moment.ts';
import { momentOf } from './moment-of.ts';
import { lineageHere } from './past.ts';
import { inStore, type StoreSession, tellProblems } from './session.ts';

export async function run(invocation: Invocation): Promise<number> {
  const output = ownFlag('output', invocation) as string | undefined;
  if (output === undefined) {
    throw badUse('--output FILE is needed: where the snapshot is to be written.', invocation);
  }
  return inStore(invocation, async (session) => {
    const { snapshots, signal, environment } = session;
    const lineage = await lineageHere(session);
    const { entries, problems } = await snapshots.catalogue.list({ signal, withHeirs: true });
    tellProblems(problems, invocation);
    const flagged = momentOf(invocation);
    const argument = invocation.argument ?? (flagged === null ? '' : 'latest');
    const entry = findEntry(entries, parseMomentName(argument).id, lineage);
    const { terminal } = invocation;
    const progress = byteProgress(terminal);
    const asStored = isOn('as-stored', invocation);
    const path = resolve(environment.cwd, output);
    const named = namedIn(entries, argument, { flagged, lineage });
    const isNamed = flagged !== null || parseMomentName(argument).revision !== null;
    if (isNamed && asStored) throw badUse('A moment is stored nowhere as such.', invocation);
    const isMoment = isNamed || (!asStored && (await hasLaterChanges(named, session)));
    const fetch = isMoment ? getMoment(named, invocation) : asStored ? getStored : getContent;
    const written: Written = await fetch(entry, snapshots, {
      to: path,
      signal,
      onProgress: (doneBytes) =>
        progress.show({ what: 'Fetching', doneBytes, totalBytes: entry.storedBytes }),
    }).finally(() => progress.end());
    if (isOn('json', invocation)) {
      terminal.out(`${JSON.stringify({ id: entry.id, path, ...written }, null, 2)}\n`);
      return 0;
    }
    terminal.out(
      `Snapshot ${written.id ?? entry.id} is in ${path}\n` +
        `  ${sizeInWords(written.sizeBytes)}, SHA-256 ${written.sha256}\n` +
        nextStep(path, written),
    );
    return 0;
  });
}

/** `latest` is the last change that is stored. Throws `E2D_CHAIN_BROKEN` where some are missing. */
async function hasLaterChanges(
  { entry, moment, history }: ReturnType<typeof namedIn>,
  { snapshots, signal }: StoreSession,
): Promise<boolean> {
  if (moment === null || entry.kind !== 'e2d') return false;
  const way = await wholeWay(moment, history, { snapshots, signal });
  return way.to > entry.record.revision;
}

function badUse(problem: string, { command }: Invocation): E2dError {
  return badConfig({ problems: [problem], warnings: [] }, helpOf(command));
}

interface Written {
  /** The name of a moment; absent for a snapshot. */
  readonly id?: string;
  readonly sizeBytes: number;
  readonly sha256: string;
  /** Null for bytes that are still packed. */
  readonly hasTrailer: boolean | null;
}

/**
 * Returns the command that restores the file with etcd's own tool. Snapshots of the first e2d lack
 * etcd's hash, so its check is skipped. Empty for bytes that are still packed.
 */
function nextStep(path: string, { hasTrailer }: Written): string {
  if (hasTrailer === null) return '';
  const skip = hasTrailer ? '' : ' --skip-hash-check';
  return `  to restore it: etcdutl snapshot restore ${path}${skip} --data-dir DIR\n`;
}

/** Makes the database of a moment, in a folder beside the file. */
function getMoment({ moment, history }: ReturnType<typeof namedIn>, invocation: Invocation) {
  return async (_: SnapshotEntry, snapshots: OpenSnapshots, request: FetchRequest) => {
    const binaries = await locateEtcd({
      ...(await etcdSearch(invocation, request.signal)),
      onProgress: progressLines({
        isTerminal: invocation.terminal.errIsTerminal,
        write: invocation.terminal.err,
      }),
    });
    // The file appears only when all of it is right.
    const workDir = await mkdtemp(join(dirname(request.to), '.e2d-moment-'));
    try {
      const to = join(workDir, 'content');
      const parts = { ...request, to, snapshots, binaries, workDir };
      const made = await fetchMoment(moment ?? { kind: 'latest' }, history, parts);
      const passing = new PassingBytes();
      for await (const _chunk of passing.of(createReadStream(to))) request.signal.throwIfAborted();
      await rename(to, request.to);
      const { entry, revision, hasTrailer } = made;
      const id = nameOfMoment(entry.id, revision);
      return { id, sizeBytes: passing.count, sha256: passing.sha256(), hasTrailer };
    } finally {
      await rm(workDir, { recursive: true, force: true });
    }
  };
}

async function getStored(
  entry: SnapshotEntry,
  snapshots: OpenSnapshots,
  request: FetchRequest,
): Promise<Written> {
  const { storedBytes, storedSha256 } = await fetchStored(entry, snapshots, request);
  return { sizeBytes: storedBytes, sha256: storedSha256, hasTrailer: null };
}

async function getContent(
  entry: SnapshotEntry,
  snapshots: OpenSnapshots,
  request: FetchRequest,
): Promise<Written> {
  const fetched = await fetchSnapshot(entry, snapshots, request);
  const { contentBytes: sizeBytes, contentSha256: sha256, hasTrailer } = fetched;
  return { sizeBytes, sha256, hasTrailer };
}
