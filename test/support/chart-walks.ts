import type { AnyEventObject } from 'xstate';
import type { CertificateReading } from '../../machines/certificates/facts.ts';
import type { Member } from '../../machines/facts.ts';
import type { ChangeOutcome } from '../../machines/membership/effects.ts';
import type { NodeSnapshot } from '../../machines/runtime/snapshot.ts';
import { firstStep, nextStep, type Step } from '../../machines/runtime/step.ts';
import { failedStagingRun, peersGossip, plan } from './bound-to-go-back.ts';
import { identity, member, peer } from './builders.ts';
import {
  ChartRun,
  launchedSingleNode,
  observed,
  prepared,
  probed,
  settledVoter,
} from './chart-run.ts';

const unavailableError = { code: 'unavailable', message: 'nobody answers' } as const;
const data = { kind: 'readable', member: { memberId: 'ma', clusterId: 'c1' } } as const;

export const failed = { kind: 'failed', fault: unavailableError } as const;

export const admitted = {
  kind: 'done',
  clusterId: 'c1',
  members: [member('b'), member('c'), member('a', { name: '', learner: true, id: 'mnew' })],
  memberId: 'mnew',
} as const satisfies ChangeOutcome;

/** The answer of a running cluster with the members b, c and `more`. */
export function clusterProbed(...more: readonly Member[]) {
  const members = [...more, member('b'), member('c')];
  const record = { lineage: 'l1', requiredSize: 3 };
  const answering = ['mb', 'mc'];
  const answer = { kind: 'answers', clusterId: 'c1', members, answering, record } as const;
  return { type: 'cluster.surveyed', atMs: 0, answer } as const;
}

export function certificatesRead(changes: Partial<CertificateReading> = {}) {
  const defaults = { due: [], rotation: null, inFiles: 'x', inEtcd: 'x' };
  return { type: 'certificates.read', atMs: 0, reading: { ...defaults, ...changes } } as const;
}

export function registeringAddress(): ChartRun {
  const movedFrom = 'http://old:2380';
  const moved = identity('a', { memberId: 'ma', clusterId: 'c1', lineage: 'l1', movedFrom });
  return new ChartRun()
    .done('prepare', prepared({ identity: moved, data }))
    .send(clusterProbed(member('a', { peerUrls: [movedFrom] })));
}

export function undoingRestore(): ChartRun {
  const launched = identity('a', { plan: { stage: 'launched', plan } });
  const old = { data: 'readable', lineage: 'l1', clusterId: 'c1', status: 'starting' } as const;
  return new ChartRun()
    .done('prepare', prepared({ identity: launched, data: { ...data, member: null } }))
    .done('launchEtcd', { pid: 7 })
    .send({ type: 'gossip.changed', atMs: 0, peers: [peer('b', old), peer('c')] });
}

/** Short runs that together start every chart. */
export const chartScenarios: Readonly<Record<string, () => ChartRun>> = {
  'a new cluster': () => launchedSingleNode().send(probed()),
  'a join': () =>
    new ChartRun()
      .done('prepare', prepared())
      .send(clusterProbed())
      .done('addLearner', failed)
      .elapse('changeRetry')
      .send(clusterProbed())
      .done('addLearner', failed),
  'a rejoin': () =>
    new ChartRun()
      .done('prepare', prepared())
      .send(clusterProbed(member('a')))
      .done('replaceMember', admitted)
      .fails('rememberAdmission')
      .elapse('restartBackoff')
      .writes('rememberAdmission'),
  'a new address': () => registeringAddress().done('changeMembership', failed, 'registerAddress'),
  'a restore that fails': () => failedStagingRun(1).send(peersGossip()),
  'a restore that is undone': () => undoingRestore().done('stopEtcd', null, 'endUnfollowedEtcd'),
  'a renewal and a restart': () =>
    settledVoter()
      .send(certificatesRead({ due: ['peer'] }))
      .fails('renewCertificates')
      .send(probed())
      .send(certificatesRead({ due: ['peer'], inFiles: 'y' }))
      .done('renewCertificates', null)
      .done('takeTurn', { kind: 'granted', leaseId: '7', untilMs: 15_000 })
      .send(certificatesRead({ rotation: { work: 'trust-both' }, inFiles: 'y' }))
      .done('handOverLeadership', { moved: true }, 'handOverBeforeRestart')
      .done('stopEtcd', null, 'endBeforeRestart'),
  'a crash and a stop': () =>
    settledVoter()
      .send(probed({ linearizable: unavailableError }))
      .send(observed(5_000, { members: [], statuses: {} }))
      .send({ type: 'etcd.exited', atMs: 6_000, reason: { kind: 'killed', sentence: 'killed' } })
      .send({ type: 'operator.stop.requested' })
      .send({ type: 'operator.hurry.requested' }),
};

export function stepsFrom(from: NodeSnapshot, events: readonly AnyEventObject[]): readonly Step[] {
  const steps: Step[] = [];
  for (const event of events) steps.push(nextStep(steps.at(-1)?.snapshot ?? from, event));
  return steps;
}

/** Repeats a run. The step at index `n` is the state before the event at index `n`. */
export function stepsOf({ context, events }: ChartRun): readonly Step[] {
  const first = firstStep(context.settings);
  return [first, ...stepsFrom(first.snapshot, events)];
}
