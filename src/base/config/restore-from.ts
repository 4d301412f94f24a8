import { resolve } from 'node:path';
import { option } from '../../../machines/advice/wording.ts';
import { systemClock } from '../clock/clock.ts';
import { deadline, subscribe } from '../clock/deadline.ts';
import { E2dError, textWithRemedy } from '../errors/e2d-error.ts';
import { say } from '../errors/say.ts';
import { realPathOf } from '../files/mounts.ts';
import { hasAsOf, refuseFuture } from './as-of.ts';
import type { HostEnvironment } from './host-environment.ts';
import type { RestoreFromConfig, SnapshotConfig } from './node-config.ts';
import type { OptionValues } from './options.ts';
import type { MutableFindings } from './raw-values.ts';
import { decideSnapshots } from './snapshot-config.ts';
import { snapshotOptions } from './snapshot-options.ts';
import type { StoreSettings } from './store-settings.ts';
import { currentLocationOf, parseStoreUrl, type StoreLocation } from './store-url.ts';
import { type Origins, optionLabel } from './values.ts';

interface Context {
  readonly environment: Pick<HostEnvironment, 'cwd'>;
  readonly findings: MutableFindings;
  readonly hasData: () => boolean;
}

/**
 * Returns the source of `--restore-from`, or null if it is missing or wrong. Every mistake stops
 * the start, because a node that ignored it would create an empty cluster (S7).
 */
export async function decideRestoreFrom(
  values: OptionValues,
  origins: Origins,
  { environment, findings: { problems }, hasData }: Context,
): Promise<RestoreFromConfig | null> {
  const { 'restore-from': given, 'restore-point': point } = values;
  const [label, pointLabel] = (['restore-from', 'restore-point'] as const).map((name) =>
    optionLabel(name, origins),
  );
  if (!origins.has('restore-from') && point !== 'latest')
    problems.push(
      say`${optionLabel('restore-point', origins)} also needs ${option('restore-from')}.`,
    );
  if (isTime(point) && Number.isNaN(Date.parse(point)))
    problems.push(`${pointLabel} ${point} is not a valid time.`);
  if (given === undefined) return null;
  try {
    const snapshots = sourceConfig(given, values, environment.cwd);
    if (snapshots === null) return null;
    const isPast = hasAsOf(snapshots.url);
    // A wrong clock must not keep a member from restarting.
    if (isPast && !hasData())
      refuseFuture(parseStoreUrl(snapshots.url), systemClock.wallTime().getTime());
    const isOwn = await isSameStore(
      snapshots,
      decideSnapshots(values, environment),
      environment.cwd,
    );
    if (isOwn && isPast) {
      problems.push(
        `${label} is the past of this cluster's own backup store, whose current content would be ` +
          say`restored instead. Set ${option('snapshot-backup-url')} to an unused prefix.`,
      );
    } else if (isOwn) {
      problems.push(
        `${label} is this cluster's own backup store. Give a copy its own ` +
          say`${option('snapshot-backup-url')}. To restore a lost cluster, remove ` +
          say`${option('restore-from')}.`,
      );
    }
    return { snapshots, point };
  } catch (error) {
    if (!(error instanceof E2dError)) throw error;
    problems.push(`${label} cannot be used. ${textWithRemedy(error)}`);
    return null;
  }
}

/** Tells whether a value of `--restore-point` is a time. A snapshot ID only begins with one. */
export function isTime(point: string): boolean {
  return point.includes('T') && !point.includes('Z-');
}

function sourceConfig(given: string, values: OptionValues, cwd: string): SnapshotConfig | null {
  const isUrl = /^[a-z0-9]+:\/\//i.test(given);
  const [path = '', ...query] = isUrl ? given.split('?') : [fileUrlOf(resolve(cwd, given))];
  // The time stays in the URL as it was written, because `URLSearchParams` reads + as a space.
  const parameters = query.join('?').split('&');
  const asOfAt = parameters.findIndex((parameter) => parameter.startsWith('as-of='));
  const address = [path, ...(asOfAt < 0 ? [] : parameters.splice(asOfAt, 1))].join('?');
  const location = parseStoreUrl(address);
  const url = location.kind === 'file' ? fileUrlOf(resolve(cwd, location.path)) : address;
  const config = decideSnapshots({ ...values, 'snapshot-backup-url': url }, { cwd });
  if (config === null) return null;
  // The endpoint in a Spaces URL would otherwise lose to that of the cluster's own backup store.
  const isSpaces = location.kind === 's3' && location.isSpaces;
  let store = isSpaces ? withS3(config.store, { endpoint: null }) : config.store;
  if (/^azblob:/i.test(values['snapshot-backup-url'] ?? ''))
    store = { ...store, ownAzureAccount: store.azureAccount ?? null };
  for (const parameter of new URLSearchParams(parameters.join('&'))) {
    store = withParameter(store, parameter, location);
  }
  return { ...config, encryptionKeyFile: null, store };
}

function fileUrlOf(path: string): string {
  return `file://${path.replace(/[%?#]/g, encodeURIComponent)}`;
}

/** Applies a parameter of the URL. Errors never quote it, because it may be a secret (S20). */
function withParameter(
  store: StoreSettings,
  [name, value]: readonly [string, string],
  { kind }: StoreLocation,
): StoreSettings {
  const checked = (option: 's3-region' | 's3-endpoint' | 'azure-account') => {
    const { parse, allowed } = snapshotOptions[option].kind;
    const parsed = value.includes('@') ? undefined : parse(value);
    if (parsed !== undefined) return parsed;
    throw new E2dError(`Its ${name} must be ${allowed}, without a user name.`, {
      code: 'E2D_BAD_CONFIG',
    });
  };
  if (kind === 's3' && name === 'region') return withS3(store, { region: checked('s3-region') });
  if (kind === 's3' && name === 'endpoint')
    return withS3(store, { endpoint: value === '' ? null : checked('s3-endpoint') });
  if (kind === 's3' && name === 'profile' && /^[\w.+@-]{1,128}$/.test(value))
    return withS3(store, { profile: value, accessKey: null, spacesKey: null });
  if (kind === 'azblob' && name === 'account')
    return { ...store, azureAccount: checked('azure-account') };
  throw new E2dError('Its URL has an unknown or invalid parameter.', {
    code: 'E2D_BAD_CONFIG',
    remedy:
      'S3 takes region, endpoint, profile and as-of, and Azure takes account. Never put a secret ' +
      'in the URL.',
  });
}

function withS3(store: StoreSettings, changed: Partial<StoreSettings['s3']>): StoreSettings {
  return { ...store, s3: { ...store.s3, ...changed } };
}

/** S33: a copy that backs up to its source would take over the original's shutdown record. */
async function isSameStore(
  source: SnapshotConfig,
  own: SnapshotConfig | null,
  cwd: string,
): Promise<boolean> {
  const nameOf = async ({ url, store }: SnapshotConfig) => {
    const location = currentLocationOf(url);
    if (location.kind === 'file') return followLinks(resolve(cwd, location.path));
    const service =
      location.kind === 's3' ? (location.endpoint ?? store.s3.endpoint) : store.azureAccount;
    return `${location.place} ${service}`;
  };
  try {
    return own !== null && (await nameOf(own)) === (await nameOf(source));
  } catch (error) {
    // `checkSnapshots` reports an invalid --snapshot-backup-url.
    if (error instanceof E2dError) return false;
    throw error;
  }
}

const followLinksTimeoutMs = 10_000;

/** A network mount that hangs must not keep a node with data from starting. */
function followLinks(path: string): Promise<string> {
  return new Promise((done) => {
    subscribe(deadline(followLinksTimeoutMs), () => done(path));
    void realPathOf(path).then(done);
  });
}
