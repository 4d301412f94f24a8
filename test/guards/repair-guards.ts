import type { Guard } from './guard.ts';

const file = 'test/unit/cli/etcd/check-steps.test.ts';

export const repairGuards: readonly Guard[] = [
  {
    id: 'S38-accept-needs-agreement',
    rule: 'S38',
    guard: 'a history is accepted only if no member that answers differs from it',
    prevents: 'The dispute ends too early, and status advises replacing the only intact member.',
    file: 'src/cli/snapshot/check-acceptance.ts',
    find: 'if (ids.length === 0) return;',
    without: 'if (ids.length >= 0) return;',
    caughtBy: { file, test: 'a history is not accepted' },
  },
  {
    id: 'S38-chosen-side-leads',
    rule: 'S38',
    guard: 'the steps of a repair move leadership to the chosen side first',
    prevents: 'A replaced member copies the data that the operator has rejected.',
    file: 'src/cli/etcd/check-steps.ts',
    find: 'mustLead || isMinority',
    without: 'false',
    caughtBy: { file, test: 'the kept side leads' },
  },
  {
    id: 'S38-verdict-during-alarm',
    rule: 'S38',
    guard: "during the corrupt alarm, the backup's verdict says which member may be replaced",
    prevents: 'The alarm is disarmed to replace an intact member, and the damaged one stays.',
    file: 'src/cluster/membership/corrupt-alarm.ts',
    find: '!damagedMembers.includes(name)',
    without: 'false',
    caughtBy: {
      file: 'test/unit/cluster/membership/corrupt-alarm.test.ts',
      test: 'verdict decides, whatever the hashes say',
    },
  },
];
