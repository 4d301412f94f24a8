import { expect, test } from 'vitest';
import type { Identity } from '../../../../machines/facts.ts';
import { otherPeerUrlWarning } from '../../../../src/node/reports/degraded-members.ts';
import { member, settings, statuses } from '../../../support/builders.ts';
import { observed, settledVoter } from '../../../support/chart-run.ts';

const peerUrl = 'http://10.0.0.4:2380';

function warningFor(listed: string, identity: Partial<Identity> = {}, own = peerUrl) {
  const run = settledVoter({ ...settings(), peerUrl: own }, { peerUrl: own });
  const members = [{ ...member('a'), peerUrls: [listed] }, member('b'), member('c')];
  run.send(observed(0, { members, statuses: statuses('a', 'b', 'c') }));
  const { context } = run.snapshot;
  return otherPeerUrlWarning({ ...context, identity: { ...context.identity, ...identity } });
}

test.each(['http://10.0.0.40:2380', 'http://10.0.0.4:2390', 'http://etcd-a:2390'])(
  'the wrong peer URL %s is named, with the command that corrects it',
  (listed) => {
    expect(warningFor(listed)).toContain(`the member list has ${listed},`);
    expect(warningFor(listed)).toContain(`member update ma --peer-urls ${peerUrl}"`);
    expect(warningFor(listed, { movedFrom: listed })).toBeNull();
  },
);

test.each([peerUrl, 'https://10.0.0.4:2380', 'http://etcd-a:2380'])(
  'the peer URL %s may be right',
  (listed) => expect(warningFor(listed)).toBeNull(),
);

test('e2d backup, which has no peer URL, gets no warning', () => {
  expect(warningFor(peerUrl, {}, '')).toBeNull();
});
