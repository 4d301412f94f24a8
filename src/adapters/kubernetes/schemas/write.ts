/**
 * `npm run kubernetes-schemas -- v0.37.2` rewrites table.ts from that release of Kubernetes' Go
 * modules, and then decodes the sample of every kind that comes with them. It needs Go.
 *
 * The .proto files give the wire types. The JSON names, and whether a field is inlined or left out
 * when empty, are only in the tags of the Go structs.
 */
import { deepStrictEqual } from 'node:assert';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import protobuf from 'protobufjs';
import { z } from 'zod';

/** Types that need no schema of their own. protobuf.ts converts each of them. */
const SIMPLE_TYPES: Readonly<Record<string, string>> = {
  string: 'string',
  bytes: 'bytes',
  bool: 'bool',
  int32: 'int',
  int64: 'int',
  Time: 'time',
  MicroTime: 'microtime',
  Quantity: 'quantity',
  IntOrString: 'intOrString',
  FieldsV1: 'json',
  RawExtension: 'json',
  ExtraValue: 'strings',
  AttestationValue: 'strings',
};

interface GoPackage {
  readonly apiVersion: string;
  readonly source: string;
}

function download(module: string): string {
  const options = { cwd: tmpdir(), encoding: 'utf8' } as const;
  const answer = execFileSync('go', ['mod', 'download', '-json', module], options);
  return z.object({ Dir: z.string() }).parse(JSON.parse(answer)).Dir;
}

/** Adds the .proto files of a module to `root`, and returns the Go source of each package. */
function load(directory: string, root: protobuf.Root): [string, GoPackage][] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('generated.proto') && !path.includes('testapigroup'))
    .map((path) => {
      const packageDir = dirname(join(directory, path));
      const parsed = protobuf.parse(readFileSync(join(directory, path), 'utf8'), root);
      const source = readdirSync(packageDir)
        .filter((name) => name.endsWith('.go') && !/generated|_test/.test(name))
        .map((name) => readFileSync(join(packageDir, name), 'utf8'))
        .join('\n');
      const group = /GroupName = "(.*)"/.exec(source)?.[1];
      const version = parsed.package?.split('.').at(-1) ?? '';
      const apiVersion = group ? `${group}/${version}` : version;
      return [`.${parsed.package}`, { apiVersion, source }];
    });
}

function packageOf(type: protobuf.Type): GoPackage {
  const found = packages.get(type.parent?.fullName ?? '');
  if (found === undefined) throw new Error(`${type.fullName} has no Go package`);
  return found;
}

function nameOf(type: protobuf.Type): string {
  return `${packageOf(type).apiVersion}.${type.name}`;
}

function structOf(type: protobuf.Type): string {
  // An alpha version may define a type as that of v1 in the same group.
  if (packageOf(type).source.includes(`\ntype ${type.name} v1.${type.name}\n`)) {
    return structOf(root.lookupType(`${type.parent?.parent?.fullName}.v1.${type.name}`));
  }
  const struct = new RegExp(`^type ${type.name} struct ?\\{(\\}|[^]*?^\\})`, 'm');
  return struct.exec(packageOf(type).source)?.[1]?.replace(/^\s*\/\/.*$/gm, '') ?? '';
}

function isKind(type: protobuf.Type): boolean {
  const hasMetadata = type.fieldsArray.some((field) => field.type.endsWith('.ObjectMeta'));
  return hasMetadata && structOf(type).includes('TypeMeta');
}

/** Returns the message in a field, unless it is one of the simple types. */
function messageIn(field: protobuf.Field): protobuf.Type | undefined {
  const type = field.resolve().resolvedType;
  return type instanceof protobuf.Type && !(type.name in SIMPLE_TYPES) ? type : undefined;
}

/** Describes a field in the format that lookup.ts reads. */
function describe(field: protobuf.Field, parent: protobuf.Type): string {
  const tagged = new RegExp(`^(.*)\`(.*protobuf:"\\w+,${field.id}[,"].*)\``, 'm');
  const [, declaration = '', tags = ''] = tagged.exec(structOf(parent)) ?? [];
  const [name, ...options] = /json:"(.*?)"/.exec(tags)?.[1]?.split(',') ?? [];
  const message = messageIn(field);
  const type = message
    ? nameOf(message).replace(new RegExp(`^${packageOf(parent).apiVersion}\\.`), '.')
    : SIMPLE_TYPES[field.resolvedType?.name ?? field.type];
  if (name === undefined || type === undefined) throw new Error(`cannot read ${field.fullName}`);
  const shape = field.map ? '{}' : field.repeated ? '[]' : '';
  const isPointer = declaration.includes('*');
  let mark = '';
  if (options.includes('omitzero')) mark = isPointer || shape !== '' ? '' : '?';
  else if (!options.includes('omitempty')) mark = isPointer || shape || type === 'bytes' ? '!' : '';
  else if (!isPointer && shape === '' && field.resolvedType === null) mark = '?';
  return `${field.id}:${name}${mark}:${shape}${type}`;
}

function typesIn(namespace: protobuf.ReflectionObject): protobuf.Type[] {
  if (namespace instanceof protobuf.Type) return [namespace];
  return namespace instanceof protobuf.Namespace ? namespace.nestedArray.flatMap(typesIn) : [];
}

function tableOf(root: protobuf.Root): string {
  const types = new Set(typesIn(root).filter(isKind));
  const lines: string[] = [];
  // The loop also visits the types that it adds.
  for (const type of types) {
    for (const message of type.fieldsArray.flatMap((field) => messageIn(field) ?? [])) {
      types.add(message);
    }
    lines.push([nameOf(type), ...type.fieldsArray.map((field) => describe(field, type))].join(' '));
  }
  return lines.sort().join('\n');
}

/** Compares the decoder with Kubernetes' own JSON for each sample, and returns their number. */
async function checkSamples(directory: string): Promise<number> {
  const { decodeKubernetesValue } = await import('../decode.ts');
  let count = 0;
  for (const name of readdirSync(directory).filter((file) => file.endsWith('.pb'))) {
    const expected = JSON.parse(readFileSync(join(directory, name.replace(/pb$/, 'json')), 'utf8'));
    if (expected.metadata?.name === undefined) continue;
    const decoded = await decodeKubernetesValue(readFileSync(join(directory, name)));
    deepStrictEqual(decoded, { kind: 'object', object: expected });
    count += 1;
  }
  return count;
}

const release = z.string('Pass a release such as v0.37.2').parse(process.argv[2]);
const api = download(`k8s.io/api@${release}`);
const root = new protobuf.Root();
const packages = new Map(
  [api, download(`k8s.io/apimachinery@${release}`)].flatMap((module) => load(module, root)),
);
writeFileSync(
  join(import.meta.dirname, 'table.ts'),
  `/*!
 * Derived from k8s.io/api and k8s.io/apimachinery ${release}.
 * Copyright The Kubernetes Authors. Licensed under the Apache License, Version 2.0.
 */

/** Written by \`npm run kubernetes-schemas\`. lookup.ts describes the format. */
export const TABLE: string = \`${tableOf(root)}\`;
`,
);
process.stdout.write(`${await checkSamples(join(api, 'testdata/HEAD'))} samples match.\n`);
