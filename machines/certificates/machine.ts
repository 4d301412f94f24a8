import { type Chart, chartSetup, supervised } from '../runtime/chart-setup.ts';
import { onObserverError, withError, withEvent } from '../runtime/params.ts';
import {
  certificatesContext,
  forgetLoadedCas,
  recordCertificates,
  recordRenewal,
  recordRenewalError,
  recordRotation,
  recordRotationError,
  renewalIsDue,
  renewalRequest,
  restartIsUnderWay,
  rotationHasWork,
  rotationRequest,
  setActivity,
} from './decisions.ts';

const chart = chartSetup({
  context: certificatesContext,
  invokes: ['observeCertificates', 'renewCertificates', 'followRotation'],
  guards: { restartIsUnderWay, rotationHasWork, renewalIsDue },
  actions: {
    recordCertificates,
    recordRenewalError,
    recordRotationError,
    setActivity,
    recordRenewal,
    recordRotation,
    forgetLoadedCas,
  },
  delays: { obstructionRetry: 15_000 },
});

/** etcd reads its own certificate at every handshake, so a renewal needs no restart. */
const active = chart.createStateConfig({
  description: 'Watches the certificate files of this node.',
  initial: 'watching',
  invoke: {
    id: 'observeCertificates',
    src: 'observeCertificates',
    input: null,
    onError: onObserverError,
  },
  on: { 'certificates.read': { actions: withEvent('recordCertificates') } },
  states: {
    watching: {
      description: 'Nothing is due, or the node has no certificates.',
      entry: { type: 'setActivity', params: 'idle' },
      always: [
        { guard: 'renewalIsDue', target: 'renewing', meta: { rule: 'S18' } },
        { guard: 'restartIsUnderWay' },
        { guard: 'rotationHasWork', target: 'rotatingCa', meta: { rule: 'S14' } },
      ],
    },
    renewing: {
      description: 'Signs the same keys again with the CA. etcd loads the result automatically.',
      entry: { type: 'setActivity', params: 'working' },
      invoke: {
        id: 'renewCertificates',
        src: 'renewCertificates',
        input: ({ context }) => renewalRequest(context),
        onDone: { target: 'watching', actions: 'recordRenewal' },
        onError: { target: 'blocked', actions: withError('recordRenewalError') },
      },
    },
    rotatingCa: {
      description: 'Updates this node’s files for the current step of a CA rotation.',
      entry: { type: 'setActivity', params: 'working' },
      invoke: {
        id: 'followRotation',
        src: 'followRotation',
        input: ({ context }) => rotationRequest(context),
        onDone: { target: 'watching', actions: 'recordRotation' },
        onError: { target: 'blocked', actions: withError('recordRotationError') },
      },
    },
    blocked: {
      description: 'A file or the CA is unusable. Retries after a pause, or when a file changes.',
      tags: ['danger'],
      entry: { type: 'setActivity', params: 'blocked' },
      on: {
        'certificates.read': {
          target: 'watching',
          actions: withEvent('recordCertificates'),
        },
      },
      after: { obstructionRetry: { target: 'watching' } },
    },
  },
});

export const certificates: Chart = {
  context: certificatesContext,
  machine: chart.createMachine({
    id: 'certificates',
    description: 'Renews this node’s certificates, and follows a CA rotation.',
    ...supervised(active),
    on: { 'etcd.launched': { actions: 'forgetLoadedCas' } },
  }),
};
