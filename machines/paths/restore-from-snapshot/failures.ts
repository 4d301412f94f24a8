import type { NodeEvent } from '../../node/events.ts';
import { withError } from '../../runtime/params.ts';
import type { RestoreContext } from './context.ts';

/** Handles a failed step before any data was moved. */
export const onFailed = {
  target: 'retrying',
  actions: withError('recordRestoreError'),
  meta: { rule: 'S4' },
} as const;

/** If etcd exits before the rollback, it is restarted first. */
const onEtcdExited = {
  target: 'retrying',
  actions: [
    {
      type: 'recordRestoreError',
      params: ({ event }: { readonly event: Extract<NodeEvent, { type: 'etcd.exited' }> }) => ({
        code: 'etcd-ended',
        message: `etcd exited: ${event.reason.sentence}`,
      }),
    },
    'send etcd.stopped',
  ],
  meta: { rule: 'S4' },
} as const;

/** The cluster keeps serving until all nodes are ready to roll back, which may take hours. */
export const watchServingEtcd = {
  id: 'watchServingEtcd',
  src: 'watchEtcd',
  input: ({ context }: { readonly context: RestoreContext }) => ({
    pid: context.pid ?? context.adoptedPid ?? 0,
  }),
  onError: {
    actions: withError('send error.reported'),
  },
} as const;

/** Handles an exit of the etcd that serves until the rollback. */
export const whenEtcdExits = [
  { guard: 'etcdIsNotNeeded' },
  { guard: 'proposalIsPending', ...onEtcdExited, target: 'withdrawingProposal' },
  onEtcdExited,
] as const;

/** Once a plan is committed, the only allowed response to a failure is to repeat the step (S4). */
export const onCommittedFailed = {
  target: 'retrying',
  actions: [withError('recordRestoreError'), 'send restore.installFailed'],
  meta: { rule: 'S4' },
} as const;
