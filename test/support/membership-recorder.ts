import { setTimeout as pause } from 'node:timers/promises';
import type { MemberList } from '../../machines/facts.ts';
import { EtcdGateway } from './etcd-gateway.ts';
import { waitUntil } from './wait-until.ts';

/**
 * Polls the member lists of all endpoints, and records every cluster ID and member ID. etcd never
 * reuses a member ID, so a replacement is detected even if it happens between two polls.
 */
export class MembershipRecorder {
  readonly clusterIds = new Set<string>();
  readonly memberIds = new Set<string>();
  /** The highest number of learners in any one list. */
  mostLearners = 0;
  readonly #gateways: EtcdGateway[];
  readonly #loop: Promise<void>;
  #running = true;
  /** The number of polling rounds started, and the last round that got a list. */
  #begun = 0;
  #seen = 0;

  constructor(endpoints: readonly string[], everyMs = 200) {
    this.#gateways = endpoints.map((endpoint) => new EtcdGateway(endpoint, 1_000));
    this.#loop = this.#watch(everyMs);
  }

  /** Resolves when a round that started after this call has seen a member list. */
  async hasLooked(): Promise<void> {
    const next = this.#begun + 1;
    const what = 'a member list is recorded';
    await waitUntil(() => this.#seen >= next, { what, withinMs: 10_000, everyMs: 20 });
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#loop;
    for (const gateway of this.#gateways) gateway.close();
  }

  async #watch(everyMs: number): Promise<void> {
    while (this.#running) {
      this.#begun += 1;
      const round = this.#begun;
      await Promise.all(
        this.#gateways.map((gateway) =>
          gateway.members().then(
            (list) => {
              this.#record(list);
              this.#seen = round;
            },
            () => undefined,
          ),
        ),
      );
      await pause(everyMs);
    }
  }

  #record(list: MemberList): void {
    this.clusterIds.add(list.clusterId);
    for (const member of list.members) this.memberIds.add(member.id);
    const learners = list.members.filter((member) => member.learner).length;
    this.mostLearners = Math.max(this.mostLearners, learners);
  }
}
