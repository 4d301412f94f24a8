import { defineContext } from '../../runtime/chart-context.ts';
import type { Chart } from '../../runtime/chart-setup.ts';
import { chartSetup, supervised } from '../../runtime/chart-setup.ts';
import { because } from '../../runtime/effect-input.ts';
import { withError, withOutput } from '../../runtime/params.ts';

const undoContext = defineContext({
  publishes: { wayBackIsGone: false },
  keeps: {},
  reads: ['settings'],
});

function recordWayBack(_: unknown, way: 'gone' | 'open') {
  return { wayBackIsGone: way === 'gone' };
}

const chart = chartSetup({
  context: undoContext,
  invokes: ['stopEtcd', 'takeDataBack'],
  guards: {},
  actions: { recordWayBack },
  delays: {},
});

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
const active = chart.createStateConfig({
  description: 'Takes the data of before a restore again, which the others have gone on with.',
  initial: 'ending',
  states: {
    ending: {
      description: 'The etcd of the restored data ends: it has never had a quorum.',
      invoke: {
        id: 'endUnfollowedEtcd',
        src: 'stopEtcd',
        input: ({ context }) => ({ graceMs: context.settings.stopGraceMs, ...reason }),
        onDone: { target: 'moving', actions: 'send etcd.stopped' },
        onError: {
          target: '#undo-restore.inactive',
          actions: [withError('send error.reported'), 'send path.ended'],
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
          target: '#undo-restore.inactive',
          actions: [withOutput('send identity.written'), 'send path.ended'],
          meta: { rule: 'S18' },
        },
        onError: {
          target: '#undo-restore.inactive',
          actions: [
            withError('send error.reported'),
            { type: 'recordWayBack', params: 'gone' },
            'send path.ended',
          ],
        },
      },
    },
  },
});

export const undoRestore: Chart = {
  context: undoContext,
  machine: chart.createMachine({
    id: 'undo-restore',
    description: 'Returns to the previous data after a restore that too few nodes completed.',
    ...supervised(active),
    on: {
      'restore.outdated': { target: '.active.moving', meta: { rule: 'S2' } },
      'restore.installed': { actions: { type: 'recordWayBack', params: 'open' } },
    },
  }),
};
