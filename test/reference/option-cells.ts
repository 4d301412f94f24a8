import type { Option } from '../../src/base/config/option.ts';
import type { Flag } from '../../src/cli/help.ts';
import { code, prose } from './markdown.ts';

export function flagCell([name, { short, kind }]: Flag): string {
  const long = code(kind.placeholder === null ? `--${name}` : `--${name} ${kind.placeholder}`);
  return short === undefined ? long : `${code(`-${short}`)}, ${long}`;
}

export function defaultCell({ default: value, defaultNote }: Option): string {
  if (defaultNote !== undefined) return prose(defaultNote);
  return value === undefined ? '' : code(value);
}
