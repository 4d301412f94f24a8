/** The only source of randomness of a gossip node. `next` returns a number in [0, 1). */
export interface Random {
  next(): number;
}

export const systemRandom: Random = { next: () => Math.random() };

/** An integer in [0, below). */
export function randomIndex(random: Random, below: number): number {
  return Math.floor(random.next() * below);
}

/** The same items in a random order (Fisher and Yates). */
export function shuffled<T>(items: readonly T[], random: Random): T[] {
  const result: T[] = [];
  items.forEach((item, count) => {
    const index = randomIndex(random, count + 1);
    const displaced = result[index];
    if (index < count && displaced !== undefined) result.push(displaced);
    result[index] = item;
  });
  return result;
}

/** Returns a uniformly random value within plus or minus `fraction` of `ms`. */
export function jittered(ms: number, fraction: number, random: Random): number {
  return ms * (1 - fraction + 2 * fraction * random.next());
}
