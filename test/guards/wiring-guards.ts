import type { Guard } from './guard.ts';

const inInterlock = (test: string) => ({
  file: 'test/unit/machines/certificates/interlock.test.ts',
  test,
});

/** Guards that keep statecharts from interfering with each other. */
export const wiringGuards: readonly Guard[] = [
  {
    id: 'S14-no-rotation-during-restart',
    rule: 'S14',
    guard: 'a CA rotation changes no files while a restart is in progress',
    prevents: 'etcd starts with a half-updated set of certificates.',
    file: 'machines/certificates/machine.ts',
    find: "{ guard: 'restartIsUnderWay' },",
    without: '',
    caughtBy: inInterlock('waits until the restart is over'),
  },
  {
    id: 'S14-no-restart-during-renewal',
    rule: 'S14',
    guard: 'a restart waits for a renewal or a rotation step',
    prevents: 'etcd restarts while its certificate files are being replaced.',
    file: 'machines/rolling-restart/machine.ts',
    find: "{ guard: 'certificatesGoFirst' },",
    without: '',
    caughtBy: inInterlock('delays a restart until it is done'),
  },
  {
    id: 'S18-blocked-renewal-yields',
    rule: 'S18',
    guard: 'a blocked renewal does not delay a restart',
    prevents: 'One unusable file stops every rolling restart.',
    file: 'machines/rolling-restart/decisions.ts',
    find: "return activity === 'working';",
    without: 'return true;',
    caughtBy: inInterlock('lets a restart go first while it is blocked'),
  },
  {
    id: 'S18-denied-restart-yields',
    rule: 'S18',
    guard: 'a renewal that is due goes before the next request for the restart lock',
    prevents: 'Certificates expire while the restart lock is denied again and again.',
    file: 'machines/rolling-restart/decisions.ts',
    find: 'return rotationHasWork(context) || renewalIsDue(context);',
    without: 'return false;',
    caughtBy: inInterlock('runs between two requests for the restart lock'),
  },
  {
    id: 'S6-snapshot-despite-renewal',
    rule: 'S6',
    guard: 'an upgrade takes its snapshot even while a renewal is blocked',
    prevents: 'A new etcd version starts without a snapshot to roll back to.',
    file: 'machines/rolling-restart/decisions.ts',
    find: 'restartIsDue(context) && noneRuns',
    without: "context.certificates.activity === 'idle' && restartIsDue(context) && noneRuns",
    caughtBy: {
      file: 'test/unit/machines/rolling-restart/settings.test.ts',
      test: 'get their snapshot while a renewal is blocked',
    },
  },
  {
    id: 'S16-duties-stop-with-member',
    rule: 'S16',
    guard: 'the member and all duties stop in the step in which the node stops serving',
    prevents: 'A duty restarts etcd or changes the membership during a shutdown or a restore.',
    file: 'machines/runtime/chart-setup.ts',
    find: "'chart.stopped': 'inactive'",
    without: '',
    caughtBy: {
      file: 'test/unit/machines/runtime/step.test.ts',
      test: 'requests nothing on the way out',
    },
  },
];
