/** Regenerates `visualizations/` from the chart registry. Run it with `npm run visualize`. */
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { charts } from '../../../machines/index.ts';
import { generateFiles } from './files.ts';

const directory = new URL('../../../visualizations/', import.meta.url);

const files = await generateFiles(charts);
await mkdir(directory, { recursive: true });
const stale = (await readdir(directory)).filter((name) => !files.has(name));
await Promise.all(stale.map((name) => rm(new URL(name, directory))));
await Promise.all([...files].map(([name, text]) => writeFile(new URL(name, directory), text)));
process.stdout.write(`visualizations/: ${files.size} files written, ${stale.length} removed\n`);
