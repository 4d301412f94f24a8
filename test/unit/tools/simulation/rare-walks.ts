import { settingsHash } from '../../../../machines/rolling-restart/next-settings.ts';
import { peersGossip } from '../../../support/bound-to-go-back.ts';
import { evidence, identity, member, peer, settings, statuses } from '../../../support/builders.ts';
import { ChartRun, observed, prepared, probed, settledVoter } from '../../../support/chart-run.ts';
import { removalDue } from './running-walks.ts';
import { noQuorum, snapshots } from './walk-facts.ts';

const members = [member('a'), member('b'), member('c')];
const answering = (...names: string[]) => observed(0, { members, statuses: statuses(...names) });

/** Walks over transitions that about one seed in a hundred takes, each with its last state. */
export const rareWalks: Readonly<Record<string, readonly [() => ChartRun, string]>> = {
  'a node finds that it was already added as a learner': [
    () => {
      const listed = [member('b'), member('a', { name: '', learner: true, clientUrls: [] })];
      const answer = {
        kind: 'answers',
        clusterId: 'c1',
        members: listed,
        answering: ['mb'],
        record: null,
      } as const;
      return new ChartRun()
        .done('prepare', prepared({ identity: identity('a', { memberId: 'ma', clusterId: 'c1' }) }))
        .send({ type: 'cluster.surveyed', atMs: 0, answer });
    },
    'makingRoom',
  ],
  'another member becomes suspect during the snapshot before a removal': [
    () => {
      const peers = [
        peer('b', { status: 'running', liveness: 'failed' }),
        peer('c', { status: 'running', unreachable: ['mb'] }),
      ];
      return removalDue({ snapshots })
        .send({ type: 'gossip.changed', atMs: 60_100, peers })
        .send(observed(60_200, { members: evidence().members, statuses: statuses('a', 'c') }))
        .fails('secureBeforeRemoval');
    },
    'membership.suspecting',
  ],
  'a member returns during the snapshot before its removal': [
    () =>
      removalDue({ snapshots })
        .send(peersGossip())
        .send(observed(60_200, evidence({ statuses: statuses('a', 'b', 'c') }))),
    'membership.watching',
  ],
  'a single member starts gossip in order to grow': [
    () => startingGossip().done('meetPeers', null),
    'standing.voting',
  ],
  'it cannot start gossip': [
    () => startingGossip().fails('meetPeers'),
    'standing.settling.retrying',
  ],
  'it loses quorum while it starts gossip': [
    () => startingGossip().send(noQuorum).done('meetPeers', null),
    'standing.settling.retrying',
  ],
  'a resize completes while a member is unreachable': [
    () =>
      settledVoter(settings(), { requiredSize: 5, wantedSize: 3 })
        .send(answering('a', 'b', 'c'))
        .done('concludeSize', null)
        .send(peersGossip({ unreachable: ['mc'] }, { liveness: 'failed' }))
        .send(answering('a', 'b'))
        .elapse('membershipCooldown'),
    'membership.concluding',
  ],
  'a failed write of the TLS listing is retried': [
    () =>
      settledVoter({ ...settings(), peerUrls: ['http://a:2380', 'https://a:2380'] })
        .send(answering('a', 'b', 'c'))
        .fails('rememberListing')
        .elapse('relistRetry'),
    'tlsMigration.remembering',
  ],
  'the binary for an upgrade cannot be downloaded': [
    () => upgrading().fails('fetchEtcd'),
    'certificates.pausing',
  ],
  'a new version loses quorum during its trial period': [
    () => onTrial().send(noQuorum),
    'certificates.restarting',
  ],
};

function startingGossip(): ChartRun {
  const size = { lineage: 'l1', requiredSize: 1, wantedSize: 3 };
  return settledVoter(settings(), { requiredSize: 1 })
    .send(probed({ size }))
    .done('recordCluster', size)
    .writes('rememberIdentity');
}

function upgrading(): ChartRun {
  const version = '3.6.15';
  const others = { settingsMark: settingsHash({ flags: {}, version }, null), etcdFetched: version };
  const size = {
    lineage: 'l1',
    requiredSize: 3,
    settings: { flags: {}, version: '3.6.14' },
    wantedSettings: { flags: {}, version: '3.7.4', via: [version] },
  };
  return settledVoter()
    .send(peersGossip(others, others))
    .send(answering('a', 'b', 'c'))
    .send(probed({ size }))
    .done('recordCluster', size)
    .writes('rememberIdentity');
}

function onTrial(): ChartRun {
  return upgrading()
    .done('fetchEtcd', '3.6.15')
    .done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 9 })
    .done('handOverLeadership', { moved: false }, 'handOverBeforeRestart')
    .done('stopEtcd', null, 'endBeforeRestart')
    .done('launchEtcd', { pid: 8 })
    .send(probed());
}
