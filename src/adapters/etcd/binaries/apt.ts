import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runBinary } from './run-binary.ts';

/** One stanza of apt's configuration: which archives a machine takes packages from. */
export interface AptSource {
  readonly uris: readonly string[];
  readonly suites: readonly string[];
  readonly components: readonly string[];
  /** The deb822 fields that configure trust in the archive (`Signed-By`, ...), copied verbatim. */
  readonly trust: Readonly<Record<string, string>>;
}

const trustFields = ['Signed-By', 'Trusted', 'Check-Valid-Until', 'Check-Date'];

/** Reads `*.sources` (deb822). Stanzas that are disabled or for source packages are left out. */
export function parseDeb822Sources(text: string): AptSource[] {
  const withoutComments = text.replaceAll(/^#.*\n?/gm, '');
  return withoutComments
    .split(/\n[ \t]*\n/)
    .map(fieldsOf)
    .filter((fields) => fields.get('enabled')?.toLowerCase() !== 'no')
    .filter((fields) => words(fields.get('types')).includes('deb'))
    .map((fields) => ({
      uris: words(fields.get('uris')),
      suites: words(fields.get('suites')),
      components: words(fields.get('components')),
      trust: trustOf(fields),
    }));
}

/** Parses `*.list`, with one `deb [option=value ...] uri suite component ...` per line. */
export function parseOneLineSources(text: string): AptSource[] {
  const sources: AptSource[] = [];
  for (const line of text.split('\n')) {
    const match = /^\s*deb\s+(?:\[([^\]]*)\]\s*)?(\S+)\s+(\S+)([^#]*)/.exec(line);
    if (match === null) continue;
    const [, options, uri = '', suite = '', components] = match;
    const fields = words(options).map((option): [string, string] => {
      const [name = '', ...value] = option.split('=');
      return [name.toLowerCase(), value.join('=').replaceAll(',', ' ')];
    });
    const trust = trustOf(new Map(fields));
    sources.push({ uris: [uri], suites: [suite], components: words(components), trust });
  }
  return sources;
}

/** Package lists of one component of one suite. */
interface AptSourceLine {
  readonly uri: string;
  readonly suite: string;
  readonly component: string;
  readonly trust: AptSource['trust'];
}

/** Writes deb822 for package lists only: no sources, icons or translations. */
export function formatSource(source: AptSourceLine): string {
  const fields = {
    Types: 'deb',
    URIs: source.uri,
    Suites: source.suite,
    Components: source.component,
    Targets: 'Packages',
    ...source.trust,
  };
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}`);
  return `${lines.join('\n')}\n`;
}

function fieldsOf(stanza: string): Map<string, string> {
  const fields = new Map<string, string>();
  for (const match of stanza.matchAll(/^([A-Za-z0-9-]+):[ \t]*(.*(?:\n[ \t].*)*)/gm)) {
    const [, name = '', value = ''] = match;
    fields.set(name.toLowerCase(), value.trimEnd());
  }
  return fields;
}

function trustOf(fields: ReadonlyMap<string, string>): Record<string, string> {
  const trust: Record<string, string> = {};
  for (const name of trustFields) {
    const value = fields.get(name.toLowerCase());
    if (value !== undefined) trust[name] = value;
  }
  return trust;
}

function words(text: string | undefined): string[] {
  return (text ?? '').split(/\s+/).filter((word) => word !== '');
}

/** A suite of the distribution that may offer etcd, and where its package lists come from. */
export interface AptSuite {
  readonly name: string;
  readonly sources: readonly AptSourceLine[];
}

const debianSuites = ['bullseye', 'bookworm', 'trixie', 'forky', 'sid'];
const debianAliases = ['oldstable', 'stable', 'testing', 'unstable'];
const ubuntuSuites = ['jammy', 'noble', 'plucky', 'questing', 'resolute', 'devel'];
const suiteSuffixes = ['updates', 'security', 'backports'];

/** Reads /etc/os-release. */
export function parseOsRelease(text: string): Map<string, string> {
  const values = new Map<string, string>();
  for (const [, name = '', value = ''] of text.matchAll(/^([A-Z_]+)=["']?([^"'\n]*)["']?$/gm)) {
    values.set(name, value);
  }
  return values;
}

/**
 * Returns the suites to search for etcd, in order: the machine's configured suites (with their
 * updates, security fixes and backports, if configured), then newer suites on the same mirror.
 * Vendor repositories may reuse the distribution's suite names, so mirrors that also offer updates
 * come first. Empty unless the machine is Debian-based.
 */
export function suitesToSearch(
  sources: readonly AptSource[],
  osRelease: ReadonlyMap<string, string>,
): AptSuite[] {
  const family = familyOf(osRelease);
  if (family === null) return [];
  const lines = sources
    .flatMap(({ uris, suites, trust }) =>
      uris.flatMap((uri) =>
        suites.map((suite) => ({ uri, suite, component: family.component, trust })),
      ),
    )
    .filter(isFirstOccurrence);
  const has = (uri: string, suite: string) =>
    lines.some((line) => line.uri === uri && line.suite === suite);
  const rank = ({ uri, suite }: AptSourceLine) => (has(uri, `${suite}-updates`) ? 0 : 1);
  return lines
    .filter(({ suite }) => family.baseSuites.has(suite))
    .sort((a, b) => rank(a) - rank(b))
    .flatMap((base) => {
      const suffixedNames = suiteSuffixes.map((suffix) => `${base.suite}-${suffix}`);
      const companionSuites = lines.filter(({ suite }) => suffixedNames.includes(suite));
      const newer = newerSuites(base.suite, family.orders, family.newest);
      return [
        { name: base.suite, sources: [base, ...companionSuites] },
        ...newer.map((suite) => ({ name: suite, sources: [{ ...base, suite }] })),
      ];
    });
}

interface Family {
  readonly component: string;
  /** The suites that a machine of this family may be installed from. */
  readonly baseSuites: ReadonlySet<string>;
  /** Lists of suites, older before newer. */
  readonly orders: readonly (readonly string[])[];
  /** The suites to try after one that is not in `orders`. */
  readonly newest: readonly string[];
}

function familyOf(osRelease: ReadonlyMap<string, string>): Family | null {
  const distroIds = `${osRelease.get('ID')} ${osRelease.get('ID_LIKE') ?? ''}`.split(' ');
  const codenames = ['VERSION_CODENAME', 'UBUNTU_CODENAME', 'DEBIAN_CODENAME']
    .map((name) => osRelease.get(name))
    .filter((codename) => codename !== undefined);
  if (distroIds.includes('ubuntu')) {
    const baseSuites = new Set(codenames);
    return { component: 'universe', baseSuites, orders: [ubuntuSuites], newest: ['devel'] };
  }
  if (!distroIds.includes('debian')) return null;
  const baseSuites = new Set([...codenames, 'sid', ...debianAliases]);
  const orders = [debianSuites, debianAliases];
  return { component: 'main', baseSuites, orders, newest: ['testing', 'unstable'] };
}

function newerSuites(
  suite: string,
  orders: Family['orders'],
  newest: Family['newest'],
): readonly string[] {
  const order = orders.find((names) => names.includes(suite));
  return order === undefined ? newest : order.slice(order.indexOf(suite) + 1);
}

function isFirstOccurrence(
  line: AptSourceLine,
  index: number,
  lines: readonly AptSourceLine[],
): boolean {
  const sameAs = (other: AptSourceLine) => other.uri === line.uri && other.suite === line.suite;
  return lines.findIndex(sameAs) === index;
}

/** Runs apt in private directories. It needs no root and does not change the machine's packages. */
export interface PrivateApt {
  /** Fetches the package lists; throws when the mirror has no such suite or cannot be reached. */
  update(): Promise<void>;
  /** Returns the available versions of each package, in the distribution's format. */
  versionsOf(packageNames: readonly string[]): Promise<string[][]>;
  /** Downloads `name=version` packages into a directory. */
  download(packages: readonly string[], dir: string): Promise<void>;
}

export interface PrivateAptOptions {
  /** A new directory, which the caller removes. */
  readonly dir: string;
  readonly sources: readonly AptSourceLine[];
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

const updateTimeoutMs = 60_000;
const downloadTimeoutMs = 240_000;
const lookupTimeoutMs = 30_000;

export async function createPrivateApt(options: PrivateAptOptions): Promise<PrivateApt> {
  const { dir, signal } = options;
  const config = await writeAptConfig(options);
  const env = { ...options.env, LC_ALL: 'C' };
  const run = (binary: string, args: readonly string[], timeoutMs: number, cwd = dir) =>
    runBinary(binary, { args: ['-c', config, ...args], env, signal, timeoutMs, cwd });
  return {
    async update() {
      // Indexing the lists takes seconds, and in a container apt does not keep the index.
      await run('apt-get', ['-q', '-o', 'pkgCacheFile::Generate=false', 'update'], updateTimeoutMs);
    },
    async versionsOf(packageNames) {
      const table = await run('apt-cache', ['madison', ...packageNames], lookupTimeoutMs);
      const rows = table.split('\n').map((row) => row.split('|').map((cell) => cell.trim()));
      return packageNames.map((wanted) =>
        rows.filter(([name]) => name === wanted).map(([, version = '']) => version),
      );
    },
    async download(packages, into) {
      await run('apt-get', ['-q', 'download', ...packages], downloadTimeoutMs, into);
    },
  };
}

/** Creates the directories and the configuration, which apt reads after the machine's own. */
async function writeAptConfig({ dir, sources }: PrivateAptOptions): Promise<string> {
  for (const directory of ['state/lists/partial', 'cache/archives/partial', 'sources']) {
    await mkdir(join(dir, directory), { recursive: true });
  }
  await writeFile(join(dir, 'sources', 'etcd.sources'), sources.map(formatSource).join('\n'));
  const settings = {
    'Dir::State': join(dir, 'state'),
    'Dir::State::status': '/dev/null',
    'Dir::Cache': join(dir, 'cache'),
    'Dir::Etc::sourcelist': '/dev/null',
    'Dir::Etc::sourceparts': join(dir, 'sources'),
    'Dir::Etc::preferencesparts': '/dev/null',
    'Acquire::Languages': 'none',
    'Acquire::Retries': '1',
    'Acquire::http::Timeout': '10',
    'Acquire::https::Timeout': '10',
    // Makes a failing mirror an error instead of a warning about stale lists.
    'APT::Update::Error-Mode': 'any',
    // When run as root, apt would switch to a user that cannot read this directory.
    'APT::Sandbox::User': 'root',
  };
  // The machine's hooks act on the machine's own package state.
  const hooks = ['Pre-Invoke', 'Post-Invoke', 'Post-Invoke-Success'];
  const lines = [
    ...hooks.map((hook) => `#clear APT::Update::${hook};`),
    ...Object.entries(settings).map(([name, value]) => `${name} "${value}";`),
  ];
  const config = join(dir, 'apt.conf');
  await writeFile(config, `${lines.join('\n')}\n`);
  return config;
}
