import { option, setOptions } from '../../../../machines/advice/wording.ts';
import type { EtcdChecksum } from '../../../../machines/desired-state.ts';
import {
  blocker,
  blockersIn,
  type Finding,
  warning,
} from '../../../../machines/preflight/finding.ts';
import { checkSnapshotCount } from '../../../../machines/preflight/v2-data.ts';
import type { LaunchStep } from '../../../../machines/preflight/versions.ts';
import { withFullStop } from '../../../../machines/rolling-restart/fallback.ts';
import { minorOf } from '../../../../machines/versions/version-conflicts.ts';
import { storedChecksum } from '../../../adapters/etcd/binaries/expected-checksum.ts';
import { readIdentity } from '../../../adapters/etcd/data-dir/identity-file.ts';
import { readLastEtcd } from '../../../adapters/etcd/data-dir/last-etcd.ts';
import { configuredFlags } from '../../../adapters/etcd/flags/configured-flags.ts';
import type { NodeConfig } from '../../../base/config/node-config.ts';
import { E2dError } from '../../../base/errors/e2d-error.ts';
import { say } from '../../../base/errors/say.ts';
import type { EtcdSelector, PreviewedEtcd } from '../../local-member/etcd-selector.ts';
import type { LaunchPlan } from '../../local-member/host.ts';
import { checkLaunch } from './check-launch.ts';

/** The dependencies of `checkPlan`. */
export interface PreflightDeps {
  readonly config: NodeConfig;
  readonly etcd: Pick<EtcdSelector, 'fetch' | 'preview'>;
  /** Reads the checksum of a version from the local etcd. */
  readonly requestedChecksum?: (
    version: string,
    signal: AbortSignal,
  ) => Promise<EtcdChecksum | undefined>;
}

/** Checks each launch of a plan on this node, and stops at the first one with a blocker. */
export async function checkPlan(
  { steps, isCopy = false }: LaunchPlan,
  deps: PreflightDeps,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const { config } = deps;
  const findings: Finding[] = [];
  let ran = await readLastEtcd(config.stateDir);
  const tooRare = ran === null || isCopy ? [] : checkRaftSnapshots(ran, steps, config);
  if (tooRare.length > 0) return tooRare;
  for (const step of steps) {
    try {
      const found = await binariesFor(step, deps, { ran, signal });
      const { binaries } = found;
      const launch = { binaries, flags: step.flags, mayDowngrade: true, workDir: config.stateDir };
      findings.push(
        ...checkInstalled(found),
        ...checkVerified(found, step),
        ...(await checkLaunch({ ...launch, ran: isCopy ? null : ran }, config, signal)),
      );
      ran = binaries.version;
    } catch (error) {
      if (!(error instanceof E2dError)) throw error;
      findings.push(blocker(error.message, remedyFor(error, step), error.code));
    }
    if (blockersIn(findings).length > 0) break;
  }
  return findings;
}

/** The etcd of one step takes the snapshot that the next step needs, so its flags count. */
function checkRaftSnapshots(
  ran: string,
  steps: readonly LaunchStep[],
  { etcd }: NodeConfig,
): readonly Finding[] {
  return steps.flatMap(({ flags }, index) => {
    const next = steps[index + 1]?.version;
    if (next === undefined) return [];
    return checkSnapshotCount(
      ran,
      next,
      Number(configuredFlags(etcd, flags).get('snapshot-count')),
    );
  });
}

/** Finds or installs the binaries of a step, without choosing them for the next launch. */
async function binariesFor(
  { version, checksum }: LaunchStep,
  { config, etcd, requestedChecksum }: PreflightDeps,
  { ran, signal }: { readonly ran: string | null; readonly signal: AbortSignal },
): Promise<PreviewedEtcd> {
  if (version === undefined) return etcd.preview(signal);
  const appliedVersion = (await readIdentity(config.stateDir))?.settings?.version;
  // Without a version change, a launch accepts any patch release of the same minor version.
  const isUnchanged =
    version === appliedVersion && ran !== null && minorOf(ran) === minorOf(version);
  if (isUnchanged) return etcd.preview(signal, version);
  const expected = checksum
    ? storedChecksum([checksum], version)
    : // If the local etcd is down, the copy in the identity file applies.
      await requestedChecksum?.(version, signal).catch(() => undefined);
  return { binaries: await etcd.fetch(version, signal, expected), problem: null };
}

/** An etcd that an operator installed is used as it is, but must not seem to be verified. */
function checkVerified({ binaries }: PreviewedEtcd, { checksum }: LaunchStep): readonly Finding[] {
  if (checksum === undefined || binaries.sha256 !== undefined || binaries.origin === 'kept')
    return [];
  return [
    warning(
      `e2d did not download etcd ${binaries.version} in ${binaries.dir}, so the checksum does not cover it.`,
      'To run the verified release here, remove that etcd.',
    ),
  ];
}

/** This is not a blocker, because etcd does start from the kept copy. */
function checkInstalled({ binaries, problem }: PreviewedEtcd): readonly Finding[] {
  const { origin, version, dir } = binaries;
  if (origin !== 'kept') return [];
  const why = problem === null ? '' : ` ${withFullStop(problem)}`;
  return [
    warning(
      `No working etcd ${version} is installed, so etcd will start from the copy in ${dir}.${why}`,
      `Install etcd ${version} on this node again.`,
    ),
  ];
}

function remedyFor({ code, remedy = '' }: E2dError, { version }: LaunchStep): string {
  return code === 'E2D_ETCD_BIN_DIR' && version !== undefined
    ? say`Put etcd ${version} in that directory, or ${setOptions(option('etcd-bin-dir'), { without: true })}.`
    : remedy;
}
