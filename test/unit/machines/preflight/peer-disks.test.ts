import { expect, test } from 'vitest';
import { checkPeerDisks } from '../../../../machines/preflight/restore.ts';
import type { PeerReport } from '../../../../machines/status-report.ts';
import { degraded } from '../../cli/status-example.ts';

const source = { name: 'Snapshot x', neededBytes: 1_000, etcdVersion: null };
const standby = { peerUrl: 'http://m9:2380', clientUrl: 'http://m9:2379' };

test.each<['goBack' | 'rebuild', Partial<PeerReport>, readonly string[]]>([
  ['goBack', { diskFreeBytes: 1_000 }, ['blocker']],
  ['goBack', { diskFreeBytes: 1_200 }, []],
  ['goBack', {}, []],
  ['goBack', { diskFreeBytes: 0, liveness: 'dead' }, []],
  ['goBack', { diskFreeBytes: 0, ...standby }, []],
  ['rebuild', { diskFreeBytes: 500 }, ['warning']],
  ['rebuild', { diskFreeBytes: 600 }, []],
])('S27: %s with a peer that reports %j finds %j', (kind, overrides, severities) => {
  const peers = degraded.peers.map((peer) => ({ ...peer, ...overrides }));
  const cause = expect.stringContaining('the data directory of m2');
  expect(checkPeerDisks(source, kind, { ...degraded, peers })).toMatchObject(
    severities.map((severity) => ({ severity, cause })),
  );
});
