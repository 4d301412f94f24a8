import type { Guard } from './guard.ts';

/** Guards that keep a failure of e2d away from the clients of a Kubernetes Service. */
export const readinessGuards: readonly Guard[] = [
  {
    id: 'S16-veto-first',
    rule: 'S16',
    guard: 'a new member is vetoed before its etcd starts',
    prevents: 'A learner gets clients, because e2d was killed right after it started that etcd.',
    file: 'src/node/readiness/readiness-file.ts',
    find: "isNew ? 'joining' : this.#record.veto",
    without: 'isNew ? undefined : this.#record.veto',
    caughtBy: {
      file: 'test/unit/node/readiness/readiness-file.test.ts',
      test: 'S16: a new member is vetoed before its etcd starts',
    },
  },
  {
    id: 'S18-founder-needs-password',
    rule: 'S18',
    guard: 'a founding member starts etcd only with a password for --initial-auth',
    prevents: 'A restarted etcd lets every client in until the password file is corrected.',
    file: 'src/cluster/local-member/real-etcd-host.ts',
    find: '&& isFounding(identity)',
    without: '&& false && isFounding(identity)',
    caughtBy: {
      file: 'test/unit/cluster/users/initial-auth.test.ts',
      test: 'S18: only founders need the password to start etcd',
    },
  },
  {
    id: 'S18-founder-resumes-auth',
    rule: 'S18',
    guard: 'a restarted founding member finishes --initial-auth',
    prevents: 'A crash during the first start leaves authentication off permanently.',
    file: 'machines/local-member/status.ts',
    find: '!identity.awaitsAuth &&',
    without: '',
    caughtBy: {
      file: 'test/unit/machines/k8s-endpoints/machine.test.ts',
      test: 'S18: a restarted founder exports no endpoints until authentication is on',
    },
  },
  {
    id: 'S22-moved-is-unready',
    rule: 'S22',
    guard: 'a pod with data from another address is not ready without quorum',
    prevents: 'Helm reports a successful installation that can never serve.',
    file: 'src/node/readiness/next-record.ts',
    find: '&& !isStranded ?',
    without: '&& (!isStranded || true) ?',
    caughtBy: {
      file: 'test/unit/node/readiness/next-record.test.ts',
      test: 'S22: data from another address is not ready before it has had quorum',
    },
  },
  {
    id: 'S14-stop-needs-certificates',
    rule: 'S14',
    guard: 'no member is safe to stop while certificates are unusable',
    prevents: 'An operator stops a member that cannot connect again.',
    file: 'src/node/reports/status.ts',
    find: 'safeToStopOne(snapshot, verdicts, unusable)',
    without: 'safeToStopOne(snapshot, verdicts, null)',
    caughtBy: {
      file: 'test/unit/node/reports/verdicts.test.ts',
      test: 'S14: unusable certificates are unhealthy, and no member is safe to stop',
    },
  },
  {
    id: 'S16-template-stays',
    rule: 'S16',
    guard: 'a pod template that has worked stays recorded while e2d is in trouble',
    prevents: 'A wrong password in the Secret empties the Service.',
    file: 'src/node/readiness/next-record.ts',
    find: 'works ? revision : before.worked',
    without: 'works ? revision : undefined',
    caughtBy: {
      file: 'test/unit/node/readiness/next-record.test.ts',
      test: 'S16: an e2d that is locked out or starting takes nothing back',
    },
  },
  {
    id: 'S16-endpoints-majority',
    rule: 'S16',
    guard: 'an e2d that cannot check a majority leaves the endpoints unchanged',
    prevents: 'A starved e2d takes serving members out of the Service, and is then killed.',
    file: 'machines/k8s-endpoints/decisions.ts',
    find: 'if (!showsQuorum(observation)) return false;',
    without: 'showsQuorum(observation);',
    caughtBy: {
      file: 'test/unit/machines/k8s-endpoints/machine.test.ts',
      test: 'S16: an e2d that has quorum, but cannot check a majority, takes no endpoint away',
    },
  },
];
