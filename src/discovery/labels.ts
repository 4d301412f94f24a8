/** A label or tag that a machine must have; with any value where `value` is absent. */
export interface Label {
  readonly key: string;
  readonly value?: string;
}

/** Reads `key=value,...`, as the methods of discovery take it; a key alone wants any value. */
export function parseLabels(argument: string): readonly Label[] {
  return argument.split(',').map((pair) => {
    const [key = '', value] = pair.split(/=(.*)/s);
    return value === undefined ? { key } : { key, value };
  });
}
