import type { ListBounds, StoredObject } from './object-store.ts';
import { listAction, storeError } from './store-error.ts';

/** Guards against a service that returns pages forever. */
const maxPages = 1_000;
/** Sorts after every other character, also by its bytes in UTF-8. */
const lastCharacter = '\u{10ffff}';

export interface PageRequest {
  readonly prefix: string;
  /** Keys before this one may be left out. Some services ignore it. */
  readonly from?: string;
  /** From the previous page. */
  readonly token?: string;
  readonly pageSize?: number;
  readonly signal: AbortSignal;
}

export interface Page {
  readonly objects: readonly StoredObject[];
  /** Null on the last page. */
  readonly token: string | null;
  /** True for a service that walks a directory tree: it lists `a/x` before `a-b`, unlike S3. */
  readonly isInDirectoryOrder?: boolean;
}

export interface PagedService {
  /** The backup store's location, for display. */
  readonly place: string;
  /** The prefix of all keys at the service: '' or one that ends with a slash. */
  readonly root: string;
  /** Rejects with an `E2dError`. */
  readonly page: (request: PageRequest) => Promise<Page>;
}

/**
 * Implements `ObjectStore.list` for a service that lists page by page. Services differ in where a
 * listing starts, so the start is a hint that is safe for all, and the result is filtered here.
 */
export async function listPages(
  service: PagedService,
  prefix: string,
  bounds: ListBounds,
): Promise<readonly StoredObject[]> {
  const { except, after = '' } = bounds;
  const listing = new Listing(service, prefix, bounds);
  const from = isDirectory(prefix) && after.startsWith(prefix) ? startBefore(after) : prefix;
  await listing.add(prefix, from);
  if (listing.isInDirectoryOrder && from !== prefix) {
    for (const directory of directoriesOutOfOrder(after, prefix)) await listing.add(directory);
  }
  return [...listing.sizes]
    .filter(([key]) => key.startsWith(prefix) && key > after)
    .filter(([key]) => except === undefined || !key.startsWith(except))
    .map(([key, sizeBytes]) => ({ key, sizeBytes }))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
}

const isDirectory = (prefix: string) => prefix === '' || prefix.endsWith('/');
const directoryOf = (key: string) => key.slice(0, key.lastIndexOf('/') + 1);

/** SeaweedFS skips a whole directory if the start is its name, so start a little earlier. */
function startBefore(after: string): string {
  if (isDirectory(after)) return after;
  return /["-~]$/.test(after) ? `${after.slice(0, -1)}!` : directoryOf(after);
}

/** Returns the directories that sort after a key, but that a walk of the tree visits before it. */
function directoriesOutOfOrder(key: string, prefix: string): string[] {
  const directories: string[] = [];
  for (let end = prefix.length + 1; end < key.length; end += 1) {
    if (key.charAt(end) < '/' && key[end - 1] !== '/') directories.push(`${key.slice(0, end)}/`);
  }
  return directories;
}

class Listing {
  readonly sizes = new Map<string, number>();
  isInDirectoryOrder = false;
  readonly #service: PagedService;
  readonly #action: string;
  readonly #bounds: ListBounds;

  constructor(service: PagedService, prefix: string, bounds: ListBounds) {
    this.#service = service;
    this.#action = listAction(prefix);
    this.#bounds = bounds;
  }

  /** Adds at least the keys below `prefix` that sort after `from`. */
  async add(prefix: string, from = prefix): Promise<void> {
    const { root } = this.#service;
    let { except } = this.#bounds;
    let start: Pick<PageRequest, 'from' | 'token'> = from === prefix ? {} : { from: root + from };
    for (let pages = 1; pages <= maxPages; pages += 1) {
      const { objects, token } = await this.#addPage({ prefix: root + prefix, ...start });
      if (token === null) return;
      if (token === start.token) break;
      // SeaweedFS loses keys after the first page if the prefix ends in the middle of a name.
      if (!isDirectory(prefix)) return this.add(directoryOf(prefix), startBefore(prefix));
      if (except !== undefined && objects.at(-1)?.key.startsWith(root + except)) {
        start = { from: `${root}${except}${lastCharacter}` };
        // Only once, because a service that ignores the start begins again.
        except = undefined;
      } else start = { ...start, token };
    }
    throw this.#failure('the listing never ends');
  }

  async #addPage(request: Omit<PageRequest, 'signal'>): Promise<Page> {
    const { signal, pageSize } = this.#bounds;
    const page = await this.#service.page({ ...request, ...(pageSize && { pageSize }), signal });
    this.isInDirectoryOrder ||= page.isInDirectoryOrder === true;
    for (const { key, sizeBytes } of page.objects) {
      if (!key.startsWith(request.prefix))
        throw this.#failure('the listing has keys outside the requested prefix');
      this.sizes.set(key.slice(this.#service.root.length), sizeBytes);
    }
    return page;
  }

  #failure(detail: string) {
    return storeError('failed', { place: this.#service.place, doing: this.#action, detail });
  }
}
