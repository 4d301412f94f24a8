import {
  asWarning,
  blockersIn,
  type Finding,
  warning,
} from '../../../../machines/preflight/finding.ts';
import { checkV2Data, dropsV2 } from '../../../../machines/preflight/v2-data.ts';
import { checkDataVersion } from '../../../../machines/preflight/versions.ts';
import type { EtcdBinaries } from '../../../adapters/etcd/binaries/etcd-binaries.ts';
import { readDataVersion } from '../../../adapters/etcd/data-dir/data-version.ts';
import { readV2Content } from '../../../adapters/etcd/data-dir/v2-content.ts';
import { withClusterSettings } from '../../../adapters/etcd/flags/cluster-settings.ts';
import type { NodeConfig } from '../../../base/config/node-config.ts';
import { flagValueRedactor } from '../../../base/config/redact.ts';
import { textOf } from '../../../base/errors/e2d-error.ts';
import { platformOf } from '../../../base/errors/say.ts';
import { probeDiskSpace } from '../../../base/preflight/disk-space.ts';
import { parseFlags, startWithFlags, type TestLaunch } from './try-flags.ts';

export interface PlannedLaunch {
  readonly binaries: EtcdBinaries;
  /** The cluster-wide flags. The node's own flags are added to them. */
  readonly flags: Readonly<Record<string, string>>;
  /** The version that will have run on the data before. Null if the launch gets other data. */
  readonly ran: string | null;
  /** True if e2d downgrades the data first where that is needed. */
  readonly mayDowngrade: boolean;
  /** An existing directory for the scratch etcd. */
  readonly workDir: string;
}

/** etcd preallocates two WAL files of 64 MB. The reserve is one more, for the running etcd. */
const scratchSpace = { bytes: 128_000_000, reserveBytes: 64_000_000 };

/** S27: checks that etcd would start on this node, while the current etcd keeps running. */
export async function checkLaunch(
  launch: PlannedLaunch,
  config: Pick<NodeConfig, 'dataDir' | 'etcd'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const trial = { binaries: launch.binaries, ...withClusterSettings(config.etcd, launch.flags) };
  const findings = [
    ...(await checkBinary(trial, launch, signal)),
    ...(await checkData(launch, { dataDir: config.dataDir, trial, signal })),
  ];
  // S20: etcd repeats a value that it rejects, and the node's own flags can hold secrets.
  const redact = flagValueRedactor(config.etcd.extraArgs);
  return findings.map((finding) => ({ ...finding, cause: redact(finding.cause) }));
}

async function checkBinary(
  trial: TestLaunch,
  { workDir, ran: lastVersion }: PlannedLaunch,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const parsing = await parseFlags(trial, signal);
  if (blockersIn(parsing).length > 0) return parsing;
  const operation = `a test instance of etcd ${trial.binaries.version}`;
  const space = await probeDiskSpace({ ...scratchSpace, directory: workDir, operation });
  if (space.length === 0) return startWithFlags(trial, { workDir, signal });
  // A restart needs no new space, and it may be part of the fix for a full disk.
  return lastVersion === trial.binaries.version ? space.map(asWarning) : space;
}

async function checkData(
  { binaries: { version }, ran, mayDowngrade }: PlannedLaunch,
  { dataDir, trial, signal }: { dataDir: string; trial: TestLaunch; signal: AbortSignal },
): Promise<readonly Finding[]> {
  if (ran === null || ran === version) return [];
  const versions = {
    ran,
    inData: await readDataVersion(dataDir),
    mayDowngrade,
  };
  const versionFindings = checkDataVersion(version, versions, platformOf(process.env));
  if (!dropsV2(ran, version)) return versionFindings;
  try {
    return [
      ...versionFindings,
      ...checkV2Data(await readV2Content(dataDir, signal), trial.extraArgs),
    ];
  } catch (error) {
    signal.throwIfAborted();
    const cause = `Cannot check ${dataDir} for v2 data: ${textOf(error)}.`;
    return [...versionFindings, warning(cause, 'If etcd 3.6 finds any, it does not start.')];
  }
}
