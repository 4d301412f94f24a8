import { isScalar, isSeq, parse, parseDocument } from 'yaml';
import type { HostEnvironment } from '../../../src/base/config/host-environment.ts';
import { loadConfig } from '../../../src/base/config/load-config.ts';
import { optionNames, options, variableOf } from '../../../src/base/config/options.ts';
import { redactedConfig } from '../../../src/base/config/redact.ts';
import { commonFlags } from '../../../src/cli/common-flags.ts';
import { readArguments } from '../../../src/cli/read-arguments.ts';
import type { SeededRandom } from '../../../src/tools/simulation/seeded-random.ts';
import type { Target } from '../fuzz.ts';

const secret = 'hunter2-hunter2';
const secretOptions = optionNames.filter((name) => 'secret' in options[name]);
const file = [
  'data-dir: /var/lib/e2d',
  'required-cluster-size: 3',
  'bootstrap-addrs:',
  '  - 10.0.0.1:7980',
  '  - "[2001:db8::7]"',
  'health-check-timeout: 1m30s',
  'etcd-extra-args: "--max-txn-ops=256 --metrics=extensive"',
  'snapshot-backup-url: s3://bucket/prefix',
  'client-addr: 127.0.0.1:2379',
  'verbose: yes',
  ...secretOptions.map((name) => `${name}: ${secret}`),
].join('\n');
const jsonFile =
  '{"host": "db1", "required-cluster-size": "3", "data-dir": "/x", "bootstrap-addrs": ["a", "b"]}';
const words = [
  '&a [',
  '*a',
  '<<: *a',
  '!!js/function x',
  '--- ',
  '? ',
  '- - - - ',
  '{{{{{{{{',
  '[[[[[[[[[[',
  '  '.repeat(50),
  ...optionNames.map((name) => `\n${name}: `),
];
const aliasBomb = [
  'a: &a ["x","x","x","x","x","x","x","x","x"]',
  ...'bcdefghi'.split('').map((name, at) => {
    const before = `*${'abcdefghi'[at]}`;
    return `${name}: &${name} [${Array(9).fill(before).join(',')}]`;
  }),
].join('\n');

function environment(files: string, env: Record<string, string>): HostEnvironment {
  return {
    env,
    cwd: '/work-folder',
    homeDir: '/home/somebody',
    userName: 'somebody',
    logGoesTo: 'other',
    readFile: (path) => Buffer.from(path === '/etc/e2d.yaml' ? files : ''),
    networkInterfaces: () => ({}),
    resolveHost: async () => ['10.0.0.9'],
    canListenOn: async () => true,
  };
}

async function load(
  args: readonly string[],
  env: Record<string, string>,
  text: string,
): Promise<void> {
  const line = readArguments(args, { ...options, ...commonFlags });
  const config = await loadConfig(line, environment(text, env));
  const redacted = JSON.stringify(redactedConfig(config));
  if (!redacted.includes(secret)) return;
  const cleaned = withoutSecretInOtherOptions(text);
  if (cleaned === null) throw new Error('a secret is shown');
  await load(args, env, cleaned);
}

/** A mutation can move the secret into an option that is rightly shown. Null if it has not. */
function withoutSecretInOtherOptions(text: string): string | null {
  const given = parse(text) ?? {};
  const cleaned = Object.entries(given).map(([name, value]) =>
    secretOptions.some((one) => one === name)
      ? [name, value]
      : [name, JSON.parse(JSON.stringify(value).replaceAll(secret, 'x'))],
  );
  const cleanedText = JSON.stringify(Object.fromEntries(cleaned));
  return cleanedText === JSON.stringify(given) ? null : cleanedText;
}

/** An error rightly quotes such an option's value. The file is then checked with another value. */
async function loadFile(text: string): Promise<void> {
  const loadText = (one: string) => load(['--config', '/etc/e2d.yaml'], {}, one);
  try {
    await loadText(text);
  } catch (error) {
    if (String(error).includes(secret)) return loadText(withOtherPlainValues(text));
    throw error;
  }
}

/**
 * Replaces the secret in one-line values of known options that are not secret. It stays after a
 * syntax error, under a misspelled name and in a line that is indented too far.
 */
function withOtherPlainValues(text: string): string {
  const document = parseDocument(text);
  if (document.errors.length > 0) return text;
  let result = text;
  const nodes = optionNames
    .filter((name) => !secretOptions.includes(name))
    .map((name) => document.get(name, true))
    .flatMap((node) => (isSeq(node) ? node.items : [node]));
  for (const node of nodes) {
    if (!isScalar(node) || !node.range) continue;
    const [start, end] = node.range;
    const value = text.slice(start, end);
    if (value.includes('\n') || secretOptions.some((one) => value.includes(one))) continue;
    const other = value.replaceAll(secret, 'x'.repeat(secret.length));
    result = result.slice(0, start) + other + result.slice(end);
  }
  return result;
}

const files: Target = {
  name: 'configuration files',
  corpus: [file, aliasBomb, jsonFile],
  words,
  secrets: [secret],
  maxMs: 1000,
  feed: (input) => loadFile(Buffer.from(input).toString('utf8')),
};

/** Values that every kind of option must handle. */
const values = [
  '10.0.0.1:7980',
  '[2001:db8::7]:1,db1.example',
  '1h30m',
  '1111111111111s',
  '0.5.5s',
  's3://bucket/x',
  '--max-txn-ops=256 "--a b"',
  'a-b-c',
  '3',
];

function textOf(input: Uint8Array): string {
  return Buffer.from(input).toString('utf8').replaceAll('\0', '');
}

const variables: Target = {
  name: 'configuration variables',
  corpus: values,
  words: ['1', '9', '.', ':', '"', "'", ',', ' ', 'm', 's'],
  secrets: [secret],
  maxMs: 500,
  feed(input, random: SeededRandom) {
    const text = textOf(input);
    const name = random.chance(0.1) ? text : variableOf(random.pick(optionNames));
    const secretVariable = variableOf(random.pick(secretOptions));
    return load([], { [name]: text, [secretVariable]: secret + text }, '');
  },
};

const flags: Target = {
  name: 'command lines',
  corpus: values,
  words: ['--', '-', '='],
  secrets: [secret],
  maxMs: 500,
  feed(input, random: SeededRandom) {
    const text = textOf(input);
    const name = random.pick(optionNames);
    const args = random.pick([[`--${name}`, text], [`--${name}=${text}`], [text], [`--${text}`]]);
    return load([...args, `--${random.pick(secretOptions)}`, secret + text], {}, '');
  },
};

export const configTargets: readonly Target[] = [files, variables, flags];
