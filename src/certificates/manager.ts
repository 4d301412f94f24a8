import { isDeepStrictEqual } from 'node:util';
import { combineLatest, distinctUntilChanged, filter, from, map, type Observable } from 'rxjs';
import type { CertificateReading, RotationWork } from '../../machines/certificates/facts.ts';
import type { RotationDemand } from '../../machines/certificates/progress.ts';
import type { Member } from '../../machines/facts.ts';
import type { TrustReport } from '../../machines/membership/refuse-restart.ts';
import { quorumOf } from '../../machines/quorum.ts';
import type { Clock } from '../clock/clock.ts';
import { deadline } from '../clock/deadline.ts';
import type { EtcdUrls, TlsFiles } from '../config/node-config.ts';
import { textOf } from '../errors/e2d-error.ts';
import { exhaustMapThenLatest } from '../etcd/probes/repeat-probe.ts';
import type { CertificateManager, OwnMember } from '../runtime/host.ts';
import { isLasting, tlsFlaws } from './check-tls.ts';
import { dueForRenewal, renewCertificates } from './renewal.ts';
import type { RotationFollower } from './rotation/follow-rotation.ts';
import {
  dialTimeoutMs,
  digestOf,
  examineTrust,
  readAuthorities,
  refusedCertificates,
  type TrustedAuthorities,
} from './trusted-authorities.ts';
import { keepUserRegistered, type UserParts } from './user-register.ts';
import type { CertificateWatch } from './watch.ts';

export interface ManagerParts {
  readonly tls: TlsFiles;
  readonly caKeyFile: string | null;
  readonly watch: Pick<CertificateWatch, 'looks$' | 'warnings'>;
  readonly follower: Pick<RotationFollower, 'demand$' | 'run' | 'follow'>;
  readonly clock: Clock;
  /** Null if e2d presents no client certificate, so that no CN identifies it as an etcd user. */
  readonly user: UserParts | null;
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
  readonly #parts: ManagerParts;
  /** The CAs that the running etcd was started with, or null if unknown. */
  #inEtcd: TrustedAuthorities | null = null;
  #problem: string | null = null;
  #renewals = 0;

  constructor(parts: ManagerParts) {
    this.#parts = parts;
  }

  /** Must be called for every etcd that is started or adopted. */
  noteStarted(authorities: TrustedAuthorities | null): void {
    this.#inEtcd = authorities;
  }

  get inEtcd(): TrustedAuthorities | null {
    return this.#inEtcd;
  }

  warnings(): readonly string[] {
    return this.#problem === null ? [] : [this.#problem];
  }

  readings$(): Observable<CertificateReading> {
    const { watch, follower } = this.#parts;
    const demand$ = follower.demand$.pipe(distinctUntilChanged<RotationDemand>(isDeepStrictEqual));
    return combineLatest([watch.looks$, demand$]).pipe(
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
    const { follower, user } = this.#parts;
    const kept = user === null ? [] : [keepUserRegistered(user, member, signal)];
    return Promise.race([follower.run(signal), ...kept]);
  }

  async renew(roles: readonly string[]): Promise<void> {
    await renewCertificates(roles, this.#now());
    this.#renewals += 1;
  }

  follow(work: RotationWork): Promise<void> {
    return this.#parts.follower.follow(work);
  }

  /** S14: with invalid files, etcd would not restart, or its peers would reject it. */
  async examineTrust(members: readonly Member[], signal: AbortSignal): Promise<TrustReport> {
    const { tls, cluster, clock } = this.#parts;
    const [flaw] = await tlsFlaws(tls, cluster().urls, clock.wallTime());
    const report = await examineTrust(members, { tls, inEtcd: this.#inEtcd, signal });
    if (flaw === undefined) return report;
    const sentence = `${flaw.sentence} ${flaw.remedy}`.replace(/\.$/, '');
    return { ...report, refusal: { rule: 'S14', sentence } };
  }

  /**
   * Returns null if a file is unreadable or partly written, so that no decision is based on it
   * (S1).
   */
  async #read(rotation: RotationDemand): Promise<CertificateReading | null> {
    const { tls } = this.#parts;
    try {
      const [due, inFiles] = await Promise.all([dueForRenewal(this.#now()), readAuthorities(tls)]);
      this.#problem = null;
      const inEtcd = this.#inEtcd === null ? unknownTrust(rotation) : digestOf(this.#inEtcd);
      const needsCare = this.#parts.watch.warnings().length > 0 ? { needsCare: true as const } : {};
      const reading = { due, rotation, inFiles: digestOf(inFiles), inEtcd, ...needsCare };
      const isNews = inEtcd !== null && inEtcd !== reading.inFiles;
      return isNews && (await this.#wouldBeAlone()) ? { ...reading, refusesOthers: true } : reading;
    } catch (problem) {
      this.#problem = `cannot check or renew the certificates: ${textOf(problem)}`;
      return null;
    }
  }

  /**
   * S14: checks whether an etcd started with the current files would have no quorum, because the
   * files do not match yet or too few members would accept them. An unreachable member counts as
   * rejecting (S1), because the files may be partly replaced on all nodes while etcd still uses the
   * old ones.
   */
  async #wouldBeAlone(): Promise<boolean> {
    const { cluster, tls, clock } = this.#parts;
    const { urls, others, size } = cluster();
    const flaws = await tlsFlaws(tls, urls, clock.wallTime());
    if (flaws.some(isLasting)) return true;
    const signal = deadline(dialTimeoutMs);
    const asPeers = others.map(({ id, peerUrls }) => ({ id, peerUrls, clientUrls: [] }));
    const refused = new Set((await refusedCertificates(asPeers, { tls, signal })).map((r) => r.id));
    return 1 + others.length - refused.size < quorumOf(size);
  }

  #now() {
    const { tls, caKeyFile, clock } = this.#parts;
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
