import { headBytes, type Meta, newestMetaIn } from './bolt-file.ts';
import { branchFlag, leafFlag, maxPageBytes } from './bolt-layout.ts';
import { idAt, type ScannedPage } from './bolt-scan.ts';
import { InvalidDatabase } from './bolt-tree.ts';

/** Free pages rarely overlap. Without a limit, crafted ones could take quadratic time. */
const maxOverlap = 16;

/**
 * Finds everything that looks like a branch or a leaf in a bbolt file that arrives in chunks. Only
 * the tree tells which of them are in use. A free page can claim overflow pages that were reused
 * since, so those are examined too.
 */
export class BoltStream {
  readonly #onPage: (page: ScannedPage) => void;
  #meta: Meta | null = null;
  #window = Buffer.alloc(0);
  /** The bytes of the window that are not examined yet. They begin with page `#id`. */
  #start = 0;
  #end = 0;
  #id = 0;
  #foundPages = 0;

  /** Pages arrive in file order. Their bytes are reused after the callback. */
  constructor(onPage: (page: ScannedPage) => void) {
    this.#onPage = onPage;
  }

  /** @throws InvalidDatabase */
  push(chunk: Uint8Array): void {
    if (this.#id === this.#meta?.pageCount) return;
    this.#reserve(chunk.length);
    this.#window.set(chunk, this.#end);
    this.#end += chunk.length;
    if (this.#meta !== null || this.#end >= headBytes) this.#examine();
  }

  /** @throws InvalidDatabase */
  end(): Meta {
    const meta = this.#examine();
    if (this.#id < meta.pageCount) throw new InvalidDatabase(`it ends within page ${this.#id}`);
    this.#window = Buffer.alloc(0);
    return meta;
  }

  #reserve(bytes: number): void {
    const old = this.#window;
    if (this.#end + bytes <= old.length) return;
    const needed = this.#end - this.#start + bytes;
    if (1.25 * needed > old.length) this.#window = Buffer.allocUnsafeSlow(2 * needed);
    this.#end = old.copy(this.#window, 0, this.#start, this.#end);
    this.#start = 0;
  }

  #examine(): Meta {
    this.#meta ??= newestMetaIn(this.#window.subarray(0, this.#end));
    if (this.#meta === null) throw new InvalidDatabase('its header is invalid');
    const { pageSize, pageCount } = this.#meta;
    const view = new DataView(this.#window.buffer, 0, this.#end);
    while (this.#id < pageCount && this.#start + pageSize <= this.#end) {
      const pages = this.#claimedPages(view, this.#meta);
      const end = this.#start + pages * pageSize;
      if (end > this.#end) break;
      this.#foundPages += pages;
      if (this.#foundPages > maxOverlap * pageCount) {
        throw new InvalidDatabase('too many of its pages overlap');
      }
      if (pages > 0) this.#onPage({ view, start: this.#start, end, id: this.#id });
      this.#id += 1;
      this.#start += pageSize;
    }
    return this.#meta;
  }

  /** Returns 0 unless the next page has the header of a branch or a leaf. */
  #claimedPages(view: DataView, { pageSize, pageCount }: Meta): number {
    if (idAt(view, this.#start) !== this.#id) return 0;
    const flags = view.getUint16(this.#start + 8, true);
    const pages = 1 + view.getUint32(this.#start + 12, true);
    const fits = this.#id + pages <= pageCount && pages * pageSize <= maxPageBytes;
    return fits && (flags === leafFlag || flags === branchFlag) ? pages : 0;
  }
}
