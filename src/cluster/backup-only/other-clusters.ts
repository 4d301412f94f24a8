import type { ClusterId, Member, MemberId } from '../../../machines/facts.ts';
import { memberName } from '../../../machines/quorum.ts';
import type { PinnedEndpoint } from '../../adapters/etcd/client/pinned-endpoint.ts';
import { isMachineLocal, usableMemberUrls } from './member-urls.ts';
import { isSplitOff, type SourceAccess } from './source-connection.ts';

const checkEveryMs = 60_000;

interface OwnCluster {
  readonly clusterId: ClusterId;
  readonly members: readonly Member[];
  readonly revision: number;
  readonly hasLostData?: boolean | undefined;
}

interface LastCheck extends Pick<OwnCluster, 'hasLostData'> {
  readonly atMs: number;
  readonly source: PinnedEndpoint;
}

type Answer = OwnCluster & { readonly url: string };

/**
 * S22: finds endpoints that belong to another cluster than the one being backed up. A failover to
 * one of them would look like a replaced cluster, and the real one would lose its backup unnoticed.
 */
export class OtherClusters {
  readonly #access: SourceAccess;
  #found: ReadonlyMap<string, ClusterId> = new Map();
  #warnings: readonly string[] = [];
  #warningSource: PinnedEndpoint | undefined;
  /** The members that did not answer the last check. */
  #silent: readonly MemberId[] = [];
  #last: LastCheck | null = null;

  constructor(access: SourceAccess) {
    this.#access = access;
  }

  /** The cluster ID of each such endpoint, by URL. */
  get found(): ReadonlyMap<string, ClusterId> {
    return this.#found;
  }

  /** S37: without the connection, the others may be lost too, and "do not restore" would be wrong. */
  get warnings(): readonly string[] {
    return this.#warningSource?.lost.aborted ? [] : this.#warnings;
  }

  /** Asks the other endpoints if that is due. Resolves to the new warnings, and never rejects. */
  async refresh(source: PinnedEndpoint, own: OwnCluster): Promise<readonly string[]> {
    const { urls, clock } = this.#access;
    const atMs = clock.nowMs();
    const [last, { hasLostData }] = [this.#last, own];
    const isSame = last?.source === source && last.hasLostData === hasLostData;
    if (isSame && atMs - last.atMs < checkEveryMs) return [];
    this.#last = { atMs, source, hasLostData };
    const others = [...urls, ...usableMemberUrls(own.members, urls)]
      .filter((url) => url !== source.url)
      .sort();
    const ask = (url: string) => this.#clusterAt(url, source.lost).catch(() => null);
    const answers = (await Promise.all(others.map(ask))).filter((answer) => answer !== null);
    // Once the connection is lost, another ID may be that of the restored cluster.
    if (source.lost.aborted) return [];
    const foreign = answers.filter(({ clusterId }) => clusterId !== own.clusterId);
    const before = this.#warnings;
    this.#found = new Map(foreign.map(({ url, clusterId }) => [url, clusterId]));
    const warnings = answers
      .filter((answer) => foreign.includes(answer) || isSplitOff(answer.members, own))
      .flatMap((answer) => warningOf(answer, own, urls));
    // A firewall may block the members that the operator has not listed.
    const expected = urls.includes(source.url) ? urls : others;
    const answering = [source.url, ...answers.map(({ url }) => url)];
    const silent = own.members.filter(
      ({ clientUrls }) =>
        clientUrls.some((url) => expected.includes(url)) &&
        !clientUrls.some((url) => answering.includes(url)),
    );
    const lasting = silent.filter(({ id }) => isSame && !hasLostData && this.#silent.includes(id));
    this.#silent = silent.map(({ id }) => id);
    this.#warningSource = source;
    this.#warnings = [...new Set(warnings), ...lasting.map(silentWarning)];
    return this.#warnings.filter((warning) => !before.includes(warning));
  }

  async #clusterAt(url: string, signal: AbortSignal): Promise<Answer> {
    const endpoint = await this.#access.dial(url);
    try {
      const { clusterId, revision } = await endpoint.status({ signal });
      const { members } = await endpoint.memberList({ signal, linearizable: false });
      return { url, clusterId, revision, members };
    } finally {
      endpoint.close();
    }
  }
}

const replaceMember =
  'Stop that etcd, remove the member, and add it again with an empty data directory';

/** A wiped member that cannot form a cluster alone answers no client at all. */
function silentWarning(member: Member): string {
  return (
    `member ${memberName(member)} has not answered e2d for a minute. The other members have ` +
    'quorum, and e2d backs them up. If it has lost its data, do not restore (rule S40). ' +
    `Replace it instead: ${replaceMember.toLowerCase()}`
  );
}

function warningOf(answer: Answer, own: OwnCluster, listed: readonly string[]): readonly string[] {
  const { url, clusterId, members } = answer;
  const isShared = ({ peerUrls }: Member) =>
    members.some((other) =>
      other.peerUrls.some((one) => peerUrls.includes(one) && !isMachineLocal(one)),
    );
  const wiped =
    own.members.find(({ clientUrls }) => clientUrls.includes(url)) ?? own.members.find(isShared);
  // S37: otherwise that member may be the only one that still has the data.
  if (wiped !== undefined && !own.hasLostData && answer.revision < own.revision) {
    return [
      `member ${memberName(wiped)} runs a separate cluster, so it has probably lost its data ` +
        '(rule S40). The other members have quorum, and e2d backs them up. Do not restore. ' +
        replaceMember,
    ];
  }
  if (wiped !== undefined && own.hasLostData && answer.revision > own.revision) {
    return [
      `member ${memberName(wiped)} still has other data, up to revision ${answer.revision}. If ` +
        'that is the lost data, it can be newer than the backup. Before you restore, see ' +
        'docs/runbooks/etcd-lost-its-data.md#one-member-still-has-the-data',
    ];
  }
  if (!listed.includes(url) || clusterId === own.clusterId) return [];
  return [
    `${url} belongs to another cluster (${clusterId}), which is not backed up. List only the ` +
      'members of one cluster in --etcd-endpoints, and restart e2d backup',
  ];
}
