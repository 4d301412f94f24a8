import { plainEventType } from '../../../../machines/plain-names.ts';
import type { Entry } from '../entry.ts';
import { isObject } from './same-json.ts';

type RecordedEvent = Entry['event'];

/** Returns a short name for an event, such as `done launchEtcd` or `after restartBackoff`. */
export function eventName({ type }: RecordedEvent): string {
  const [, kind, rest = ''] =
    /^(?:xstate\.)?(init|done\.actor|error\.actor|timer)\.?(.*)$/.exec(plainEventType(type)) ?? [];
  switch (kind) {
    case 'init':
      return 'start';
    case 'done.actor':
      return `done ${rest}`;
    case 'error.actor':
      return `failed ${rest}`;
    case 'timer':
      return `after ${rest}`;
    default:
      return type;
  }
}

/** Describes an event and its payload in a sentence. */
export function describeEvent(event: RecordedEvent): string {
  const describe = describers[event.type];
  if (describe !== undefined) return describe(event);
  const [, kind, rest = ''] =
    /^(?:xstate\.)?(done\.actor|error\.actor|timer)\.(.*)$/.exec(plainEventType(event.type)) ?? [];
  switch (kind) {
    case 'done.actor':
      return `The effect ${rest} finished${outcomeText(event['output'])}.`;
    case 'error.actor':
      return `The effect ${rest} failed${errorText(event['error'])}.`;
    case 'timer':
      return `The timer ${rest} fired.`;
    default:
      return `Received the event ${event.type}.`;
  }
}

const describers: Readonly<Record<string, (event: RecordedEvent) => string>> = {
  'xstate.init': () => 'e2d started.',
  'gossip.changed': ({ peers, undiscovered }) =>
    [`Gossip shows ${peersText(peers)}.`, ...listOf(undiscovered)].join(' '),
  'cluster.surveyed': ({ answer }) => {
    if (fieldOf(answer, 'kind') === 'answers') {
      return (
        `Found cluster ${fieldOf(answer, 'clusterId')} with ${count(fieldOf(answer, 'members'))} ` +
        'members.'
      );
    }
    return fieldOf(answer, 'kind') === 'several' || fieldOf(answer, 'candidate') !== undefined
      ? 'Could not determine which cluster this node belongs to.'
      : 'Found no running cluster.';
  },
  'host.surveyed': ({ survey }) => {
    const data = fieldOf(survey, 'data');
    const problem = fieldOf(data, 'problem');
    return (
      'Checked the data directory: ' +
      `${fieldOf(data, 'kind')}${problem === undefined ? '' : ` (${problem})`}.`
    );
  },
  'etcd.probed': ({ probe }) => {
    const read = fieldOf(probe, 'linearizable');
    return read === 'ok'
      ? 'Probed the local etcd. It serves linearizable reads.'
      : `Probed the local etcd. A linearizable read failed${errorText(read)}.`;
  },
  'members.observed': ({ observation }) => {
    const responding = Object.keys(Object(fieldOf(observation, 'statuses'))).length;
    return (
      `${responding} of ${count(fieldOf(observation, 'members'))} members responded to the ` +
      'health check.'
    );
  },
  'members.unlisted': ({ statuses, fault }) =>
    `Could not list the members${errorText(fault)}. Of the previously known members, ` +
    `${Object.keys(Object(statuses)).length} responded.`,
  'etcd.exited': ({ reason }) => `etcd exited: ${fieldOf(reason, 'sentence')}.`,
  'loop.delayed': ({ delayMs }) =>
    `e2d's event loop was blocked for ${Math.round(Number(delayMs))} ms.`,
  'operator.stop.requested': () => 'The operator asked e2d to stop.',
  'operator.hurry.requested': () => 'The operator asked e2d to stop immediately.',
};

function peersText(peers: unknown): string {
  if (!Array.isArray(peers) || peers.length === 0) return 'no peers';
  return peers.map((peer) => `${fieldOf(peer, 'name')} ${fieldOf(peer, 'liveness')}`).join(', ');
}

function outcomeText(output: unknown): string {
  const kind = fieldOf(output, 'kind');
  switch (kind) {
    case 'refused':
      return (
        ` and was refused by rule ${fieldOf(fieldOf(output, 'refusal'), 'rule')}: ` +
        `${fieldOf(fieldOf(output, 'refusal'), 'sentence')}`
      );
    case 'busy':
      return `: ${fieldOf(output, 'holder')} holds the lock`;
    case 'failed':
      return ` with an error${errorText(fieldOf(output, 'fault'))}`;
    case 'done':
      return ` successfully for member ${fieldOf(output, 'memberId')}`;
    default:
      return '';
  }
}

function errorText(fault: unknown): string {
  const message = fieldOf(fault, 'message');
  return message === undefined ? '' : `: ${message}`;
}

function count(list: unknown): number {
  return listOf(list).length;
}

function listOf(list: unknown): readonly unknown[] {
  return Array.isArray(list) ? list : [];
}

/** Returns a field of a value that came from a file; undefined when there is none. */
function fieldOf(value: unknown, key: string): unknown {
  return isObject(value) ? value[key] : undefined;
}
