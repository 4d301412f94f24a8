import type { WatchOptions } from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { WatchResponse } from '../../../adapters/etcd/client/watch-messages.ts';
import type { RaftMember } from './member.ts';
import { localVoterOnly, type RequestHandler, type RequestOptions } from './requests.ts';

type Call = <T>(handler: RequestHandler<T>, options: RequestOptions) => Promise<T>;

/** Longer than any run, because a watch lasts as long as its member. */
const timeoutMs = 3_600_000;
/**
 * The real client pings during a watch of all keys, and notices a dead link within this time. After
 * a short cut, TCP would deliver the message late. The simulation assumes the worse case.
 */
const keepAliveMs = 20_000;

/** Watches keys. A caller that does not ask for the next answer lags, like a slow reader. */
export async function watch(call: Call, { from, prefix, signal }: WatchOptions) {
  const startWatch = localVoterOnly((member) => ({ member, revision: member.machine.revision }));
  const { member, revision } = await call(startWatch, { signal });
  const options = { signal, timeoutMs, ...(prefix === undefined && { keepAliveMs }) };
  async function* answers(): AsyncGenerator<WatchResponse> {
    yield { revision, events: [], isPartial: false };
    for (let next = from || revision + 1; ;) {
      const answer = await call(eventsFrom(next, member, prefix), options);
      next = answer.revision + 1;
      yield answer;
    }
  }
  return answers();
}

/** Answers once there are events from this revision on. */
function eventsFrom(
  first: number,
  watched: RaftMember,
  prefix?: string,
): RequestHandler<WatchResponse> {
  return (_net, member, reply) => {
    if (member !== watched)
      return reply(new EtcdError('unavailable', 'The connection was closed.'));
    let from = first;
    const replyWhenReady = () => {
      const { revision, history } = member.machine;
      if (revision < from) return member.whenApplied(member.applied + 1, replyWhenReady);
      const events = history.since(from, prefix);
      if (prefix !== undefined && !(events instanceof EtcdError) && events.length === 0) {
        from = revision + 1;
        return member.whenApplied(member.applied + 1, replyWhenReady);
      }
      reply(
        events instanceof EtcdError ? events : { value: { revision, events, isPartial: false } },
      );
    };
    replyWhenReady();
  };
}
