/**
 * Exits with 0 if `node_modules` matches the lockfile, so that `npm run setup` can skip `npm ci`.
 * This is JavaScript because it runs before any package is installed.
 */
import { existsSync, readFileSync } from 'node:fs';

const packagesIn = (path) =>
  existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')).packages : {};

// npm writes this file at the end of each installation.
const installed = packagesIn('node_modules/.package-lock.json');
const matches = Object.entries(packagesIn('package-lock.json')).every(
  ([path, { version, dev, optional }]) =>
    // Optional parts of dev tools are binaries, most of them for other platforms.
    path === '' || (dev && optional) || installed[path]?.version === version,
);
process.exitCode = matches ? 0 : 1;
