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

/** The file is written first, whatever comes of the change. */
function remembering(run: ChartRun): ChartRun {
  const { tlsListing } = run.input('rememberListing');
  return run.done('rememberListing', { tlsListing });
}

describe('on the way from plain HTTP to TLS', () => {
  test('S10: the others are told to look for the member by both schemes', () => {
    const run = settledVoter(inMigration).send(listed([plain]));
    expect(run.running).not.toContain('relist');
    expect(run.input('rememberListing').tlsListing).toEqual({
      ownPeerUrls: [plain],
      others: [
        { name: 'b', standing: 'plain', clientUrls: ['http://b:2379'] },
        { name: 'c', standing: 'plain', clientUrls: ['http://c:2379'] },
      ],
    });
    expect(remembering(run).input('changeMembership', 'relist')).toMatchObject({
      change: { kind: 'relist', memberId: 'ma', peerUrls: both },
      reason: { rule: 'S10' },
    });
  });

  test('what the next start must know is written down before anything is changed', () => {
    const run = settledVoter(inMigration)
      .send(listed([plain]))
      .fails('rememberListing', 'EIO');
    expect(run.running).not.toContain('relist');
    run.elapse('relistRetry');
    expect(run.running).toContain('rememberListing');
  });

  test('only that counts as known where the others look before and after a change', () => {
    const run = settledVoter({ ...settings(), peerUrl: secure }).send(listed(both));
    expect(run.input('rememberListing').tlsListing?.ownPeerUrls).toEqual([secure]);
  });

  test('a change that was refused is asked for again', () => {
    const run = remembering(settledVoter(inMigration).send(listed([plain])));
    run.done('changeMembership', { kind: 'busy', holder: 'b' }, 'relist');
    expect(run.running).not.toContain('relist');
    expect(run.elapse('relistRetry').running).toContain('relist');
  });

  test('an etcd of an earlier step is adopted, and stays listed where it listens', () => {
    const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
    const run = new ChartRun(inMigration)
      .done('prepare', { ...prepared({ identity: known, adoptedPid: 7 }), outdatedFlags: 'old' })
      .send(probed())
      .send(listed([plain]));
    expect(remembering(run).running).not.toContain('relist');
  });
});

test('nothing is written or changed where nobody migrates', () => {
  const run = settledVoter().send(listed([plain]));
  expect(run.running).not.toContain('rememberListing');
  expect(run.running).not.toContain('relist');
});

test('what was remembered is forgotten once every member has arrived', () => {
  const known = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1' });
  const tlsListing = { ownPeerUrls: [plain], others: [] };
  const run = new ChartRun()
    .done('prepare', { ...prepared({ identity: known, adoptedPid: 7 }), tlsListing })
    .send(probed())
    .send(listed([plain]));
  expect(run.input('rememberListing').tlsListing).toBeNull();
});
