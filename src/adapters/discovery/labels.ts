/** A label or tag that a machine must have. If `value` is absent, any value matches. */
export interface Label {
  readonly key: string;
  readonly value?: string;
}

/** Parses the `key=value,...` argument of a discovery method. A key alone matches any value. */
export function parseLabels(argument: string): readonly Label[] {
  return argument.split(',').map((pair) => {
    const [key = '', value] = pair.split(/=(.*)/s);
    return value === undefined ? { key } : { key, value };
  });
}
