import { isDeepStrictEqual } from 'node:util';
import { combineLatest, distinctUntilChanged, filter, from, map, type Observable } from 'rxjs';
import type { CertificateReading, RotationWork } from '../../../machines/certificates/facts.ts';
import type { RotationDemand } from '../../../machines/certificates/progress.ts';
import type { Member } from '../../../machines/facts.ts';
import type { TrustReport } from '../../../machines/membership/refuse-restart.ts';
import { isListedAt, quorumOf } from '../../../machines/quorum.ts';
import { exhaustMapThenLatest } from '../../adapters/etcd/probes/repeat-probe.ts';
import type { Clock } from '../../base/clock/clock.ts';
import { deadline } from '../../base/clock/deadline.ts';
import type { EtcdUrls, TlsFiles } from '../../base/config/node-config.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { isPermanentProblem, tlsProblems } from './check-tls.ts';
import { type GatewayWatchDeps, watchGateway } from './gateway/watch-gateway.ts';
import type { CertificateManager, OwnMember } from './host.ts';
import { dueForRenewal, renewCertificates } from './renewal.ts';
import type { RotationFollower } from './rotation/follow-rotation.ts';
import {
  dialTimeoutMs,
  digestOf,
  examineTrust,
  readTrustedCas,
  refusedCertificates,
  type TrustedCas,
} from './trusted-cas.ts';
import { keepUserRegistered, type UserRegistrationDeps } from './user-registration.ts';
import type { CertificateWatch } from './watch.ts';

export interface CertificateManagerDeps {
  readonly tls: TlsFiles;
  readonly caKeyFile: string | null;
  readonly watch: Pick<CertificateWatch, 'checks$' | 'warnings' | 'unusable'>;
  readonly follower: Pick<RotationFollower, 'demand$' | 'run' | 'follow'>;
  readonly clock: Clock;
  /** Null if e2d presents no client certificate, so that no CN identifies it as an etcd user. */
  readonly user: UserRegistrationDeps | null;
  /** Absent if clients need no certificate, so that the JSON gateway presents none. */
  readonly gateway?: GatewayWatchDeps | undefined;
  /** Returns this node's URLs, and the other members as last seen. */
  readonly cluster: () => KnownMembers;
}

export interface KnownMembers {
  readonly urls: EtcdUrls;
  readonly others: readonly Pick<Member, 'id' | 'peerUrls'>[];
  /** The number of voters, including this node. */
  readonly size: number;
}

/** Manages the certificate files of a real host. */
export class FileCertificateManager implements CertificateManager {
  readonly #deps: CertificateManagerDeps;
  /** The CAs that the running etcd was started with, or null if unknown. */
  #etcdCas: TrustedCas | null = null;
  #problem: string | null = null;
  #gatewayWarning: string | null = null;
  #renewals = 0;

  constructor(deps: CertificateManagerDeps) {
    this.#deps = deps;
  }

  /** Must be called for every etcd that is started or adopted. */
  noteStarted(caCertificates: TrustedCas | null): void {
    this.#etcdCas = caCertificates;
  }

  /** The CAs that the running etcd was started with, or null if unknown. */
  get inEtcd(): TrustedCas | null {
    return this.#etcdCas;
  }

  warnings(): readonly string[] {
    return [this.#problem, this.#gatewayWarning].filter((warning) => warning !== null);
  }

  readings$(): Observable<CertificateReading> {
    const { watch, follower } = this.#deps;
    const demand$ = follower.demand$.pipe(distinctUntilChanged<RotationDemand>(isDeepStrictEqual));
    return combineLatest([watch.checks$, demand$]).pipe(
      // A reading takes seconds while a member is unreachable, so stale demands must not queue up.
      exhaustMapThenLatest(([, rotation]) =>
        from(Promise.all([this.#renewals, this.#read(rotation)])),
      ),
      // The chart assumes that nothing is due after a renewal, so the next reading always counts.
      distinctUntilChanged((a, b) => JSON.stringify(a) === JSON.stringify(b)),
      map(([, reading]) => reading),
      filter((reading) => reading !== null),
    );
  }

  async publish(member: OwnMember, signal: AbortSignal): Promise<never> {
    const { follower, user, gateway } = this.#deps;
    const userTasks = user === null ? [] : [keepUserRegistered(user, member, signal)];
    const gatewayTasks = gateway ? [this.#watchGateway(gateway, member, signal)] : [];
    return Promise.race([follower.run(signal), ...userTasks, ...gatewayTasks]);
  }

  async #watchGateway(deps: GatewayWatchDeps, member: OwnMember, signal: AbortSignal) {
    const onWarning = (warning: string | null) => {
      this.#gatewayWarning = warning;
    };
    return watchGateway(deps, { member, signal, onWarning });
  }

  async renew(roles: readonly string[]): Promise<void> {
    await renewCertificates(roles, this.#renewalInputs());
    this.#renewals += 1;
  }

  follow(work: RotationWork): Promise<void> {
    return this.#deps.follower.follow(work);
  }

  /** S14: with invalid files, etcd would not restart, or its peers would reject it. */
  async examineTrust(members: readonly Member[], signal: AbortSignal): Promise<TrustReport> {
    const { tls, cluster, clock } = this.#deps;
    const { urls } = cluster();
    const [tlsProblem] = await tlsProblems(tls, urls, clock.wallTime());
    // Behind NAT, this node may not reach its own advertised addresses.
    const others = members.filter((member) => !isListedAt(member, urls.peerAdvertise));
    const report = await examineTrust(others, { tls, inEtcd: this.#etcdCas, signal });
    if (tlsProblem === undefined) return report;
    const message = `${tlsProblem.sentence} ${tlsProblem.remedy}`.replace(/\.$/, '');
    return { ...report, refusal: { rule: 'S14', sentence: message } };
  }

  /**
   * Returns null if a file is unreadable or partly written, so that no decision is based on it
   * (S1).
   */
  async #read(rotation: RotationDemand): Promise<CertificateReading | null> {
    const { tls } = this.#deps;
    try {
      const [due, inFiles] = await Promise.all([
        dueForRenewal(this.#renewalInputs()),
        readTrustedCas(tls),
      ]);
      this.#problem = null;
      const inEtcd = this.#etcdCas === null ? unknownTrust(rotation) : digestOf(this.#etcdCas);
      const needsCare = this.#deps.watch.warnings().length > 0 ? { needsCare: true as const } : {};
      const reading = {
        due,
        rotation,
        inFiles: digestOf(inFiles),
        inEtcd,
        ...needsCare,
        ...(this.#deps.watch.unusable(this.#etcdCas) && { isUnusable: true as const }),
      };
      const hasCaChanged = inEtcd !== null && inEtcd !== reading.inFiles;
      return hasCaChanged && (await this.#wouldLackQuorum())
        ? { ...reading, refusesOthers: true }
        : reading;
    } catch (error) {
      this.#problem = `cannot check or renew the certificates: ${textOf(error)}`;
      return null;
    }
  }

  /**
   * S14: checks whether an etcd started with the current files would have no quorum, because the
   * files do not match yet or too few members would accept them. An unreachable member counts as
   * rejecting (S1), because the files may be partly replaced on all nodes while etcd still uses the
   * old ones.
   */
  async #wouldLackQuorum(): Promise<boolean> {
    const { cluster, tls, clock } = this.#deps;
    const { urls, others, size } = cluster();
    const problems = await tlsProblems(tls, urls, clock.wallTime());
    if (problems.some(isPermanentProblem)) return true;
    const signal = deadline(dialTimeoutMs);
    const asPeers = others.map(({ id, peerUrls }) => ({ id, peerUrls, clientUrls: [] }));
    const refused = new Set((await refusedCertificates(asPeers, { tls, signal })).map((r) => r.id));
    return 1 + others.length - refused.size < quorumOf(size);
  }

  #renewalInputs() {
    const { tls, caKeyFile, clock } = this.#deps;
    return { tls, caKeyFile, now: clock.wallTime() };
  }
}

/**
 * A CA rotation waits until it knows which CAs every etcd trusts. If that is unknown for this etcd,
 * it is treated as trusting different CAs once its files are ready, and is restarted. At any other
 * time it is left alone (S1).
 */
function unknownTrust(rotation: RotationDemand): string | null {
  return rotation?.work === null ? 'unknown' : null;
}
