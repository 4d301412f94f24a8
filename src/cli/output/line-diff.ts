const contextLines = 3;
/** The limit on the size of the comparison table. Beyond it, the whole middle counts as changed. */
const maxCells = 16_000_000;

/**
 * Returns the lines that differ, each after `- ` or `+ `, with a few unchanged lines around them.
 * `  ...` stands for more unchanged lines. The result is empty if nothing differs.
 */
export function diffLines(before: readonly string[], after: readonly string[]): readonly string[] {
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) head += 1;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail += 1;
  const middleOf = (lines: readonly string[]) => lines.slice(head, lines.length - tail);
  const changes = align(middleOf(before), middleOf(after));
  if (changes.length === 0) return [];
  const unchanged = (line: string) => `  ${line}`;
  return withContext([
    ...before.slice(0, head).map(unchanged),
    ...changes,
    ...before.slice(before.length - tail).map(unchanged),
  ]);
}

/** Marks each line as removed, added or unchanged, by the longest common subsequence. */
function align(before: readonly string[], after: readonly string[]): readonly string[] {
  const width = after.length + 1;
  if ((before.length + 1) * width > maxCells) {
    return [...before.map((line) => `- ${line}`), ...after.map((line) => `+ ${line}`)];
  }
  const table = new Uint16Array((before.length + 1) * width);
  const commonFrom = (i: number, j: number) => table[i * width + j] ?? 0;
  for (let i = before.length - 1; i >= 0; i -= 1) {
    for (let j = after.length - 1; j >= 0; j -= 1) {
      table[i * width + j] =
        before[i] === after[j]
          ? commonFrom(i + 1, j + 1) + 1
          : Math.max(commonFrom(i + 1, j), commonFrom(i, j + 1));
    }
  }
  const lines: string[] = [];
  for (let [i, j] = [0, 0]; i < before.length || j < after.length;) {
    if (before[i] === after[j]) {
      lines.push(`  ${before[i++]}`);
      j += 1;
    } else if (i < before.length && commonFrom(i + 1, j) === commonFrom(i, j)) {
      lines.push(`- ${before[i++]}`);
    } else lines.push(`+ ${after[j++]}`);
  }
  return lines;
}

function withContext(lines: readonly string[]): readonly string[] {
  const isShown = lines.map((_, index) =>
    lines
      .slice(Math.max(0, index - contextLines), index + contextLines + 1)
      .some((line) => !line.startsWith(' ')),
  );
  return lines.flatMap((line, index) => {
    if (isShown[index]) return [line];
    return isShown[index - 1] === false ? [] : ['  ...'];
  });
}
