import type { EtcdSearch } from '../../adapters/etcd/binaries/etcd-binaries.ts';
import { realHostEnvironment } from '../../base/config/host-environment.ts';
import { loadValues } from '../../base/config/load-config.ts';
import { resolvePaths } from '../../base/config/paths.ts';
import type { Invocation } from '../command.ts';
import { helpOf } from '../own-flags.ts';

/**
 * Returns where a command searches for etcd binaries. It uses the same options and config file as
 * the local node. See `ValuesRequest` for `isOfNode`.
 */
export async function etcdSearch(
  { command, flags }: Invocation,
  signal: AbortSignal,
  { isOfNode = true } = {},
): Promise<EtcdSearch> {
  const environment = realHostEnvironment();
  const values = await loadValues({ help: helpOf(command), flags, isOfNode }, environment);
  const releasesUrl = values['etcd-releases-url'];
  const mirror = releasesUrl === undefined ? {} : { E2D_ETCD_RELEASES_URL: releasesUrl };
  return {
    binDir: values['etcd-bin-dir'],
    cacheDir: resolvePaths(values, environment).etcdCacheDir,
    version: values['etcd-version'],
    env: { ...process.env, ...mirror },
    signal,
  };
}
