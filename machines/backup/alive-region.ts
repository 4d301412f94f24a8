import { withError } from '../runtime/params.ts';
import { aliveRequest } from './recording-alive.ts';
import { backupSetup } from './setup.ts';

/** Without this record, a copy of an idle cluster looks like its successor. */
export const aliveRegion = backupSetup.createStateConfig({
  description: 'Shows other clusters in the same backup store that this one is alive (S33).',
  initial: 'idle',
  states: {
    idle: {
      description: 'The backup store has no other cluster that is waiting for an answer.',
      always: { guard: 'aliveRecordIsDue', target: 'confirming', meta: { rule: 'S33' } },
    },
    confirming: {
      description: 'Waits to see that this cluster keeps its quorum, and does not step down.',
      always: { guard: 'aliveRecordIsNotDue', target: 'idle' },
      after: { aliveConfirmation: { target: 'recording', meta: { rule: 'S33' } } },
    },
    recording: {
      description: 'Records in the backup store that this cluster is alive.',
      exit: 'noteAliveAttempt',
      invoke: {
        id: 'recordAlive',
        src: 'recordAlive',
        input: ({ context }) => aliveRequest(context),
        onDone: { target: 'idle' },
        onError: {
          target: 'idle',
          actions: withError('send error.reported'),
          meta: { rule: 'S19' },
        },
      },
    },
  },
});
