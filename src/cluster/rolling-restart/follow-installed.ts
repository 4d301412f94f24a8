import { versionPathBetween } from '../../../machines/versions/version-path.ts';
import {
  type InstalledVersions,
  updateInstalledVersions,
  withInstalled,
} from '../../adapters/etcd/e2d-keys/installed-versions.ts';
import { deadline } from '../../base/clock/deadline.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { truncateText } from '../../base/errors/sanitize.ts';
import type { Effects } from '../shared/effects.ts';
import type { NodeResources } from '../shared/resources.ts';
import { newestOf } from './plan-version.ts';
import { requestVersion, type VersionHost } from './request-version.ts';

const callTimeoutMs = 5_000;
/** Long enough to download an intermediate version. */
const checkTimeoutMs = 10 * 60_000;

/** The effects of `--etcd-follow-installed`. */
export function installedEtcdEffects(resources: NodeResources<VersionHost>) {
  /** After a concurrent write nothing changes, which the chart sees in its next reading. */
  const update = async (
    change: (current: InstalledVersions) => InstalledVersions,
    signal: AbortSignal,
  ) => {
    await updateInstalledVersions(resources.own, change, { signal, timeoutMs: callTimeoutMs });
    return null;
  };
  return {
    async reportInstalled({ id, version: installed, memberIds }, signal) {
      const { version: running } = await resources.own.status({ signal, timeoutMs: callTimeoutMs });
      return update((all) => withInstalled(all, { id, installed, running }, memberIds), signal);
    },
    async requestInstalled({ version, running }, signal) {
      const request = { version, by: '--etcd-follow-installed', isInstalled: true };
      try {
        await requestVersion(resources, request, deadline(checkTimeoutMs, signal, resources.clock));
        return { version, refusal: null };
      } catch (problem) {
        if (!(problem instanceof E2dError)) throw problem;
        return { version, refusal: refusalMessage(running, version, problem) };
      }
    },
    recordInstalledOutcome: ({ version, refusal: message }, signal) =>
      update(
        ({ refusal: _, ...rest }) =>
          message === null
            ? { ...rest, followed: version }
            : { ...rest, refusal: { version, message } },
        signal,
      ),
  } satisfies Partial<Effects>;
}

function refusalMessage(running: string, installed: string, problem: E2dError): string {
  const cause = truncateText(problem.message, 1_000).replace(/\.$/, '');
  const path = versionPathBetween(running, installed, newestOf);
  const [next = installed] = 'versions' in path ? path.versions : [];
  const remedy =
    next === installed
      ? 'Fix the cause'
      : `etcd ${running} must first change to ${next}. Install an image or package with that version`;
  return (
    `etcd ${installed} is installed on all members, but the cluster cannot change to it: ${cause}. ` +
    `${remedy}, or reinstall ${running}. Until then, a lost member may not be replaceable`
  );
}
