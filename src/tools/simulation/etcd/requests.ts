import type { CallOptions } from '../../../adapters/etcd/client/endpoint.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import type { Command } from './commands.ts';
import { growsDatabase, noSpace } from './database-size.ts';
import type { Outcome, RaftMember } from './member.ts';
import type { RaftNetwork } from './network.ts';
import { noLeader, propose } from './proposals.ts';
import { linearizableRead } from './reads.ts';
import type { WrittenKey } from './state-machine.ts';

export interface RequestOptions extends CallOptions {
  /** If a message of the call is lost, the call fails after this time at the latest. */
  readonly keepAliveMs?: number;
}

/** A member's answer, sent `laterMs` from now. `written` lists the writes that it acknowledges. */
export interface Answer<T> {
  readonly value: T;
  readonly laterMs?: number;
  readonly written?: readonly WrittenKey[];
  readonly revision?: number;
}

export type Reply<T> = (answer: Answer<T> | EtcdError) => void;

/** A member's handler for a call. It may never reply. */
export type RequestHandler<T> = (net: RaftNetwork, member: RaftMember, reply: Reply<T>) => void;

/** Answers from the member's own state. */
export function local<T>(answer: (member: RaftMember) => T | EtcdError): RequestHandler<T> {
  return (_net, member, reply) => {
    const value = answer(member);
    reply(value instanceof EtcdError ? value : { value });
  };
}

/** Answers from the member's own state, but a learner refuses. */
export function localVoterOnly<T>(answer: (member: RaftMember) => T): RequestHandler<T> {
  return local((member) => (isLearner(member) ? learnerError() : answer(member)));
}

/** Answers from the member's state, once a quorum has confirmed that it is up to date. */
export function linearizable<T>(answer: (member: RaftMember) => T): RequestHandler<T> {
  return (net, member, reply) => {
    const refusal = checkQuorumCall(member);
    if (refusal !== null) return void reply(refusal);
    linearizableRead(net, member, (latencyOrError) =>
      reply(
        latencyOrError instanceof EtcdError
          ? latencyOrError
          : { value: answer(member), laterMs: latencyOrError },
      ),
    );
  };
}

/** Answers once the command is applied. */
export function write<T>(
  command: Command,
  answer: (member: RaftMember, applied: Exclude<Outcome, EtcdError>) => T,
): RequestHandler<T> {
  return (net, member, reply) => {
    const refusal = checkQuorumCall(member);
    if (refusal !== null) return void reply(refusal);
    if (growsDatabase(command) && member.machine.size.isFull) {
      raiseAlarm(net, member);
      return void reply(noSpace());
    }
    propose(net, member, {
      command,
      done: (outcome) => {
        if (outcome instanceof EtcdError) return void reply(outcome);
        const { written } = outcome;
        reply({ value: answer(member, outcome), written, revision: member.trueRevision });
      },
    });
  };
}

function raiseAlarm(net: RaftNetwork, member: RaftMember): void {
  if (member.machine.alarms.has(member.id)) return;
  const command = { kind: 'raise', memberId: member.id } as const;
  propose(net, member, { command, done: () => undefined });
}

/**
 * Returns the error with which a member immediately rejects a call that needs quorum, or null if it
 * attempts the call.
 */
export function checkQuorumCall(member: RaftMember): EtcdError | null {
  if (isLearner(member)) return learnerError();
  return member.leaderId === null ? noLeader() : null;
}

/** Checks whether a member is a learner. A member that has no log yet also counts as one. */
function isLearner({ config, id }: RaftMember): boolean {
  return config.member(id)?.learner ?? !config.removed.has(id);
}

function learnerError(): EtcdError {
  return new EtcdError('learner-refuses', 'etcdserver: rpc not supported for learner');
}
