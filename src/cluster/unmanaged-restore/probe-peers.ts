import { z } from 'zod';
import type { PeerAnswer, ProbedPeer } from '../../../machines/unmanaged-restore/answers.ts';
import type { NamedPeer } from '../../../machines/unmanaged-restore/members.ts';
import { socketTls } from '../../adapters/etcd/client/connection.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { textOf } from '../../base/errors/e2d-error.ts';
import { readPem } from '../../base/files/pem-file.ts';
import { readBody, sendRequest } from '../../base/http/request.ts';
import { refused } from '../recovery/refusals.ts';
import type { UnmanagedMember } from './member.ts';

const timeoutMs = 3_000;
const maxResponseBytes = 1024 * 1024;

const urlsSchema = z.array(z.string()).nullish();
const membersSchema = z.array(
  z.object({
    name: z.string().default(''),
    peerURLs: urlsSchema,
    clientURLs: urlsSchema,
    isLearner: z.boolean().default(false),
  }),
);

export interface PeerProbe {
  /** Asks at every address of these members, once each. */
  all(members: readonly NamedPeer[]): Promise<readonly ProbedPeer[]>;
  /** Asks this machine's member, which may be unable to reach the address that it advertises. */
  own(peerUrls: readonly string[]): Promise<PeerAnswer>;
}

/**
 * Asks etcd for its cluster as a peer does. Unlike the client API, that needs no password, and
 * answers without quorum.
 */
export async function openPeerProbe(
  member: UnmanagedMember,
  signal: AbortSignal,
): Promise<PeerProbe> {
  const tls = await peerTlsOf(member);
  const ask = (url: string) => askPeer(url, tls, signal);
  return {
    all(members) {
      const pairs = members.flatMap(({ name, peerUrls }) => peerUrls.map((url) => ({ name, url })));
      const distinct = pairs.filter(({ url }, at) => pairs.findIndex((p) => p.url === url) === at);
      return Promise.all(distinct.map(async (peer) => ({ ...peer, answer: await ask(peer.url) })));
    },
    async own(peerUrls) {
      const listeners = member.listenPeerUrls.map((url) =>
        url.replace(/\/\/(0\.0\.0\.0|\[::\]):/, '//127.0.0.1:'),
      );
      const answers = await Promise.all([...new Set([...listeners, ...peerUrls])].map(ask));
      const find = (kind: PeerAnswer['kind']) => answers.find((answer) => answer.kind === kind);
      return find('etcd') ?? find('unidentified') ?? { kind: 'none' };
    },
  };
}

async function peerTlsOf({ peerTls, listenPeerUrls }: UnmanagedMember) {
  const usesTls = listenPeerUrls.some((url) => url.startsWith('https:'));
  const read = async (path: string) =>
    readPem(path).catch((cause) => {
      throw refused(
        `Cannot read ${path}, which etcd needs: ${textOf(cause).replace(/\.$/, '')}.`,
        "On a new machine, first put back the cluster's saved certificates.",
      );
    });
  const { ca, certificate, key } = usesTls ? peerTls : ({} as typeof peerTls);
  const files = {
    ...(ca && { ca: await read(ca) }),
    ...(certificate && key && { certificate: await read(certificate), key: await read(key) }),
  };
  // With --peer-auto-tls there is no CA, and etcd does not verify its peers either.
  return { ...socketTls(files), rejectUnauthorized: ca !== undefined };
}

async function askPeer(
  url: string,
  tls: Awaited<ReturnType<typeof peerTlsOf>>,
  signal: AbortSignal,
): Promise<PeerAnswer> {
  let hasConnected = false;
  const timeout = deadline(timeoutMs, signal);
  try {
    return await sendRequest(
      new URL('/members', url),
      {
        ...(url.startsWith('https:') && tls),
        signal: timeout,
        onRequest: (request) =>
          request.once('socket', (socket) =>
            socket.once('connect', () => {
              hasConnected = true;
            }),
          ),
      },
      async (response) => {
        const body = await readBody(response, maxResponseBytes);
        const clusterId = response.headers['x-etcd-cluster-id'];
        if (typeof clusterId !== 'string' || !/^[0-9a-f]{1,16}$/.test(clusterId))
          throw new Error(`HTTP status ${response.statusCode} without a cluster ID`);
        const members = membersSchema.parse(JSON.parse(body)).map((one) => ({
          name: one.name,
          peerUrls: one.peerURLs ?? [],
          clientUrls: one.clientURLs ?? [],
          learner: one.isLearner,
        }));
        return { kind: 'etcd', clusterId, members } as const;
      },
    );
  } catch (error) {
    signal.throwIfAborted();
    if (!hasConnected) return { kind: 'none' };
    const problem = timeout.aborted ? 'no response' : (textOf(error).split('\n')[0] ?? '');
    return { kind: 'unidentified', problem };
  }
}
