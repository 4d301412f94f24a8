/** Parses JSON. Returns null for invalid input, which no object schema accepts. */
export function jsonOrNull(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
