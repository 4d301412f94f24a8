/** A page is read into memory, and gRPC limits a message to a few megabytes. */
const pageBytes = 1_000_000;

interface Paging<Row> {
  /** Reads up to `limit` keys in order, starting at `from`. */
  readonly read: (from: Buffer, limit: number) => Promise<readonly Row[]>;
  readonly bytesOf: (row: Row) => number;
  /** The maximum number of keys per page. */
  readonly mostKeys: number;
  /** Called after each page is processed. Returns the key to continue from, to skip a range. */
  readonly skip?: (from: Buffer) => Promise<Buffer>;
}

/** Reads all keys in pages of about one megabyte. */
export async function* keyPages<Row extends { readonly key: Uint8Array }>({
  read,
  bytesOf,
  mostKeys: maxKeysPerPage,
  skip = async (from) => from,
}: Paging<Row>): AsyncGenerator<readonly Row[]> {
  let limit = 1;
  for (let from: Buffer = Buffer.of(0); ;) {
    const page = await read(from, limit).catch((error: unknown) => {
      if (limit === 1) throw error;
      // These values may be much larger than the previous ones, so retry with a single key.
      limit = 1;
      return read(from, limit);
    });
    const last = page.at(-1);
    if (last === undefined) return;
    yield page;
    from = await skip(Buffer.concat([last.key, Buffer.of(0)]));
    const bytes = page.reduce((sum, row) => sum + bytesOf(row), 0);
    limit = bytes > pageBytes ? Math.max(1, limit >> 1) : Math.min(limit * 2, maxKeysPerPage);
  }
}
