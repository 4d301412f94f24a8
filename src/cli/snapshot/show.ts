import type { Candidates } from '../../../machines/snapshots/candidates.ts';
import type { SnapshotEntry } from '../../../machines/snapshots/snapshot-entry.ts';
import { utcSeconds } from '../../../machines/snapshots/snapshot-id.ts';
import { systemClock } from '../../clock/clock.ts';
import { resolvePaths } from '../../config/paths.ts';
import { findEtcd } from '../../etcd/binaries/find.ts';
import { readIdentity } from '../../etcd/data-dir/identity-file.ts';
import { candidatesIn } from '../../node/snapshots/read-store.ts';
import { breaksInWords } from '../../node/snapshots/ways-to-moment.ts';
import { findEntry } from '../../snapshots/catalogue/find.ts';
import { listChain } from '../../snapshots/chain/stored-chain.ts';
import type { Invocation } from '../command.ts';
import { etcdSearch } from '../etcd/search.ts';
import { sizeInWords } from '../output/amounts.ts';
import { isOn } from '../own-flags.ts';
import type { Session } from '../session.ts';
import { renderSnapshot } from './render.ts';
import { inStore, type StoreSession, tellProblems } from './session.ts';

export async function run(invocation: Invocation): Promise<number> {
  return inStore(invocation, async ({ snapshots, ...session }) => {
    const { catalogue } = snapshots;
    const listing = await catalogue.list({ signal: session.signal, withHeirs: true });
    const seeker = await seekerHere(invocation, session);
    const entry = findEntry(listing.entries, invocation.argument ?? '', seeker.lineage);
    const chances = chancesOf(
      entry.id,
      candidatesIn(listing, snapshots, {
        lineages: seeker.lineage === null ? [] : [seeker.lineage],
        etcdVersion: seeker.etcdVersion,
      }),
    );
    const { place } = catalogue.store.objects;
    const { terminal } = invocation;
    if (isOn('json', invocation)) {
      const told = { place, ...entry, restore: { ...chances, ...seeker } };
      terminal.out(`${JSON.stringify({ ...told, problems: listing.problems }, null, 2)}\n`);
      return 0;
    }
    const nowMs = systemClock.wallTime().getTime();
    const changes = await changesInWords(entry, { snapshots, signal: session.signal });
    terminal.out(renderSnapshot(entry, { place, nowMs, chances, changes }));
    tellProblems(listing.problems, invocation);
    return 0;
  });
}

/** Says how far the changes after a snapshot lead; null where there are none, or no key. */
async function changesInWords(
  entry: SnapshotEntry,
  { snapshots: { catalogue, keys }, signal }: Pick<StoreSession, 'snapshots' | 'signal'>,
): Promise<string | null> {
  if (entry.kind !== 'e2d') return null;
  const { encryptionKeyId } = entry.record;
  if (encryptionKeyId !== null && !keys.some(({ id }) => id === encryptionKeyId)) return null;
  const chain = await listChain(catalogue.store.objects, entry.record, { keys, signal });
  const { segments, end, breaks, storedBytes } = chain;
  if (storedBytes === 0) return null;
  const seenMs = segments.at(-1)?.seenMs ?? Date.parse(entry.takenAt);
  const reach = `any moment up to revision ${end.revision}, ${utcSeconds(seenMs)}`;
  const further = breaks.length === 0 ? '' : `; NOT FURTHER: ${breaksInWords(breaks)}`;
  return `${reach} (${sizeInWords(storedBytes)})${further}`;
}

/** The version to assume when there is no etcd here: the newest, which e2d would install. */
const anyEtcd = '3.9999.0';

/**
 * Returns the lineage and the version of etcd of the node on this machine: the question is asked
 * for it.
 */
async function seekerHere(invocation: Invocation, { values, environment, signal }: Session) {
  const { stateDir } = resolvePaths(values, environment);
  const identity = await readIdentity(stateDir);
  const { binaries } = await findEtcd(await etcdSearch(invocation, signal));
  return { lineage: identity?.lineage ?? null, etcdVersion: binaries?.version ?? anyEtcd };
}

type Ranked = Pick<Candidates, 'ambiguous' | 'reasons' | 'passedOver'> & {
  readonly candidates: readonly { readonly id: string }[];
};

/** Tells whether a cluster that lost everything would be restored from this snapshot, and why. */
export function chancesOf(id: string, { ambiguous, candidates, reasons, passedOver }: Ranked) {
  const place = candidates.findIndex((entry) => entry.id === id);
  if (ambiguous !== null) {
    const sentence = `No: the store holds lineages ${ambiguous.join(', ')}, and an operator has to say which.`;
    return { chosen: false, sentence };
  }
  if (place < 0) {
    const why = passedOver.find((one) => one.id === id)?.sentence ?? 'Nothing is known of it.';
    return { chosen: false, sentence: `No. ${why}` };
  }
  const why = reasons.get(id) ?? '';
  if (place === 0) return { chosen: true, sentence: `Yes, before all others. ${why}` };
  const better = candidates[place - 1]?.id;
  const before = place === 1 ? better : `${place} others, the last ${better}`;
  return { chosen: false, sentence: `Only after ${before}. ${why}` };
}
