/** Doubles with every failure, from the first bound to the second. The jitter keeps nodes apart. */
export function backoffMs(
  failures: number,
  [first, max]: readonly [number, number],
  { settings }: { readonly settings: { readonly jitter: number } },
): number {
  const doubled = first * 2 ** Math.min(Math.max(failures - 1, 0), 10);
  return Math.min(doubled, max) * (0.75 + settings.jitter / 2);
}
