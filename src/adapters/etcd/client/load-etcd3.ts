export type Etcd3Vendor = typeof import('./vendor.ts');

/**
 * Loads etcd3 and gRPC on first use, when etcd is already starting. They take as long to load as
 * the rest of e2d's startup.
 */
export function loadEtcd3(): Promise<Etcd3Vendor> {
  return import('./vendor.ts');
}
