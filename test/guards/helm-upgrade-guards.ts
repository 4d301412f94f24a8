import type { Guard } from './guard.ts';

const file = 'machines/helm-upgrade/check-members.ts';
const caughtBy = (test: string) => ({
  file: 'test/unit/machines/helm-upgrade/judge-upgrade.test.ts',
  test,
});

/** Guards of the Helm chart's upgrade check. */
export const helmUpgradeGuards: readonly Guard[] = [
  {
    id: 'S1-helm-silence',
    rule: 'S1',
    guard: 'an upgrade fails while a majority of the pods is silent',
    prevents: 'A network policy that admits the Job late turns the quorum check off.',
    file,
    find: 'silent.length >= quorumOf(installed.size)',
    without: 'silent.length < 0',
    caughtBy: caughtBy('any upgrade while a majority is silent'),
  },
  {
    id: 'S25-helm-shrink',
    rule: 'S25',
    guard: 'the chart shrinks only to members that are seen to serve',
    prevents: 'Kubernetes deletes the pods of members, and the cluster loses quorum.',
    file,
    find: "state !== 'serving' || problem",
    without: "state === 'down' || problem",
    caughtBy: caughtBy('a shrink to a silent member'),
  },
  {
    id: 'S27-helm-rollback',
    rule: 'S27',
    guard: 'a rollback keeps the volumes',
    prevents: 'Kubernetes rejects the rollback, and the next upgrade reuses its old values.',
    file: 'machines/helm-upgrade/check-values.ts',
    find: 'if (facts.isRollback)',
    without: 'if (false)',
    caughtBy: caughtBy('refuses a rollback to other volumes'),
  },
  {
    id: 'S27-helm-tls-skipped',
    rule: 'S27',
    guard: 'an upgrade moves the members by at most one TLS step',
    prevents: 'A healthy pod is stopped, and e2d refuses to start in its replacement.',
    file: 'machines/helm-upgrade/check-tls-step.ts',
    find: 'distance(furthest, wanted) <= 1',
    without: 'distance(furthest, wanted) <= 3',
    caughtBy: {
      file: 'test/unit/machines/helm-upgrade/check-tls-step.test.ts',
      test: 'refuses a skipped TLS step at once',
    },
  },
  {
    id: 'S1-helm-tls-unfinished',
    rule: 'S1',
    guard: 'a TLS step starts only when every member has confirmed the last one',
    prevents: 'A restarted member remembers a peer at an earlier step, and refuses to start.',
    file: 'machines/helm-upgrade/check-tls-step.ts',
    find: 'if (behind.length === 0)',
    without: 'if (behind.length >= 0)',
    caughtBy: {
      file: 'test/unit/machines/helm-upgrade/check-tls-step.test.ts',
      test: 'waits for the last TLS step to finish',
    },
  },
];
