import { isDeepStrictEqual } from 'node:util';
import { combineLatest, distinctUntilChanged, filter, from, type Observable } from 'rxjs';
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
import { keepUserKnown, type UserParts } from './user-register.ts';
import type { CertificateWatch } from './watch.ts';

export interface ManagerParts {
  readonly tls: TlsFiles;
  readonly caKeyFile: string | null;
  readonly watch: Pick<CertificateWatch, 'looks$' | 'warnings'>;
  readonly follower: Pick<RotationFollower, 'demand$' | 'run' | 'follow'>;
  readonly clock: Clock;
  /** Null where no certificate is shown to etcd: then nobody is a user by its CN. */
  readonly user: UserParts | null;
  /** Returns the URLs of this node, and the other members as they were last seen. */
  readonly cluster: () => KnownMembers;
}

export interface KnownMembers {
  readonly urls: EtcdUrls;
  readonly others: readonly Pick<Member, 'id' | 'peerUrls'>[];
  /** The number of voters, this node among them. */
  readonly size: number;
}

/** The certificate files of a real host. */
export class FileCertificateManager implements CertificateManager {
  readonly #parts: ManagerParts;
  /** The authorities that the running etcd was started with; null while they are not known. */
  #inEtcd: TrustedAuthorities | null = null;
  #problem: string | null = null;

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
      // A reading takes seconds while a member does not answer: older demands must not queue up.
      exhaustMapThenLatest(([, rotation]) => from(this.#read(rotation))),
      filter((reading) => reading !== null),
      distinctUntilChanged((a, b) => JSON.stringify(a) === JSON.stringify(b)),
    );
  }

  async publish(member: OwnMember, signal: AbortSignal): Promise<never> {
    const { follower, user } = this.#parts;
    const kept = user === null ? [] : [keepUserKnown(user, member, signal)];
    return Promise.race([follower.run(signal), ...kept]);
  }

  renew(roles: readonly string[]): Promise<void> {
    return renewCertificates(roles, this.#now());
  }

  follow(work: RotationWork): Promise<void> {
    return this.#parts.follower.follow(work);
  }

  /** S14: with flawed files etcd would not start again, or the others would not accept it. */
  async examineTrust(members: readonly Member[], signal: AbortSignal): Promise<TrustReport> {
    const { tls, cluster, clock } = this.#parts;
    const [flaw] = await tlsFlaws(tls, cluster().urls, clock.wallTime());
    const report = await examineTrust(members, { tls, inEtcd: this.#inEtcd, signal });
    if (flaw === undefined) return report;
    const sentence = `${flaw.sentence} ${flaw.remedy}`.replace(/\.$/, '');
    return { ...report, refusal: { rule: 'S14', sentence } };
  }

  /**
   * Reads the certificates. Null when a file cannot be read, or is half written: nothing follows
   * from that (S1).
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
      this.#problem = `certificates are not looked after: ${textOf(problem)}`;
      return null;
    }
  }

  /**
   * S14: tells whether an etcd that is started with the present files would have no quorum: they do
   * not fit together yet, or too few members and this node would accept each other. Who does not
   * answer does not (S1): files may be half replaced on all nodes, while etcd serves by the old.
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
 * A change of authorities waits until it is known whom every etcd trusts. So one of which that is
 * not known counts as one with other authorities once its files are ready, and is restarted. At any
 * other time it is left alone (S1).
 */
function unknownTrust(rotation: RotationDemand): string | null {
  return rotation?.work === null ? 'unknown' : null;
}
