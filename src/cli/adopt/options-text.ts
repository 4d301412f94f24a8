import { Document, isMap, parseAllDocuments, parseDocument, visit } from 'yaml';
import type { NodeOptions } from './node-options.ts';

/** `restart` is the command that applies a change to the file. */
const introduction = (restart: string) =>
  ` e2d configuration for this machine. "e2d run" and all other commands read it.
 "e2d run --help" lists all options. To apply a change: ${restart}`;

/** Sets these options in the text of a config file, and keeps its other options and comments. */
export function withOptions(before: string | null, options: NodeOptions, restart: string): string {
  const documents: readonly Document[] = parseAllDocuments(before ?? '', { schema: 'failsafe' });
  const source: Document =
    documents.find(({ contents }) => isMap(contents)) ??
    parseDocument(before ?? '', { schema: 'failsafe' });
  // Setting an option that has an anchor must not change the options that refer to it.
  visit(source, { Alias: (_, alias) => source.createNode(alias.resolve(source)?.toJS(source)) });
  const isEmpty = !isMap(source.contents);
  const document = isEmpty ? new Document({}, { schema: 'failsafe' }) : source;
  if (isEmpty)
    document.commentBefore = source.commentBefore ?? source.comment ?? introduction(restart);
  for (const [name, value] of Object.entries(options)) document.set(name, value);
  return document.toString({ lineWidth: 0 });
}
