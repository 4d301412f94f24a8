import type { FollowedChanges } from '../../machines/backup/snapshot-facts.ts';
import type { Peer } from '../../machines/facts.ts';
import type { OwnProbe } from '../../machines/probe-facts.ts';
import { member, peer, settings, status, statuses } from './builders.ts';
import { type ChartRun, observed, probed, settledVoter } from './chart-run.ts';

const snapshots = {
  intervalMs: 60_000,
  verifyIntervalMs: null,
  presumeLostAfterMs: null,
  backupDelayMs: 5_000,
  fullIntervalMs: 86_400_000,
  keepsWriter: true,
} as const;

/** Gossip of the running nodes b and c. */
export function writerGossip(b: Partial<Peer> = {}, c: Partial<Peer> = {}) {
  const running = {
    status: 'running',
    lineage: 'l1',
    readsChanges: true,
    keepsWriter: true,
  } as const;
  const peers = [peer('b', { ...running, ...b }), peer('c', { ...running, ...c })];
  return { type: 'gossip.changed', atMs: 0, peers } as const;
}

export function ledBy(name: string, revision = 900, more: Partial<OwnProbe> = {}) {
  return probed({ status: status('a', { leaderId: `m${name}`, revision }), ...more });
}

export function followedUpTo(revision: number, more: Partial<FollowedChanges> = {}) {
  const changes = { snapshotId: 's1', revision, waits: false, ...more };
  return { type: 'changes.followed', atMs: 0, changes } as const;
}

export const threeMembers = [member('a'), member('b'), member('c')];

/** Node a leads three members, and has not started a backup yet. */
export function beforeBackup(): ChartRun {
  return settledVoter(settings('a', { snapshots }))
    .send(writerGossip())
    .send(observed(0, { members: threeMembers, statuses: statuses('a', 'b', 'c') }));
}

/** Node a has stored revision 900, and b has become the leader since. */
export function keptWriter(): ChartRun {
  return beforeBackup()
    .elapse('snapshotPause')
    .done('takeSnapshot', { kind: 'taken', id: 's1', revision: 900, storedBytes: 10, atMs: 0 })
    .done('thinStore', { atMs: 0, kept: 1, removed: 0, refusal: null })
    .send(followedUpTo(900))
    .send(ledBy('b'));
}

export const laggingWriter = () => keptWriter().send(ledBy('b', 910)).elapse('writerLagLimit');

export const writerWalks: Readonly<Record<string, () => ChartRun>> = {
  'a writer catches up': () => laggingWriter().send(followedUpTo(910)),
  'a writer catches up after it was replaced': () =>
    laggingWriter()
      .send(writerGossip({ writesBackup: true }))
      .send(followedUpTo(910)),
  'a damaged writer steps down': () => keptWriter().send(ledBy('b', 900, { isDamaged: true })),
};
