import { problemPhrases } from '../member-health.ts';
import { safeToStopOneOf } from '../membership/safe-to-stop.ts';
import { quorumOf } from '../quorum.ts';
import { checkUnfinishedTlsStep } from './check-tls-step.ts';
import { type PodFacts, restartsPods, servingPods, type UpgradeFacts } from './facts.ts';
import { continuesDespite, refusal, type UpgradeFinding } from './upgrade-finding.ts';

const checkNetwork =
  'If the pods run, check clusterDomain, and that network policies and the service mesh let ' +
  'this Job reach their ports 2379 and 7982.';

/** Checks that the members can take the upgrade now. Asking again can remove these findings. */
export function checkMembers(facts: UpgradeFacts): readonly UpgradeFinding[] {
  const { installed, wanted } = facts;
  const isShrink = wanted.size < installed.size;
  if (!isShrink && servingPods(facts).length === 0) return checkWithoutQuorum(facts);
  return [
    ...(isShrink ? checkShrink(facts) : checkRestart(facts)),
    ...checkUnfinishedTlsStep(facts),
    ...checkResizeAccess(facts),
  ];
}

/** S25: every member that stays must be seen to serve. */
function checkShrink({ installed, wanted, pods }: UpgradeFacts): readonly UpgradeFinding[] {
  const unfit = pods
    .slice(0, wanted.size)
    .filter(({ state, problem, isDamaged }) => state !== 'serving' || problem || isDamaged);
  if (unfit.length === 0) return [];
  const network = unfit.some(({ state }) => state === 'silent') ? ` ${checkNetwork}` : '';
  const reinstall =
    servingPods({ pods }).length === 0
      ? ' If the cluster has never started, uninstall the release, and install it with ' +
        `replicaCount=${wanted.size}.`
      : '';
  return [
    refusal(
      'unfit-for-shrink',
      `Cannot resize from ${installed.size} to ${wanted.size}, because every member that stays ` +
        `must be healthy (S25). ${describePods(unfit)}`,
      `Repair the cluster with replicaCount=${installed.size} first.${network}${reinstall}`,
    ),
  ];
}

function checkWithoutQuorum({ installed, wanted, pods }: UpgradeFacts): readonly UpgradeFinding[] {
  const silent = pods.filter(({ state }) => state === 'silent');
  // S1: the silent pods may be a majority that serves, and that a restart would break.
  if (silent.length >= quorumOf(installed.size)) {
    const cause = `Cannot tell whether the cluster has quorum (S1). ${describePods(pods)}`;
    return [refusal('quorum-unknown', cause, checkNetwork)];
  }
  const noQuorum = `The cluster has no quorum. ${describePods(pods)}`;
  if (wanted.size === installed.size) {
    const effect =
      'The upgrade continues, because it may repair the cluster. If the first installation ' +
      'never finished, also delete the pods afterwards.';
    return [continuesDespite(noQuorum, effect)];
  }
  // A release that was installed on the volumes of a larger one lacks the pods of its members.
  const members = Math.max(0, ...pods.map(({ clusterSize }) => clusterSize ?? 0));
  if (members > installed.size && wanted.size >= quorumOf(members)) {
    const effect = `The upgrade continues, because it starts more of its ${members} members.`;
    return [continuesDespite(noQuorum, effect)];
  }
  const size = Math.max(members, installed.size);
  return [
    refusal(
      'growth-without-quorum',
      noQuorum,
      `It cannot grow now. Repair it with replicaCount=${size} first.`,
    ),
  ];
}

/**
 * A rolling update ignores the disruption budget. It restarts the highest ordinal even while
 * another member is down, and continues only when that pod is ready.
 */
function checkRestart(facts: UpgradeFacts): readonly UpgradeFinding[] {
  const { pods } = facts;
  const serving = servingPods(facts);
  const listed = Math.max(0, ...serving.map((pod) => pod.voters ?? 0));
  // An e2d that cannot reach etcd, as with expired certificates, still remembers the size.
  const voters = listed || Math.max(0, ...serving.map((pod) => pod.clusterSize ?? 0));
  // A single member cannot restart without downtime, whenever it does.
  const isSingle = voters === 1 || (voters === 0 && pods.length === 1);
  if (!restartsPods(facts) || (isSingle && !serving.some(({ problem }) => problem))) return [];
  // S1: the cluster may have more voters than the release has pods.
  if (voters === 0) {
    return [
      refusal(
        'voters-unknown',
        'Cannot tell whether a restart is safe (S1): neither e2d nor etcd reports the voters.',
        'Run "e2d status" in a pod, and check the tls and auth values.',
      ),
    ];
  }
  const first = pods.at(-1);
  const { safe, reason } = safeToStopOneOf({
    voters,
    // If the first pod is down already, its restart costs nothing.
    healthy: serving.filter((pod) => pod !== first && !pod.problem).length + 1,
    members: serving,
    damagedNames: pods.filter(({ isDamaged }) => isDamaged).map(({ name }) => name),
    hasDifferingData: serving.some((pod) => pod.hasDifferingData),
  });
  if (safe) return [];
  const others = pods.filter(({ state }) => state !== 'serving');
  return [
    refusal(
      'unsafe-restart',
      `Restarting ${first?.name} now is not safe: ${reason}. ${describePods(others)}`.trim(),
      'Repair the unhealthy members, and upgrade again.',
    ),
  ];
}

function checkResizeAccess({ installed, wanted, access }: UpgradeFacts): readonly UpgradeFinding[] {
  if (wanted.size === installed.size || access === null || access.kind === 'granted') return [];
  return [
    refusal(
      'resize-denied',
      `Cannot request the new size from etcd: ${access.cause}.`,
      `Upgrade with replicaCount=${installed.size} until the tls and auth values work.`,
    ),
  ];
}

function describePods(pods: readonly PodFacts[]): string {
  return pods.map((pod) => `${pod.name} ${describeState(pod)}.`).join(' ');
}

function describeState({ detail, problem, isDamaged }: PodFacts): string {
  if (problem) return problemPhrases[problem];
  return isDamaged ? 'has damaged data (S38)' : detail;
}
