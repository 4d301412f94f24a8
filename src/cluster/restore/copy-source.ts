import { basename } from 'node:path';
import { option, runOn } from '../../../machines/advice/wording.ts';
import { highestRevision } from '../../../machines/backup/highest-revision.ts';
import type { RestorePlan, RestoreRequest } from '../../../machines/backup/planner/types.ts';
import type { RestoreSourceReading } from '../../../machines/backup/snapshot-facts.ts';
import { copyId, idInSource } from '../../../machines/backup/snapshot-id.ts';
import { isE2dEntry } from '../../../machines/backup/snapshot-order.ts';
import { jumpsBeyond } from '../../../machines/backup/stored-lineage.ts';
import type { BootstrapPlan } from '../../../machines/facts.ts';
import type { OpenStore } from '../../adapters/object-stores/object-store.ts';
import { openStore } from '../../adapters/object-stores/open-store.ts';
import type { RestoreFromConfig } from '../../base/config/node-config.ts';
import { isTime } from '../../base/config/restore-from.ts';
import { parseStoreUrl } from '../../base/config/store-url.ts';
import { E2dError, textOf, textWithRemedy } from '../../base/errors/e2d-error.ts';
import { say } from '../../base/errors/say.ts';
import { requirePlan, runWithPlan } from '../backup/change-log/follow-plan.ts';
import { parseRestoreRequest } from '../backup/change-log/point-names.ts';
import { BackupReader } from '../backup/listing/backup-reader.ts';
import { listedRevisions } from '../backup/listing/latest-logs.ts';
import { Catalogue } from '../backup/listing/read-catalogue.ts';
import { type OpenSnapshots, readKeys } from '../backup/open-snapshots.ts';
import { admit, fetchPlanned } from './choose-snapshot.ts';
import type { FetchDeps } from './fetch-into-staging.ts';
import type { ChosenSnapshot } from './host.ts';

interface CopySourceDeps {
  readonly etcdVersion: (signal: AbortSignal) => Promise<string>;
  /** Replaces the real store. */
  readonly openStore?: typeof openStore;
}

type StagingDeps = Omit<FetchDeps, 'snapshots'>;

/**
 * The source of `--restore-from`. It has the planner and the downloads of every other restore, but
 * this machine remembers nothing of it, and never writes to it (S33). A node needs it only once, so
 * it is open only during a call.
 */
export class CopySource {
  readonly #config: RestoreFromConfig;
  readonly #deps: CopySourceDeps;
  #past: OpenStore['past'];

  constructor(config: RestoreFromConfig, deps: CopySourceDeps) {
    this.#config = config;
    this.#deps = deps;
  }

  /** Asks the planner for the requested point, without downloading it. */
  async read(signal: AbortSignal): Promise<RestoreSourceReading> {
    try {
      await this.#use(signal, async (snapshots) => {
        const { backup, query } = await this.#ask(snapshots, signal);
        await requirePlan(backup, query);
      });
      return { problem: null };
    } catch (error) {
      signal.throwIfAborted();
      const [point] = error instanceof E2dError ? error.restorePoints : [];
      return { problem: textWithRemedy(error).replace(/\.$/, ''), ...(point && { point }) };
    }
  }

  /** S4: downloads and verifies the requested point, and returns what a plan pins. */
  choose(deps: StagingDeps): Promise<ChosenSnapshot> {
    return this.withPlan(deps.signal, async (plan, backup, snapshots) => {
      const { choice, passedOver } = await admit(plan, backup, { ...deps, snapshots });
      const caveats = snapshots.catalogue.store.past?.caveats() ?? [];
      const jumps = jumpsBeyond([highestRevision(listedRevisions(backup))], choice);
      return {
        choice: { ...choice, id: copyId(choice.id), ...jumps },
        passedOver: [...caveats, ...plan.warnings, ...passedOver],
      };
    });
  }

  /** S26: runs `work` with a plan for exactly the requested point, or refuses. */
  withPlan<T>(
    signal: AbortSignal,
    work: (plan: RestorePlan, backup: BackupReader, snapshots: OpenSnapshots) => Promise<T>,
  ): Promise<T> {
    return this.#use(signal, async (snapshots) => {
      const { backup, query } = await this.#ask(snapshots, signal);
      return runWithPlan(backup, query, (plan) => work(plan, backup, snapshots));
    });
  }

  /** S4: downloads exactly what the plan has pinned, unless it is staged already. */
  async fetch(plan: BootstrapPlan, deps: StagingDeps): Promise<void> {
    const { snapshot: pinned, coordinator, members } = plan;
    if (pinned === undefined || (await deps.staging.hasContent(pinned.sha256))) return;
    const snapshot = { ...pinned, id: idInSource(pinned.id) ?? pinned.id };
    const name = members.find(({ nodeId }) => nodeId === coordinator)?.name ?? 'the coordinator';
    const remedy = say`This node needs the same content as ${name}. To choose again instead, stop all nodes, ${runOn('each', 'reset')}, and start them again.`;
    await this.#use(
      deps.signal,
      (snapshots) => fetchPlanned({ ...plan, snapshot }, { ...deps, snapshots }),
      remedy,
    );
  }

  async #ask(snapshots: OpenSnapshots, signal: AbortSignal) {
    const backup = await BackupReader.open(snapshots, { signal });
    const { entries, problems } = backup.listing;
    if (entries.length === 0) {
      const message = ['It has no complete snapshot.', ...problems.slice(0, 3)].join(' ');
      throw new E2dError(message, { code: 'E2D_RESTORE_SOURCE' });
    }
    const { point } = this.#config;
    const lacksPoint =
      point !== 'latest' && !entries.some((entry) => isE2dEntry(entry) || entry.id === point);
    if (lacksPoint && (await snapshots.catalogue.store.single({ signal })) !== null) {
      const message = say`A snapshot file has only one point. Remove ${option('restore-point')}.`;
      throw new E2dError(message, { code: 'E2D_RESTORE_SOURCE' });
    }
    const seeker = { lineages: [], etcdVersion: await this.#deps.etcdVersion(signal) };
    return { backup, query: { request: requestFor(point, backup), seeker } };
  }

  async #use<T>(
    signal: AbortSignal,
    work: (snapshots: OpenSnapshots) => Promise<T>,
    remedy?: string,
  ): Promise<T> {
    const { snapshots: config } = this.#config;
    try {
      const keys = await readKeys(config.readKeyFiles);
      const open = this.#deps.openStore ?? openStore;
      const store = await (this.#past?.reopen() ?? open(config.url, config.store));
      this.#past = store.past;
      const close = () => store.objects.close();
      const catalogue = new Catalogue(asSource(store), undefined, [], keys);
      return await work({ config, catalogue, keys, encryptionKey: null, close }).finally(close);
    } catch (error) {
      signal.throwIfAborted();
      if (error instanceof E2dError && error.code === 'E2D_DISK_FULL') throw error;
      throw sourceError(error, parseStoreUrl(config.url).place, remedy);
    }
  }
}

function requestFor(point: string, { listing }: BackupReader): RestoreRequest {
  if (/^\d+$/.test(point)) return { kind: 'revision', revision: Number(point) };
  if (isTime(point)) return { kind: 'time', timeMs: Date.parse(point) };
  return parseRestoreRequest(point, listing.entries);
}

/** A pinned id must fit into the gossip metadata. */
const maxFileNameLength = 40;

/** S33: returns a view of a backup store that cannot write. */
function asSource({ objects, single, findHidden, past }: OpenStore): OpenStore {
  const refuse = () => Promise.reject(new Error('S33: nothing is written to the source of a copy'));
  return {
    objects: {
      place: objects.place,
      list: (prefix, bounds) => objects.list(prefix, bounds),
      read: (key, bounds) => objects.read(key, bounds),
      create: refuse,
      replace: refuse,
      remove: refuse,
      close: () => objects.close(),
    },
    async single(bounds) {
      const file = await single(bounds);
      return file && { ...file, name: basename(file.name).slice(-maxFileNameLength) };
    },
    ...(findHidden && { findHidden }),
    ...(past && { past }),
  };
}

/** The remedies of other restores name commands and flags that apply to a cluster's own store. */
function sourceError(cause: unknown, url: string, given: string | undefined): E2dError {
  const known = cause instanceof E2dError ? cause : undefined;
  const isMissingPath = known?.code === 'E2D_STORE_MISSING' && url.startsWith('file:');
  const why =
    isMissingPath && given === undefined ? 'It does not exist on this node.' : textOf(cause);
  const remedy = given ?? remedyFor(known);
  return new E2dError(`Cannot restore from ${url}: ${why}`, {
    code: 'E2D_RESTORE_SOURCE',
    restorePoints: known?.restorePoints,
    ...(remedy !== undefined && { remedy }),
    cause,
  });
}

function remedyFor(error: E2dError | undefined): string | undefined {
  switch (error?.code) {
    case 'E2D_BAD_CONFIG':
    case 'E2D_STORE_DENIED':
    case 'E2D_STORE_ARCHIVED':
    case 'E2D_SNAPSHOT_NEWER':
    case 'E2D_SNAPSHOT_FORMAT':
      return error.remedy;
    case 'E2D_CHAIN_FORKED':
    case 'E2D_CHAIN_UNVERIFIED':
      return say`Set ${option('restore-point')} to ${error.restorePoints.join(' or ')}.`;
    case 'E2D_SNAPSHOT_UNKNOWN':
    case 'E2D_CHAIN_BROKEN':
      return (
        say`To find a value for ${option('restore-point')}, run "e2d snapshot list --ranges" with the source ` +
        'as --snapshot-backup-url.'
      );
    default:
      return undefined;
  }
}
