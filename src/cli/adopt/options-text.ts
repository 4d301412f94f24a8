import { Document, isMap, parseDocument } from 'yaml';
import type { NodeOptions } from './node-options.ts';

/** `restart` is the command that applies a change to the file. */
const introduction = (restart: string) =>
  ` e2d configuration for this machine. "e2d run" and all other commands read it.
 "e2d run --help" lists all options. To apply a change: ${restart}`;

/** Sets these options in the text of a config file, and keeps its other options and comments. */
export function withOptions(before: string | null, options: NodeOptions, restart: string): string {
  const read = parseDocument(before ?? '', { schema: 'failsafe' });
  const isEmpty = !isMap(read.contents);
  const document = isEmpty ? new Document({}, { schema: 'failsafe' }) : read;
  if (isEmpty) document.commentBefore = read.commentBefore ?? read.comment ?? introduction(restart);
  for (const [name, value] of Object.entries(options)) document.set(name, value);
  return document.toString({ lineWidth: 0 });
}
