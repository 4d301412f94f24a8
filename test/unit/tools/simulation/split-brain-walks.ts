import type { Identity } from '../../../../machines/facts.ts';
import { peersGossip } from '../../../support/bound-to-go-back.ts';
import { member, settings, statuses } from '../../../support/builders.ts';
import { type ChartRun, observed, settledVoter } from '../../../support/chart-run.ts';
import { noQuorum } from './walk-facts.ts';

const members = [member('a'), member('b'), member('c')];
const rival = { clusterId: 'c2', lineage: 'l2', parentLineage: 'l1' };
const rivalAppears = peersGossip(rival);
const peerKeepsServing = peersGossip(rival, { withstands: true });
const stall = { type: 'loop.delayed', atMs: 0, delayMs: 5_000 } as const;

/** Walks over every transition of the split-brain check, each with its last state. */
export const splitBrainWalks: Readonly<Record<string, readonly [() => ChartRun, string]>> = {
  'a rival was built while this cluster served': [
    () => recordingRival().writes('rememberRival'),
    'succession.contested',
  ],
  'that rival cannot be recorded': [
    () => recordingRival().fails('rememberRival'),
    'succession.contested',
  ],
  'a recorded rival disappears': [
    () => recordingRival().writes('rememberRival').send(peersGossip()),
    'succession.recent',
  ],
  'a recorded rival appears after a restart': [
    () => serving({ withstood: ['l2'] }).send(rivalAppears),
    'succession.contested',
  ],
  'a recorded rival appears while there is no quorum': [
    () =>
      serving({ withstood: ['l2'] })
        .send(noQuorum)
        .send(rivalAppears),
    'succession.contested',
  ],
  'a rival appears and disappears while there is no quorum': [
    () => established().send(noQuorum).send(rivalAppears).send(peersGossip()),
    'succession.undisputed',
  ],
  'a rival appears after two stalls, and a peer has served all along': [
    () => established().send(stall).send(stall).send(answering(0)).send(peerKeepsServing),
    'succession.withstanding',
  ],
  'that peer is heard late': [
    () => probingRival().send(peerKeepsServing),
    'succession.withstanding',
  ],
  'a rival of an established cluster appears and disappears': [
    () => established().send(rivalAppears).elapse('hearsay').send(peersGossip()),
    'succession.recent',
  ],
  'the probe of a rival fails': [() => probingRival().fails('surveyRivals'), 'failed'],
  'the rival was rebuilt from this cluster': [
    () => {
      const parent = { lineage: 'l1', snapshotId: 's1', revision: 7, replaces: 'l1' };
      const answer = {
        kind: 'answers',
        clusterId: 'c2',
        members: [member('b')],
        answering: ['mb'],
        record: { requiredSize: 3, lineage: 'l2', parent },
      } as const;
      return probingRival().send({ type: 'cluster.surveyed', atMs: 0, answer });
    },
    'yielding',
  ],
};

function answering(atMs: number, names = ['a', 'b', 'c']) {
  return observed(atMs, { members, statuses: statuses(...names) });
}

function serving(identity: Partial<Identity> = {}): ChartRun {
  return settledVoter(settings(), identity).send(answering(0));
}

function established(): ChartRun {
  return serving().elapse('establishment');
}

/** Member b was unreachable for long enough to build a cluster, and now runs in one. */
function recordingRival(): ChartRun {
  return established()
    .send(answering(1_000, ['a', 'c']))
    .send(answering(7_000, ['a', 'c']))
    .send(rivalAppears);
}

function probingRival(): ChartRun {
  return serving().send(rivalAppears).elapse('hearsay');
}
