import { describe, expect, test } from 'vitest';
import type { Member } from '../../../../machines/facts.ts';
import { identity, member, settings, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';

const [plain, secure] = ['http://a:2380', 'https://a:2380'];
const both = [plain, secure];
const inMigration = { ...settings(), peerUrls: both };

function listed(peerUrls: readonly string[], at = 1_000) {
  const members: readonly Member[] = [member('a', { peerUrls }), member('b'), member('c')];
  return observed(at, { members, statuses: statuses('a', 'b', 'c') });
}

/** Completes the write of the listing file, which always comes before the membership change. */
function saveListing(run: ChartRun): ChartRun {
  const { tlsListing } = run.input('rememberListing');
  return run.done('rememberListing', { tlsListing });
}

describe('during the migration from plain HTTP to TLS', () => {
  test('S10: the member is listed with both schemes', () => {
    const run = settledVoter(inMigration).send(listed([plain]));
    expect(run.running).not.toContain('relist');
    expect(run.input('rememberListing').tlsListing).toEqual({
      ownPeerUrls: [plain],
      others: [
        { name: 'b', standing: 'plain', clientUrls: ['http://b:2379'] },
        { name: 'c', standing: 'plain', clientUrls: ['http://c:2379'] },
      ],
    });
    expect(saveListing(run).input('changeMembership', 'relist')).toMatchObject({
      change: { kind: 'relist', memberId: 'ma', peerUrls: both },
      reason: { rule: 'S10' },
    });
  });

  test('the listing for the next start is saved before anything is changed', () => {
    const run = settledVoter(inMigration)
      .send(listed([plain]))
      .fails('rememberListing', 'EIO');
    expect(run.running).not.toContain('relist');
    run.elapse('relistRetry');
    expect(run.running).toContain('rememberListing');
  });

  test('only peer URLs that are listed both before and after a change are saved', () => {
    const run = settledVoter({ ...settings(), peerUrl: secure }).send(listed(both));
    expect(run.input('rememberListing').tlsListing?.ownPeerUrls).toEqual([secure]);
  });

  test('a refused change is retried', () => {
    const run = saveListing(settledVoter(inMigration).send(listed([plain])));
    run.done('changeMembership', { kind: 'busy', holder: 'b' }, 'relist');
    expect(run.running).not.toContain('relist');
    expect(run.elapse('relistRetry').running).toContain('relist');
  });

  test('an etcd from an earlier step is adopted and keeps the peer URLs that it listens on', () => {
    const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    const run = new ChartRun(inMigration)
      .done('prepare', { ...prepared({ identity: known, adoptedPid: 7 }), outdatedFlags: 'old' })
      .send(probed())
      .send(listed([plain]));
    expect(saveListing(run).running).not.toContain('relist');
  });
});

test('nothing is written or changed if there is no migration', () => {
  const run = settledVoter().send(listed([plain]));
  expect(run.running).not.toContain('rememberListing');
  expect(run.running).not.toContain('relist');
});

test('the saved listing is deleted once every member has migrated', () => {
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const tlsListing = { ownPeerUrls: [plain], others: [] };
  const run = new ChartRun()
    .done('prepare', { ...prepared({ identity: known, adoptedPid: 7 }), tlsListing })
    .send(probed())
    .send(listed([plain]));
  expect(run.input('rememberListing').tlsListing).toBeNull();
});
