import { describe, expect, test } from 'vitest';
import { corruptError, snapshotKeyError } from '../../../../../src/base/errors/format-errors.ts';
import { refuseUnconfirmed } from '../../../../../src/cluster/backup/listing/read-store.ts';
import { retryOnCorruptDownload } from '../../../../../src/cluster/restore/retry-corrupt-download.ts';

const { signal } = new AbortController();

describe('a newer snapshot is given up', () => {
  const insteadOf = [{ id: 's2', sentence: 'It is cut short.' }];
  const refusalMessage = (
    found: readonly string[] | null,
    skipped = insteadOf,
    newestSeen: string | null = null,
  ) => {
    try {
      refuseUnconfirmed({ id: 's1', insteadOf: skipped, foundFit: found, newestSeen });
      return null;
    } catch (problem) {
      return (problem as Error).message;
    }
  };

  test('only when another node came to the same one, or there is none', () => {
    expect(refusalMessage([])).toContain(
      'only this node found the newer snapshot s2 unusable: It is cut',
    );
    expect(refusalMessage(['s1'])).toBeNull();
    expect(refusalMessage(null)).toBeNull();
  });

  test('never while a node knows that it was intact: the store may be a partial copy', () => {
    const wasIntact = 'the newer snapshot s2 was intact when a node last saw it';
    expect(refusalMessage(['s1', 's2'])).toContain(wasIntact);
    expect(refusalMessage(['s1'], insteadOf, 's2')).toContain(wasIntact);
    expect(refusalMessage(null, insteadOf, 's2')).toContain(wasIntact);
    expect(refusalMessage(['s1'], insteadOf, 's0')).toBeNull();
  });

  test('but no confirmation is needed if there is no newer snapshot', () => {
    expect(refusalMessage([], [])).toBeNull();
  });
});

describe('a snapshot that seems to be damaged', () => {
  function fetchWith(...responses: readonly (Error | string)[]) {
    const calls = [...responses];
    const fetch = async () => {
      const response = calls.shift();
      if (response instanceof Error) throw response;
      return response;
    };
    return { calls, result: retryOnCorruptDownload(fetch, { signal }) };
  }

  test('is fetched again, and may turn out to be intact', async () => {
    expect(await fetchWith(corruptError('a'), corruptError('b'), 'whole').result).toBe('whole');
  });

  test('is damaged when every attempt gives the same error', async () => {
    const { result } = fetchWith(corruptError('a'), corruptError('a'), corruptError('a'), 'whole');
    await expect(result).rejects.toMatchObject({ code: 'E2D_SNAPSHOT_CORRUPT' });
  });

  test('is unknown when each finds something else', async () => {
    const { result } = fetchWith(corruptError('a'), corruptError('b'), corruptError('a'), 'whole');
    await expect(result).rejects.toMatchObject({ code: 'E2D_STORE_FAILED' });
  });

  test('is fetched only once if a retry cannot help', async () => {
    const { result, calls } = fetchWith(snapshotKeyError('no key'), 'whole');
    await expect(result).rejects.toThrow('no key');
    expect(calls).toHaveLength(1);
  });
});
