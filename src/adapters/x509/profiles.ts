/**
 * The purposes of a certificate: for etcd's client port, for its peer port, or for a client of
 * etcd.
 */
export const profiles = ['server', 'peer', 'client'] as const;
export type Profile = (typeof profiles)[number];

/** The extended key usages of TLS. */
export const usageOids = {
  serverAuth: '1.3.6.1.5.5.7.3.1',
  clientAuth: '1.3.6.1.5.5.7.3.2',
} as const;

/** The extended key usages of each profile. Peers are both servers and clients of each other. */
export const usagesOf: Readonly<Record<Profile, readonly string[]>> = {
  server: [usageOids.serverAuth],
  peer: [usageOids.serverAuth, usageOids.clientAuth],
  client: [usageOids.clientAuth],
};

/** The common names that the original e2d used. */
export const defaultCommonNames: Readonly<Record<Profile, string>> = {
  server: 'etcd server',
  peer: 'etcd peer',
  client: 'etcd client',
};

/** The organizations that grant a certificate's holder a role in the remote admin API. */
export const roleOrganizations = { viewer: 'e2d:viewers', operator: 'e2d:operators' } as const;
