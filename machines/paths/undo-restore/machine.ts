import { because } from '../../node/requests.ts';
import { faultOf, nodeSetup } from '../../runtime/chart-setup.ts';

const reason = because(
  'S18',
  'too few others have followed this restore, and they need this node as it was before',
);

/**
 * An order to go back was cut short after this node had carried it out, and before others had: the
 * cluster is in two parts, neither of which has a quorum. What was restored here has never served.
 * Or a cluster had quorum again while it was being rebuilt, and its data is still in place. Or a
 * restored cluster lost all other disks before it served: then this node has no data again, either.
 */
export const takingBack = nodeSetup.createStateConfig({
  description: 'Takes the data of before a restore again, which the others have gone on with.',
  initial: 'ending',
  states: {
    ending: {
      description: 'The etcd of the restored data ends: it has never had a quorum.',
      invoke: {
        id: 'endUnfollowedEtcd',
        src: 'stopEtcd',
        input: ({ context }) => ({ graceMs: context.settings.stopGraceMs, ...reason }),
        onDone: { target: 'moving', actions: 'forgetEtcd' },
        onError: {
          target: '#node.active.deciding',
          actions: [{ type: 'takeFault', params: ({ event }) => faultOf(event.error) }, 'keepEtcd'],
        },
      },
    },
    moving: {
      description: 'The restored data is moved aside, and the data of before into its place.',
      invoke: {
        id: 'takeDataBack',
        src: 'takeDataBack',
        input: reason,
        onDone: {
          target: '#node.active.deciding',
          actions: { type: 'takeIdentity', params: ({ event }) => event.output },
          meta: { rule: 'S18' },
        },
        onError: {
          target: '#node.active.deciding',
          actions: [
            { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
            'noteWayBackIsGone',
          ],
        },
      },
    },
  },
});
