// Unpacks incident bundles into their event logs, and shows the rest of their content.

import {
  BadBundle,
  type Bundle,
  type BundleNode,
  etcdLogText,
  readBundle,
  startsAsBundle,
} from './bundle-format.ts';
import { byId, element } from './elements.ts';
import { showProblem } from './problems.ts';

/** Replaces each bundle with the event logs in it. Other files are returned unchanged. */
export async function unpackBundles(files: readonly File[]): Promise<readonly File[]> {
  hideBundles();
  const logs: File[][] = [];
  for (const file of files) {
    try {
      logs.push((await startsAsBundle(chunksOf(file))) ? await unpack(file) : [file]);
    } catch (problem) {
      if (!(problem instanceof BadBundle)) throw problem;
      showProblem(problem.message);
    }
  }
  return logs.flat();
}

export function hideBundles(): void {
  byId('bundles').replaceChildren();
}

async function unpack(file: File): Promise<File[]> {
  const bundle = await readBundle(file.name, chunksOf(file));
  byId('bundles').append(bundleSection(file.name, bundle));
  return bundle.nodes.flatMap(({ name: node, segments }) =>
    segments.map(({ name, content }) => new File([content.slice()], `${node}/${name}`)),
  );
}

async function* chunksOf(file: File): AsyncGenerator<Uint8Array> {
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  const isGzipped = first === 0x1f && second === 0x8b;
  const stream = file.stream();
  const plain = isGzipped ? stream.pipeThrough(new DecompressionStream('gzip')) : stream;
  const reader = plain.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    await reader.cancel();
  }
}

function bundleSection(name: string, { header, nodes }: Bundle): HTMLElement {
  return element(
    'section.bundle',
    element('h2', `Incident bundle ${name}, collected ${header.createdAt}`),
    nodes.map(nodeSummary),
  );
}

function nodeSummary({ name, headline, warnings, status, config, etcdLog }: BundleNode) {
  const logText = () => etcdLog.map((line) => `${line.ts ?? ''} ${etcdLogText(line)}`).join('\n');
  return [
    element('p', element('strong', name), `: ${headline ?? 'no status'}`),
    warnings.map((warning) => element('p.warning', `Warning: ${warning}`)),
    status ? collapsed(`Status of ${name}`, () => JSON.stringify(status, null, 2)) : null,
    config ? collapsed(`Configuration of ${name}`, () => JSON.stringify(config, null, 2)) : null,
    etcdLog.length > 0 ? collapsed(`etcd log of ${name}`, logText) : null,
  ];
}

/** The text can be long, so it is built only when the user opens it. */
function collapsed(title: string, text: () => string): HTMLElement {
  const body = element('pre', { tabindex: 0 });
  const ontoggle = () => body.replaceChildren(text());
  return element('details', { ontoggle }, element('summary', title), body);
}
