import { backupSetup } from './setup.ts';

/**
 * Each new writer reads the whole database to verify the backup (S35). So the role stays with one
 * node for as long as its backup works, wherever the leader is.
 */
export const writerRegion = backupSetup.createStateConfig({
  description: 'Keeps the backup on this node for as long as it keeps up with etcd (S30).',
  initial: 'inactive',
  states: {
    inactive: {
      description: 'This node does not write the change log, or cannot keep that role.',
      always: { guard: 'becomesWriter', target: 'writing' },
    },
    writing: {
      description: 'Keeps writing after a missed probe or a change of leader.',
      exit: 'releaseRole',
      always: { guard: 'writerStepsDown', target: 'inactive', meta: { rule: 'S30' } },
      initial: 'upToDate',
      states: {
        upToDate: {
          description: 'The backup store has every revision that this node has seen.',
          entry: 'holdRole',
          always: { guard: 'writesMayBeUnstored', target: 'awaitingUpload' },
        },
        awaitingUpload: {
          description: 'Allows two backup delays for the quorum’s revision to be stored.',
          entry: 'awaitRevision',
          always: [
            { guard: 'writerWasReplaced', target: '#backup.active.writer.inactive' },
            { guard: 'awaitedRevisionIsStored', target: 'upToDate' },
          ],
          after: { writerLagLimit: { target: 'behind', meta: { rule: 'S30' } } },
        },
        behind: {
          description: 'Asks another node to take over, and keeps trying meanwhile.',
          tags: ['danger'],
          entry: 'offerRole',
          always: { guard: 'awaitedRevisionIsStored', target: 'awaitingUpload' },
        },
      },
    },
  },
});
