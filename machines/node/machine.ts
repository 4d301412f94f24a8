import { spawnChild } from 'xstate';
import { running } from '../member/machine.ts';
import { yielding } from '../member/succession-region.ts';
import {
  bootstrappingNew,
  joining,
  makingRoom,
  registeringAddress,
  replacingSelf,
  restartingExisting,
} from '../paths/admission.ts';
import { restoringFromSnapshot } from '../paths/restore-from-snapshot/machine.ts';
import { takingBack } from '../paths/undo-restore/machine.ts';
import { faultOf, nodeSetup, onObserverBroken } from '../runtime/chart-setup.ts';
import { shutdownClaimRequest } from '../shutdown/decisions.ts';
import { stopping } from '../shutdown/machine.ts';
import { initialContext } from './context.ts';
import { deciding } from './deciding.ts';
import { because, gossipKeysRequest } from './requests.ts';

/** The life of one node: facts come in as events, and go out as states and effects with reasons. */
export const nodeMachine = nodeSetup.createMachine({
  id: 'node',
  description: 'The life of one node: one e2d beside one etcd.',
  context: ({ input }) => initialContext(input),
  initial: 'preparing',
  options: { maxIterations: 100 },
  states: {
    preparing: {
      description: 'Reads the machine: identity, data dir, binaries, an etcd that may still run.',
      invoke: {
        id: 'prepare',
        src: 'prepare',
        input: because('S18', 'a node finds its place by looking, not by remembering'),
        onDone: [
          {
            guard: { type: 'shutdownCheckIsPending', params: ({ event }) => event.output },
            target: 'active',
            actions: [
              { type: 'takePrepared', params: ({ event }) => event.output },
              // It runs in every state until the node stops, and only on a returning member.
              spawnChild('claimShutdown', {
                id: 'claimShutdown',
                input: ({ context }) => shutdownClaimRequest(context),
              }),
            ],
            meta: { rule: 'S29' },
          },
          {
            target: 'active',
            actions: { type: 'takePrepared', params: ({ event }) => event.output },
            meta: { rule: 'S18' },
          },
        ],
        onError: [
          {
            guard: { type: 'diskIsInTrouble', params: ({ event }) => faultOf(event.error) },
            target: 'awaitingDisk',
            actions: { type: 'takeLaunchFault', params: ({ event }) => faultOf(event.error) },
          },
          {
            target: 'failed',
            actions: { type: 'takeFault', params: ({ event }) => faultOf(event.error) },
          },
        ],
      },
      on: { 'operator.stop.requested': { target: 'stopping', meta: { rule: 'S16' } } },
    },
    awaitingDisk: {
      description: 'A disk is full, read-only or broken: it is tried again after a growing pause.',
      tags: ['danger', 'waitsForOperator'],
      after: { restartBackoff: { target: 'preparing' } },
      on: { 'operator.stop.requested': { target: 'stopping', meta: { rule: 'S16' } } },
    },
    active: {
      description: 'Takes part: gossips, decides, and runs etcd.',
      initial: 'deciding',
      invoke: [
        { id: 'observePeers', src: 'observePeers', input: null, onError: onObserverBroken },
        { id: 'observeLoop', src: 'observeLoop', input: null, onError: onObserverBroken },
        {
          id: 'expireMovedAside',
          src: 'expireMovedAside',
          input: because('S3', 'data that was moved aside must not fill up the disk'),
          // It goes on for as long as the node takes part.
          onDone: { actions: [] },
          onError: onObserverBroken,
        },
      ],
      on: {
        'gossip.changed': { actions: { type: 'takePeers', params: ({ event }) => event } },
        'gossipKeys.read': {
          guard: { type: 'gossipKeysAreNew', params: ({ event }) => event.reading },
          // In every state alike, and without leaving it.
          actions: spawnChild('useGossipKeys', {
            id: 'useGossipKeys',
            input: ({ event }) => gossipKeysRequest(event),
          }),
          meta: { rule: 'S22' },
        },
        'shutdown.checked': {
          actions: { type: 'takeShutdownCheck', params: ({ event }) => event.check },
          meta: { rule: 'S29' },
        },
        'loop.delayed': { actions: 'doubtSelf', meta: { rule: 'S17' } },
        'operator.stop.requested': { target: 'stopping' },
        'operator.restore.lapsed': {
          guard: 'orderMayLapse',
          actions: 'withdrawOrder',
          meta: { rule: 'S2' },
        },
      },
      states: {
        deciding,
        restartingExisting,
        registeringAddress,
        joining,
        replacingSelf,
        bootstrappingNew,
        restoringFromSnapshot,
        makingRoom,
        running,
        yielding,
        takingBack,
      },
    },
    stopping,
    stopped: { description: 'Ended in order.', type: 'final', tags: ['ended'] },
    failed: {
      description: 'Ended by a failure; the fault or the decision says which.',
      type: 'final',
      tags: ['ended'],
    },
  },
});

export type NodeMachine = typeof nodeMachine;
