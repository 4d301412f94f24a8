import type { NodeEvent } from '../../node/events.ts';
import { withError } from '../../runtime/params.ts';
import type { RestoreContext } from './context.ts';

/** The transition after a failed step: nothing has moved. */
export const onFailed = {
  target: 'faltering',
  actions: withError('recordRestoreError'),
  meta: { rule: 'S4' },
} as const;

/** The transition when etcd ends before the cluster went back: it is started again first. */
const onEtcdEnded = {
  target: 'faltering',
  actions: [
    {
      type: 'recordRestoreError',
      params: ({ event }: { readonly event: Extract<NodeEvent, { type: 'etcd.exited' }> }) => ({
        code: 'etcd-ended',
        message: `etcd has ended: ${event.reason.sentence}`,
      }),
    },
    'send etcd.stopped',
  ],
  meta: { rule: 'S4' },
} as const;

/** The cluster that is to go back serves until all are ready, which may take hours. */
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

/** What the end of the etcd leads to that serves until the cluster goes back. */
export const whenEtcdEnds = [
  { guard: 'etcdIsNotNeeded' },
  { guard: 'proposalStands', ...onEtcdEnded, target: 'withdrawing' },
  onEtcdEnded,
] as const;

/**
 * The transition after a failure of a committed plan: the failed step is done again, and nothing
 * else may be (S4).
 */
export const onCommittedFailed = {
  target: 'faltering',
  actions: [withError('recordRestoreError'), 'send restore.installFailed'],
  meta: { rule: 'S4' },
} as const;
