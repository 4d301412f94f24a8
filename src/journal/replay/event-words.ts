import type { Entry } from '../entry.ts';

type RecordedEvent = Entry['event'];

/** Returns a short name for an event, such as `done launchEtcd` or `after restartBackoff`. */
export function eventName({ type }: RecordedEvent): string {
  const [, kind, rest = ''] =
    /^(?:xstate\.)?(init|done\.actor|error\.actor|timer)\.?(.*)$/.exec(type) ?? [];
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
  const words = sentences[event.type];
  if (words !== undefined) return words(event);
  const [, kind, rest = ''] =
    /^(?:xstate\.)?(done\.actor|error\.actor|timer)\.(.*)$/.exec(event.type) ?? [];
  switch (kind) {
    case 'done.actor':
      return `The effect ${rest} came back${outcomeWords(event['output'])}.`;
    case 'error.actor':
      return `The effect ${rest} failed${faultWords(event['error'])}.`;
    case 'timer':
      return `The delay ${rest} ran out.`;
    default:
      return `${event.type} came in.`;
  }
}

const sentences: Readonly<Record<string, (event: RecordedEvent) => string>> = {
  'xstate.init': () => 'e2d started.',
  'gossip.changed': ({ peers, undiscovered }) =>
    [`Gossip shows ${peersWords(peers)}.`, ...listOf(undiscovered)].join(' '),
  'cluster.surveyed': ({ answer }) => {
    if (at(answer, 'kind') === 'answers') {
      return `Cluster ${at(answer, 'clusterId')} of ${count(at(answer, 'members'))} members answers to the survey.`;
    }
    return at(answer, 'kind') === 'several' || at(answer, 'candidate') !== undefined
      ? 'The survey does not tell which cluster is ours.'
      : 'No cluster answers to the survey.';
  },
  'host.surveyed': ({ survey }) => {
    const data = at(survey, 'data');
    const problem = at(data, 'problem');
    return `The data dir was looked at: ${at(data, 'kind')}${problem === undefined ? '' : ` (${problem})`}.`;
  },
  'etcd.probed': ({ probe }) => {
    const read = at(probe, 'linearizable');
    return read === 'ok'
      ? 'Our own etcd was probed, and serves linearizable reads.'
      : `Our own etcd was probed; its linearizable read failed${faultWords(read)}.`;
  },
  'members.observed': ({ observation }) => {
    const answering = Object.keys(Object(at(observation, 'statuses'))).length;
    return `${answering} of ${count(at(observation, 'members'))} members answered to the sweep.`;
  },
  'members.unlisted': ({ statuses, fault }) =>
    `etcd gave no list of its members${faultWords(fault)}; ${Object.keys(Object(statuses)).length} of those of before answered.`,
  'etcd.exited': ({ reason }) => `etcd ended: ${at(reason, 'sentence')}.`,
  'loop.delayed': ({ delayMs }) =>
    `Our own event loop stood still for ${Math.round(Number(delayMs))} ms.`,
  'operator.stop.requested': () => 'The operator asked e2d to stop.',
  'operator.hurry.requested': () => 'The operator asked e2d to hurry.',
};

function peersWords(peers: unknown): string {
  if (!Array.isArray(peers) || peers.length === 0) return 'no other node';
  return peers.map((peer) => `${at(peer, 'name')} ${at(peer, 'liveness')}`).join(', ');
}

function outcomeWords(output: unknown): string {
  const kind = at(output, 'kind');
  switch (kind) {
    case 'refused':
      return `, refused by ${at(at(output, 'refusal'), 'rule')}: ${at(at(output, 'refusal'), 'sentence')}`;
    case 'busy':
      return `: ${at(output, 'holder')} holds the lock`;
    case 'failed':
      return `, failed${faultWords(at(output, 'fault'))}`;
    case 'done':
      return `: done, for member ${at(output, 'memberId')}`;
    default:
      return '';
  }
}

function faultWords(fault: unknown): string {
  const message = at(fault, 'message');
  return message === undefined ? '' : `: ${message}`;
}

function count(list: unknown): number {
  return listOf(list).length;
}

function listOf(list: unknown): readonly unknown[] {
  return Array.isArray(list) ? list : [];
}

/** Returns a field of a value that came from a file; undefined when there is none. */
function at(value: unknown, key: string): unknown {
  return typeof value === 'object' && value !== null
    ? (value as Readonly<Record<string, unknown>>)[key]
    : undefined;
}
