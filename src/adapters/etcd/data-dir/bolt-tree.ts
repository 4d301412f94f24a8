import { type FileHandle, open } from 'node:fs/promises';
import { type Meta, newestMeta, readAt } from './bolt-file.ts';
import {
  branchFlag,
  elementBytes,
  leafFlag,
  maxDepth,
  maxPageBytes,
  pageHeaderBytes,
} from './bolt-layout.ts';

/** A page with its overflow pages, or an inline page in a bucket's value. */
export type Page = Buffer;

/** The content of a file is not a valid database. */
export class InvalidDatabase extends Error {}

interface Element {
  readonly key: Buffer;
  readonly value: Buffer;
  /** The id of the child page of a branch element; 0 in a leaf. */
  readonly child: number;
}

/**
 * Opens a member's database and calls `read` with its root page. Rejects if the file is invalid.
 */
export async function withBoltTree<T>(
  path: string,
  read: (tree: Tree, root: Page) => Promise<T>,
): Promise<T> {
  const file = await open(path, 'r');
  try {
    const { tree, root } = await openBoltTree(file);
    return await read(tree, root);
  } finally {
    await file.close();
  }
}

export async function openBoltTree(file: FileHandle): Promise<{ tree: Tree; root: Page }> {
  const meta = await newestMeta(file);
  if (meta === null) throw throwDamaged();
  const tree = new Tree(file, meta);
  return { tree, root: await tree.page(meta.rootPage) };
}

export class Tree {
  readonly #file: FileHandle;
  readonly #meta: Meta;

  constructor(file: FileHandle, meta: Meta) {
    this.#file = file;
    this.#meta = meta;
  }

  async page(id: number): Promise<Page> {
    const { pageSize, pageCount } = this.#meta;
    if (id >= pageCount) throw throwDamaged();
    const header = await readAt(this.#file, id * pageSize, pageHeaderBytes);
    const pages = 1 + (header?.readUInt32LE(12) ?? 0);
    if (id + pages > pageCount || pages * pageSize > maxPageBytes) throw throwDamaged();
    return (await readAt(this.#file, id * pageSize, pages * pageSize)) ?? throwDamaged();
  }

  async bucket(root: Page, name: string): Promise<Page> {
    const value = await this.valueOf(root, name);
    if (value === null || value.length < pageHeaderBytes) throw throwDamaged();
    const id = Number(value.readBigUInt64LE(0));
    return id === 0 ? value.subarray(pageHeaderBytes) : this.page(id);
  }

  async valueOf(page: Page, name: string): Promise<Buffer | null> {
    const target = Buffer.from(name);
    const leaf = await this.#leaf(page, ({ key }) => Buffer.compare(key, target) <= 0);
    return leaf.find(({ key }) => key.equals(target))?.value ?? null;
  }

  /**
   * Returns the entries of a single-page bucket. All buckets without client data fit in one page.
   */
  entriesIn(page: Page): Promise<readonly Pick<Element, 'key' | 'value'>[]> {
    return this.#leaf(page, () => true);
  }

  /** Yields all entries of a bucket in reverse order. */
  async *backwards(page: Page, depth = 0): AsyncGenerator<Pick<Element, 'key' | 'value'>> {
    if (depth > maxDepth) throw throwDamaged();
    for (const element of elementsOf(page).reverse()) {
      if ((page.readUInt16LE(8) & leafFlag) !== 0) yield element;
      else yield* this.backwards(await this.page(element.child), depth + 1);
    }
  }

  /** Yields the entries of a bucket in order, from the first key that is not below `from`. */
  async *forwards(
    page: Page,
    from: Buffer,
    depth = 0,
  ): AsyncGenerator<Pick<Element, 'key' | 'value'>> {
    if (depth > maxDepth) throw throwDamaged();
    const elements = elementsOf(page);
    if ((page.readUInt16LE(8) & leafFlag) !== 0) {
      yield* elements.filter(({ key }) => Buffer.compare(key, from) >= 0);
      return;
    }
    const first = elements.findLastIndex(({ key }) => Buffer.compare(key, from) <= 0);
    for (const { child } of elements.slice(Math.max(0, first))) {
      yield* this.forwards(await this.page(child), from, depth + 1);
    }
  }

  async lastKey(page: Page): Promise<Buffer | null> {
    return (await this.#leaf(page, () => true)).at(-1)?.key ?? null;
  }

  /**
   * Finds a leaf. On each level, it follows the last branch that matches `shouldFollow`, or the
   * first.
   */
  async #leaf(
    page: Page,
    shouldFollow: (element: Element) => boolean,
  ): Promise<readonly Element[]> {
    let at = page;
    for (let depth = 0; depth < maxDepth; depth += 1) {
      const elements = elementsOf(at);
      if ((at.readUInt16LE(8) & leafFlag) !== 0) return elements;
      const next = elements.findLast(shouldFollow) ?? elements[0];
      if (next === undefined) break;
      at = await this.page(next.child);
    }
    throw throwDamaged();
  }
}

function elementsOf(page: Page): Element[] {
  if (page.length < pageHeaderBytes) throw throwDamaged();
  const flags = page.readUInt16LE(8);
  const count = page.readUInt16LE(10);
  if ((flags & (leafFlag | branchFlag)) === 0) throw throwDamaged();
  if (pageHeaderBytes + count * elementBytes > page.length) throw throwDamaged();
  return Array.from({ length: count }, (_, index) => {
    const at = pageHeaderBytes + index * elementBytes;
    if ((flags & branchFlag) !== 0) {
      const start = at + page.readUInt32LE(at);
      const key = page.subarray(start, start + page.readUInt32LE(at + 4));
      return { key, value: key, child: Number(page.readBigUInt64LE(at + 8)) };
    }
    const start = at + page.readUInt32LE(at + 4);
    const middle = start + page.readUInt32LE(at + 8);
    const value = page.subarray(middle, middle + page.readUInt32LE(at + 12));
    return { key: page.subarray(start, middle), value, child: 0 };
  });
}

function throwDamaged(): never {
  throw new InvalidDatabase('it is not a valid etcd database');
}
