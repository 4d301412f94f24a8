/** The files that name the release's own addresses, which the repository cannot know. */
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ReleaseArch } from '../../adapters/etcd/binaries/release-checksums.ts';
import type { Plan } from './plan.ts';

const manifests = ['daemonset', 'static-pod', 'backup-deployment', 'backup-cronjob'];
/** A machine with only the single binary has no other source for these. */
const units = ['e2d.service', 'e2d-backup.service'];

/** Returns a file's text with replacements. Throws if one of them has nothing to replace. */
function filledIn(path: string, replacements: readonly (readonly [RegExp, string])[]): string {
  let text = readFileSync(path, 'utf8');
  for (const [pattern, value] of replacements) {
    if (text.search(pattern) < 0) throw new Error(`${path} no longer contains ${pattern}.`);
    text = text.replace(pattern, value);
  }
  return text;
}

/** Returns the Kubernetes manifests and the systemd units by file name. */
export function deploymentFiles(source: string, { image, version }: Plan): Record<string, string> {
  const fill = (name: string) =>
    filledIn(join(source, 'docs/deploy', name), [
      [/^# Replace IMAGE .*\n/m, ''],
      [/image: IMAGE$/gm, `image: ${image}:${version}`],
    ]);
  return Object.fromEntries([
    ...manifests.map((name) => [`${name}.yaml`, fill(`${name}.yaml`)]),
    ...units.map((name) => [name, readFileSync(join(source, 'docs/deploy', name), 'utf8')]),
  ]);
}

/** Copies a chart into a new directory, with the released image as its default. */
export function copyChart(
  directory: string,
  target: string,
  { image, version, repository }: Plan,
): void {
  cpSync(directory, target, { recursive: true });
  const [values, chart] = [join(target, 'values.yaml'), join(target, 'Chart.yaml')];
  const defaults = filledIn(values, [
    [/(docs\/\S+) in e2d's repository\./, `at ${repository}/blob/v${version}/$1`],
    [/^ {2}repository: ""$/m, `  repository: "${image}"`],
    [/^ {2}tag: ""$/m, `  tag: "${version}"`],
  ]);
  writeFileSync(values, defaults);
  writeFileSync(chart, filledIn(chart, [[/^version: .*/m, `version: ${version}`]]));
  // GitHub's registry links a package to the repository that it names as its source.
  appendFileSync(
    chart,
    `appVersion: "${version}"\nhome: ${repository}\nsources: ["${repository}"]\n`,
  );
}

/** The script contains the checksums, so whoever trusts it need not trust the binary's server. */
export function installScript(
  source: string,
  { downloads }: Pick<Plan, 'downloads'>,
  sha256Of: (arch: ReleaseArch) => string,
): string {
  return filledIn(join(source, 'src/packaging/release/install.sh'), [
    [/@DOWNLOADS@/, downloads],
    [/@AMD64_SHA256@/, sha256Of('amd64')],
    [/@ARM64_SHA256@/, sha256Of('arm64')],
  ]);
}
