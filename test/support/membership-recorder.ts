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
  #roundsStarted = 0;
  #lastSuccessfulRound = 0;

  constructor(endpoints: readonly string[], intervalMs = 200) {
    this.#gateways = endpoints.map((endpoint) => new EtcdGateway(endpoint, 1_000));
    this.#loop = this.#poll(intervalMs);
  }

  /** Resolves when a round that started after this call has seen a member list. */
  async hasLooked(): Promise<void> {
    const next = this.#roundsStarted + 1;
    const what = 'a member list is recorded';
    await waitUntil(() => this.#lastSuccessfulRound >= next, {
      what,
      withinMs: 10_000,
      everyMs: 20,
    });
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#loop;
    for (const gateway of this.#gateways) gateway.close();
  }

  async #poll(intervalMs: number): Promise<void> {
    while (this.#running) {
      this.#roundsStarted += 1;
      const round = this.#roundsStarted;
      await Promise.all(
        this.#gateways.map((gateway) =>
          gateway.members().then(
            (list) => {
              this.#record(list);
              this.#lastSuccessfulRound = round;
            },
            () => undefined,
          ),
        ),
      );
      await pause(intervalMs);
    }
  }

  #record(list: MemberList): void {
    this.clusterIds.add(list.clusterId);
    for (const member of list.members) this.memberIds.add(member.id);
    const learners = list.members.filter((member) => member.learner).length;
    this.mostLearners = Math.max(this.mostLearners, learners);
  }
}
