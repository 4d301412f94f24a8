import { join } from 'node:path';
import { z } from 'zod';
import { jsonOrNull } from '../errors/json-or-null.ts';
import type { HostEnvironment } from './host-environment.ts';
import { decideListeners, schemesOf } from './listeners.ts';
import { hasNodeData } from './node-data.ts';
import { type Paths, resolvePaths } from './paths.ts';
import { createFindings } from './raw-values.ts';
import { checkRules } from './rules.ts';
import { withScheduleInterval } from './schedule.ts';
import { decideSnapshots } from './snapshot-config.ts';
import { decideTls, reportUnreadableKeys } from './tls-files.ts';
import type { Reading } from './values.ts';

/** Two interpretations of the same config file. */
export interface Readings {
  readonly path: string;
  readonly current: Reading;
  /** As released versions read the file: a comment hid all lines after it that end in CR. */
  readonly former: Reading;
}

/**
 * Chooses how to read a file that released versions misread. It is read in full, unless a node
 * created its data under the misreading and would now abandon that data or refuse to start, or
 * the file would stop that node's replacement.
 */
export async function chooseReading(
  { path, current, former }: Readings,
  environment: HostEnvironment,
): Promise<Reading> {
  if ((await problemOf(former, environment)) !== undefined) return current;
  const paths = resolvePaths(former.values, environment);
  if (contradictsIdentity(former, environment)) return current;
  const hasData = hasNodeData(paths, environment);
  const conflict = hasData
    ? ((await conflictOf(current, paths, environment)) ??
      missingFileOf({ current, former }, environment))
    : await replacementConflictOf({ current, former }, environment);
  if (conflict === null) return current;
  const misfit = hasData ? `, and the data in ${paths.dataDir} does not fit them` : '';
  const problem =
    `Earlier versions of e2d ignored settings in ${path} because of its CR line endings${misfit}. ` +
    `Read in full, the file ${conflict}. ` +
    'Make the settings match this node, and save the file with LF line endings.';
  const effect = 'Until then, those settings stay ignored, including any for backups and TLS.';
  const tolerated = [...former.findings.tolerated, { option: 'config', problem, effect }];
  return { ...former, findings: { ...former.findings, warnings: [], tolerated } };
}

/** Returns why a node without data, which may join or restore, cannot use the whole file. */
async function replacementConflictOf(
  { current, former }: Omit<Readings, 'path'>,
  environment: HostEnvironment,
) {
  if (isStandalone(former)) return null;
  if (hasNodeData(resolvePaths(current.values, environment), environment)) return null;
  return invalidityOf(current, environment);
}

/** Tells whether the node has neither peers nor backups. */
function isStandalone({ values }: Reading): boolean {
  return values['snapshot-backup-url'] === undefined && values['required-cluster-size'] === 1;
}

async function invalidityOf(reading: Reading, environment: HostEnvironment) {
  const problem = await problemOf(reading, environment);
  return problem === undefined ? null : `is invalid (${problem.replace(/\.$/, '')})`;
}

/** Returns why the node that has its data in `pathsInUse` cannot use this reading, or null. */
async function conflictOf(reading: Reading, pathsInUse: Paths, environment: HostEnvironment) {
  const paths = resolvePaths(reading.values, environment);
  if (paths.dataDir !== pathsInUse.dataDir) {
    return hasNodeData(paths, environment) ? null : `names ${paths.dataDir}, which has no data`;
  }
  const invalidity = await invalidityOf(reading, environment);
  if (invalidity !== null) return invalidity;
  const { name, peerUrl } = identityOf(reading, environment) ?? {};
  if (name === undefined && paths.stateDir !== pathsInUse.stateDir) {
    return `names ${paths.stateDir}, which lacks this member's identity`;
  }
  if (name !== undefined && name !== (reading.values.name ?? name)) {
    return `renames the member ${name}`;
  }
  return peerUrl === undefined || hasScheme(peerUrl, reading, environment) ? null : 'turns on TLS';
}

/**
 * The node would wait forever for a key file that it never needed. The file may also be on a disk
 * that is mounted late, so the node still waits if it would otherwise send data unencrypted.
 */
function missingFileOf({ current, former }: Omit<Readings, 'path'>, environment: HostEnvironment) {
  if (!isStandalone(former)) return null;
  const [before, now] = [former, current].map(({ values, origins }) => {
    const findings = createFindings();
    reportUnreadableKeys(values, origins, { environment, findings });
    return findings.missing[0]?.replace(/\.$/, '');
  });
  return before === undefined && now !== undefined ? `is unusable (${now})` : null;
}

async function problemOf(
  { values, origins, findings: readingFindings }: Reading,
  environment: HostEnvironment,
) {
  const findings = createFindings(readingFindings);
  checkRules(values, origins, findings);
  const { tls } = decideTls(values, origins, { environment, findings });
  await withScheduleInterval(decideSnapshots(values, environment), origins, findings);
  await decideListeners({ values, origins, tls, environment }, findings);
  return findings.problems[0];
}

/** An identity that contradicts the misreading shows that the node has run with the whole file. */
function contradictsIdentity(reading: Reading, environment: HostEnvironment): boolean {
  const identity = identityOf(reading, environment);
  if (identity === null) return false;
  const hasPeers = identity.requiredSize > 1 && reading.values['required-cluster-size'] === 1;
  return hasPeers || !hasScheme(identity.peerUrl, reading, environment);
}

function hasScheme(url: string, { values, origins }: Reading, environment: HostEnvironment) {
  const { tls } = decideTls(values, origins, { environment, findings: createFindings() });
  return schemesOf(tls).served.some((scheme) => url.startsWith(`${scheme}:`));
}

const identitySchema = z.object({ name: z.string(), peerUrl: z.string(), requiredSize: z.int() });

/** Null if the identity is absent or unreadable. The node itself reports the latter. */
function identityOf({ values }: Reading, environment: HostEnvironment) {
  const path = join(resolvePaths(values, environment).stateDir, 'identity.json');
  try {
    return identitySchema.parse(jsonOrNull(environment.readFile(path).toString()));
  } catch {
    return null;
  }
}
