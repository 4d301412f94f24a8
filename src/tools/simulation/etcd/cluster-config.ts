import type { Member, MemberId } from '../../../../machines/facts.ts';
import { EtcdError } from '../../../adapters/etcd/client/etcd-error.ts';
import { type ConfigChange, changedMemberId } from './commands.ts';
import { compareIds } from './identifiers.ts';

/** The member list as one member has applied it. */
export class ClusterConfig {
  readonly removed = new Set<MemberId>();
  readonly #members = new Map<MemberId, Member>();
  #list: readonly Member[] = [];
  #voters: readonly Member[] = [];

  /** All members, sorted by ID. */
  get members(): readonly Member[] {
    return this.#list;
  }

  get voters(): readonly Member[] {
    return this.#voters;
  }

  get quorum(): number {
    return Math.floor(this.#voters.length / 2) + 1;
  }

  member(id: MemberId): Member | undefined {
    return this.#members.get(id);
  }

  isVoter(id: MemberId): boolean {
    return this.#members.get(id)?.learner === false;
  }

  /** Returns the error with which etcd rejects a change, or null if it accepts the change. */
  refusalOf(change: ConfigChange): EtcdError | null {
    const id = changedMemberId(change);
    const existing = this.#members.get(id);
    if (this.removed.has(id)) return notFound();
    if (!('member' in change)) {
      if (existing === undefined) return notFound();
      if (change.kind === 'update') return this.#checkPeerUrls(change.peerUrls, id);
      return change.kind === 'promote' && !existing.learner ? notALearner() : null;
    }
    if (existing !== undefined) return serverError('already-exists', 'member ID already exist');
    const refusal = this.#checkPeerUrls(change.member.peerUrls, id);
    if (refusal !== null) return refusal;
    const hasLearner = change.kind === 'addLearner' && this.#list.some(({ learner }) => learner);
    return hasLearner
      ? serverError('too-many-learners', 'too many learner members in cluster')
      : null;
  }

  apply(change: ConfigChange): void {
    const id = changedMemberId(change);
    if ('member' in change) this.#members.set(id, change.member);
    else if (change.kind === 'promote') this.#change(id, { learner: false });
    else if (change.kind === 'update') this.#change(id, { peerUrls: change.peerUrls });
    else {
      this.#members.delete(id);
      this.removed.add(id);
    }
    this.#refresh();
  }

  publish(id: MemberId, name: string, clientUrl: string): void {
    this.#change(id, { name, clientUrls: [clientUrl] });
    this.#refresh();
  }

  /** Rejects peer URLs that another member already has. */
  #checkPeerUrls(peerUrls: readonly string[], id: MemberId): EtcdError | null {
    const others = this.#list.filter((member) => member.id !== id);
    const isTaken = others.some((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
    return isTaken ? serverError('already-exists', 'Peer URLs already exists') : null;
  }

  #change(id: MemberId, changes: Partial<Member>): void {
    const member = this.#members.get(id);
    if (member !== undefined) this.#members.set(id, { ...member, ...changes });
  }

  #refresh(): void {
    this.#list = [...this.#members.values()].sort((a, b) => compareIds(a.id, b.id));
    this.#voters = this.#list.filter(({ learner }) => !learner);
  }
}

export function notFound(): EtcdError {
  return serverError('not-found', 'member not found');
}

function notALearner(): EtcdError {
  return serverError('not-learner', 'can only promote a learner member');
}

function serverError(code: EtcdError['code'], message: string): EtcdError {
  return new EtcdError(code, `etcdserver: ${message}`);
}
