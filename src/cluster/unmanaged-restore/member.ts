import { join, resolve } from 'node:path';
import { z } from 'zod';
import { isSwitchedOn } from '../../adapters/etcd/flags/is-switched-on.ts';
import { type StartedFlags, withIdentity } from '../../adapters/etcd/process/started-flags.ts';
import { urlsIn } from '../adoption/differences.ts';

const ownerSchema = z.object({ uid: z.int().nonnegative(), gid: z.int().nonnegative() });

export const memberSchema = z.object({
  /** Null if nothing on this machine tells it. */
  name: z.string().nullable(),
  dataDir: z.string(),
  /** Null if the WAL is in `member/wal`. */
  walDir: z.string().nullable(),
  peerUrls: z.array(z.string()).readonly(),
  listenPeerUrls: z.array(z.string()).readonly(),
  /** The URLs that it advertises to clients, and those at which it listens for them. */
  clientUrls: z.array(z.string()).readonly(),
  /** The paths of the files with which it connects to its peers. */
  peerTls: z.object({
    ca: z.string().optional(),
    certificate: z.string().optional(),
    key: z.string().optional(),
  }),
  owner: ownerSchema.nullable(),
  version: z.string().nullable(),
  /** The directory of its binary, if that is on the host. */
  binDir: z.string().nullable(),
  quotaBytes: z.number(),
  forcesNewCluster: z.boolean(),
  supervisor: z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('unit'), name: z.string() }),
    z.object({ kind: z.literal('manifest'), path: z.string() }),
    z.object({ kind: z.literal('other') }),
  ]),
});

/** This machine's member of an etcd that e2d does not run. All paths are those of the host. */
export type UnmanagedMember = Readonly<z.infer<typeof memberSchema>>;
export type Owner = z.infer<typeof ownerSchema>;

const defaultPeerUrl = 'http://localhost:2380';
const etcdQuotaBytes = 2 * 1024 ** 3;
const defaultClientUrl = 'http://localhost:2379';

/** Describes a member by its etcd flags. `hostPath` translates the paths in them. */
export function memberFromFlags(
  given: StartedFlags,
  hostPath: (path: string) => string,
  rest: Pick<UnmanagedMember, 'owner' | 'version' | 'binDir' | 'supervisor'>,
): UnmanagedMember {
  const flags = withIdentity(given);
  const pathOf = (...names: string[]) => {
    const path = names.map((name) => flags.get(name)).find(Boolean);
    return path === undefined ? undefined : resolve(hostPath(path));
  };
  const dataDir = pathOf('data-dir') ?? '';
  return {
    name: flags.get('name') ?? null,
    dataDir,
    walDir: separateWalDir(dataDir, pathOf('wal-dir') ?? null),
    peerUrls: urlsIn(flags.get('initial-advertise-peer-urls') ?? defaultPeerUrl),
    listenPeerUrls: urlsIn(flags.get('listen-peer-urls') ?? defaultPeerUrl),
    clientUrls: ['advertise-client-urls', 'listen-client-urls'].flatMap((name) =>
      urlsIn(flags.get(name) ?? defaultClientUrl),
    ),
    peerTls: {
      ca: pathOf('peer-trusted-ca-file'),
      certificate: pathOf('peer-client-cert-file', 'peer-cert-file'),
      key: pathOf('peer-client-key-file', 'peer-key-file'),
    },
    quotaBytes: Number(flags.get('quota-backend-bytes')) || etcdQuotaBytes,
    forcesNewCluster: isSwitchedOn(flags.get('force-new-cluster') ?? 'false'),
    ...rest,
  };
}

/** Describes a member of which only the data directory is known. */
export function memberAt(dataDir: string): UnmanagedMember {
  const rest = { owner: null, version: null, binDir: null, supervisor: { kind: 'other' } } as const;
  const member = memberFromFlags(new Map(), () => dataDir, rest);
  return { ...member, name: null, peerUrls: [], listenPeerUrls: [], clientUrls: [] };
}

export function separateWalDir(dataDir: string, walDir: string | null): string | null {
  return walDir === join(dataDir, 'member', 'wal') ? null : walDir;
}

export function walOf({ dataDir, walDir }: UnmanagedMember): string {
  return walDir ?? join(dataDir, 'member', 'wal');
}

export function databaseOf({ dataDir }: UnmanagedMember): string {
  return join(dataDir, 'member', 'snap', 'db');
}
