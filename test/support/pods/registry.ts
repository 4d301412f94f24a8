/** A read-only image registry. It has one file for each blob, and one for each image's manifest. */
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  createReadStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
} from 'node:fs';
import { createServer, type Server } from 'node:http';
import { basename, join } from 'node:path';
import { podsPath } from './layout.ts';

const manifestType = 'application/vnd.docker.distribution.manifest.v2+json';

const blobPath = (hash: string) => podsPath('images/blobs', hash);
const manifestPath = (image: string) => podsPath('images/manifests', basename(image));
const hashOf = (file: string) => createHash('sha256').update(readFileSync(file)).digest('hex');

export function isPublished(image: string): boolean {
  return existsSync(manifestPath(image));
}

export function countPublished(): number {
  return existsSync(manifestPath('')) ? readdirSync(manifestPath('')).length : 0;
}

/** Publishes an image from the directory that `buildah push IMAGE dir:DIRECTORY` wrote. */
export function publishDirectory(image: string, directory: string): void {
  for (const path of [blobPath(''), manifestPath('')]) mkdirSync(path, { recursive: true });
  const manifest = join(directory, 'manifest.json');
  copyFileSync(manifest, join(directory, hashOf(manifest)));
  for (const name of readdirSync(directory).filter((name) => /^[0-9a-f]{64}$/.test(name))) {
    renameSync(join(directory, name), blobPath(name));
  }
  renameSync(manifest, manifestPath(image));
}

export function createRegistry(): Server {
  return createServer(({ method, url = '' }, response) => {
    const route = /^\/v2\/([\w-]+)\/(manifests|blobs)\/(sha256:)?(\w[\w.-]*)/;
    const [, name, kind, isDigest, reference = ''] = route.exec(url) ?? [];
    const file = isDigest ? blobPath(reference) : manifestPath(`${name}:${reference}`);
    if (!existsSync(file)) return void response.writeHead(404).end();
    response.writeHead(200, {
      'content-length': statSync(file).size,
      'content-type': kind === 'blobs' ? 'application/octet-stream' : manifestType,
      'docker-content-digest': `sha256:${isDigest ? reference : hashOf(file)}`,
    });
    if (method === 'HEAD') response.end();
    else createReadStream(file).pipe(response);
  });
}
