/** The maximum word length in characters. A longer word is not a mistyped name. */
const maxWordLength = 100;

/** The known word nearest to a mistyped one, or undefined when none is near. */
export function nearest(word: string, known: Iterable<string>): string | undefined {
  if (word.length > maxWordLength) return undefined;
  const wanted = normalize(word);
  const candidates = [...known];
  // etcdctl's `--endpoints` and `--user` are `--etcd-endpoints` and `--etcd-user`.
  const prefixed = candidates.find((candidate) => normalize(candidate) === `etcd${wanted}`);
  if (prefixed !== undefined) return prefixed;
  let best: string | undefined;
  const maxDistance = Math.min(Math.max(1, Math.floor(wanted.length / 3)), wanted.length - 1);
  let bestDistance = maxDistance + 1;
  for (const candidate of candidates) {
    const distance = editDistance(wanted, normalize(candidate));
    if (distance < bestDistance) [best, bestDistance] = [candidate, distance];
  }
  return best;
}

/** Returns ` Did you mean X?`, or an empty string. */
export function didYouMean(
  word: string,
  known: Iterable<string>,
  label = (name: string) => name,
): string {
  const candidate = nearest(word, known);
  return candidate === undefined ? '' : ` Did you mean ${label(candidate)}?`;
}

/** `dataDir`, `data_dir`, `--data-dir` and `DATA-DIR` are the same word. */
function normalize(word: string): string {
  return word.toLowerCase().replace(/[^a-z0-9]/g, '');
}

/** Levenshtein distance, with a swap of neighbours counted once. */
function editDistance(a: string, b: string): number {
  let rowBeforePrevious: number[] = [];
  let previousRow = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let row = 1; row <= a.length; row++) {
    const currentRow = [row];
    for (let column = 1; column <= b.length; column++) {
      const substitutionCost = a[row - 1] === b[column - 1] ? 0 : 1;
      let cost = Math.min(
        (previousRow[column] ?? 0) + 1,
        (currentRow[column - 1] ?? 0) + 1,
        (previousRow[column - 1] ?? 0) + substitutionCost,
      );
      const swapped = a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1];
      if (swapped && row > 1 && column > 1)
        cost = Math.min(cost, (rowBeforePrevious[column - 2] ?? 0) + 1);
      currentRow.push(cost);
    }
    [rowBeforePrevious, previousRow] = [previousRow, currentRow];
  }
  return previousRow[b.length] ?? 0;
}
