import { Readable } from 'node:stream';
import { z } from 'zod';
import type { Bounds, ObjectStore } from '../../adapters/object-stores/object-store.ts';
import { E2dError } from '../../base/errors/e2d-error.ts';
import { namePattern } from '../../base/errors/sanitize.ts';
import { ObjectReader } from '../backup/listing/object-reader.ts';

const text = z.string().regex(namePattern);
const claimantSchema = z.object({ name: text, clientUrl: text, startedAt: text });

/** The node that recovers. The time is only for display (S21). */
export type Claimant = Readonly<z.infer<typeof claimantSchema>>;

const outcomes = ['finished', 'failed'] as const;
export type RecoveryOutcome = (typeof outcomes)[number];

export interface RecoveryClaim {
  readonly number: number;
  readonly by: Claimant;
  /** Null while the recovery runs, or if its command did not see the end. */
  readonly outcome: RecoveryOutcome | null;
}

const unknownClaimant = { name: 'unknown', clientUrl: 'unreadable claim', startedAt: 'some time' };

/**
 * The recoveries of one lineage, in `e2d.recovery/<lineage>/<number>/` (S15). Only the highest
 * number counts. Nothing is deleted or overwritten, so this also works with object locks. Older e2d
 * releases ignore files that are nested this deeply.
 */
export class RecoveryClaims {
  readonly #objects: ObjectStore;
  readonly #prefix: string;
  readonly #bounds: Bounds;

  constructor(objects: ObjectStore, lineage: string, { signal }: Bounds) {
    this.#objects = objects;
    this.#prefix = `e2d.recovery/${encodeURIComponent(lineage)}/`;
    this.#bounds = { signal };
  }

  async latest(): Promise<RecoveryClaim | null> {
    const listed = await this.#objects.list(this.#prefix, this.#bounds);
    const claim = listed.findLast(({ key }) => /\/\d{8}\/claim\.json$/.test(key));
    if (claim === undefined) return null;
    const number = Number(claim.key.split('/').at(-2));
    const isListed = (name: string) => listed.some(({ key }) => key === this.#keyOf(number, name));
    const reading = await new ObjectReader(this.#objects, claimantSchema).read(claim, this.#bounds);
    const by = reading.ok ? reading.value : unknownClaimant;
    return { number, by, outcome: outcomes.find(isListed) ?? null };
  }

  /** Races for a number. Returns null if it won, and otherwise the latest claimant. */
  async claim(number: number, by: Claimant): Promise<Claimant | null> {
    try {
      await this.#create(this.#keyOf(number, 'claim'), by);
      return null;
    } catch (problem) {
      if (!(problem instanceof E2dError) || problem.code !== 'E2D_STORE_EXISTS') throw problem;
      // The race is lost, even if the backup store fails before it says to whom.
      return (await this.latest().catch(() => null))?.by ?? unknownClaimant;
    }
  }

  end(number: number, outcome: RecoveryOutcome): Promise<void> {
    return this.#create(this.#keyOf(number, outcome), {});
  }

  #keyOf(number: number, name: string): string {
    return `${this.#prefix}${String(number).padStart(8, '0')}/${name}.json`;
  }

  async #create(key: string, content: object): Promise<void> {
    const body = Readable.from([Buffer.from(`${JSON.stringify(content)}\n`)]);
    await this.#objects.create(key, body, this.#bounds);
  }
}
