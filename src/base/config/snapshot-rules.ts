import { option } from '../../../machines/advice/wording.ts';
import { E2dError } from '../errors/e2d-error.ts';
import { say } from '../errors/say.ts';
import type { OptionName, OptionValues } from './options.ts';
import type { MutableFindings } from './raw-values.ts';
import { snapshotOptionNames, type snapshotOptions } from './snapshot-options.ts';
import { parseStoreUrl, type StoreLocation } from './store-url.ts';
import type { ExplicitChoices, Origins } from './values.ts';
import { optionLabel } from './values.ts';

/** The options that snapshots depend on. */
export type SnapshotValues = Pick<OptionValues, keyof typeof snapshotOptions | 'ca-key'> &
  ExplicitChoices;

/** Checks the backup store's URL, and checks the backup options against each other. */
export function checkSnapshots(
  values: SnapshotValues,
  origins: Origins,
  findings: MutableFindings,
): void {
  const location = parseLocation(values, origins, findings);
  if (location?.kind === 'file' && !location.path.startsWith('/')) {
    findings.warnings.push(
      `${optionLabel('snapshot-backup-url', origins)} ${location.place} is relative to the working ` +
        `directory. For /${location.path}, write file:///${location.path}.`,
    );
  }
  checkEncryption(values, origins, findings);
  checkPair(['aws-access-key', 'aws-secret-key'], { values, origins, findings });
  checkPair(['do-spaces-key', 'do-spaces-secret'], { values, origins, findings });
  // An invalid URL is already reported with its value, and says nothing about the other options.
  if (values['snapshot-backup-url'] === undefined && origins.has('snapshot-backup-url')) return;
  const ineffective = ineffectiveOptions(values, location);
  for (const name of ineffective.names) {
    if (!origins.has(name)) continue;
    const isServiceOption = serviceOptions.some((one) => one === name);
    const isForReading = isServiceOption || name === 'snapshot-decryption-key-file';
    if (isForReading && origins.has('restore-from')) continue;
    if (values['snapshot-backup-url'] === undefined && !isServiceOption) {
      // An operator who sets snapshot options expects snapshots to be taken.
      findings.tolerated.push({
        option: name,
        problem:
          say`${optionLabel(name, origins)} is set without ${option('snapshot-backup-url')}, so ` +
          'no snapshots would be taken. Set a backup store, or remove the option.',
        effect: 'Until then, this node takes no backups.',
      });
      continue;
    }
    findings.warnings.push(`${optionLabel(name, origins)} has no effect ${ineffective.condition}.`);
  }
}

/**
 * Parses the backup store's URL. Returns undefined if there is none, or if it is invalid, which is
 * reported as a problem.
 */
function parseLocation(
  values: SnapshotValues,
  origins: Origins,
  { problems }: MutableFindings,
): StoreLocation | undefined {
  const url = values['snapshot-backup-url'];
  if (url === undefined) return undefined;
  try {
    return parseStoreUrl(url);
  } catch (error) {
    if (!(error instanceof E2dError)) throw error;
    const origin = optionLabel('snapshot-backup-url', origins);
    problems.push(`${origin} cannot be used. ${error.message} ${error.remedy ?? ''}`.trim());
    return undefined;
  }
}

function checkEncryption(
  values: SnapshotValues,
  origins: Origins,
  { problems }: MutableFindings,
): void {
  const isRequested = values['snapshot-encryption'];
  const hasKeyFile = values['snapshot-encryption-key-file'] !== undefined;
  const encryption = optionLabel('snapshot-encryption', origins);
  if (isRequested && !hasKeyFile && values['ca-key'] === undefined) {
    problems.push(
      say`${encryption} needs ${option('ca-key')} (to derive the key from) or ${option('snapshot-encryption-key-file')}.`,
    );
  }
  if (!isRequested && hasKeyFile && origins.has('snapshot-encryption')) {
    problems.push(
      `${encryption} false conflicts with ${optionLabel('snapshot-encryption-key-file', origins)}, ` +
        'which turns encryption on.',
    );
  }
}

interface CheckContext {
  readonly values: SnapshotValues;
  readonly origins: Origins;
  readonly findings: MutableFindings;
}

function checkPair(
  pair: readonly [keyof typeof snapshotOptions, keyof typeof snapshotOptions],
  { values, origins, findings }: CheckContext,
): void {
  const [present, missing] = values[pair[0]] === undefined ? [pair[1], pair[0]] : pair;
  if (values[present] === undefined || values[missing] !== undefined) return;
  findings.problems.push(say`${optionLabel(present, origins)} also needs ${option(missing)}.`);
}

const spacesOptions = ['do-spaces-key', 'do-spaces-secret'] as const;
const s3Options = [
  's3-endpoint',
  's3-region',
  's3-host-style',
  's3-ca-cert',
  's3-proxy',
  's3-kms-key-id',
  'aws-access-key',
  'aws-secret-key',
  'aws-role-session-name',
  ...spacesOptions,
] as const;
const azureOptions = ['azure-account'] as const;
const serviceOptions = [...s3Options, ...azureOptions] as const;

interface IneffectiveOptions {
  readonly names: readonly OptionName[];
  readonly condition: string;
}

/** Returns the options that have no effect with this backup store, and the reason. */
function ineffectiveOptions(
  values: SnapshotValues,
  location: StoreLocation | undefined,
): IneffectiveOptions {
  if (values['snapshot-backup-url'] === undefined) {
    return { names: snapshotOptionNames, condition: say`without ${option('snapshot-backup-url')}` };
  }
  if (location?.kind === 'file') {
    return { names: serviceOptions, condition: 'on a file:// backup store' };
  }
  if (location?.kind === 'azblob')
    return { names: s3Options, condition: 'on an Azure backup store' };
  if (location?.kind === 'gs')
    return { names: serviceOptions, condition: 'on a Google Cloud backup store' };
  const names = location?.isSpaces === false ? [...spacesOptions, ...azureOptions] : azureOptions;
  return { names, condition: 'on this type of backup store' };
}
