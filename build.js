/**
 * `npm run build`: bundles e2d and its dependencies into a few files, because resolving and linking
 * many modules dominates the startup time. `npm run check` does the type checking.
 */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { rolldown } from 'rolldown';

const root = import.meta.dirname;
const folder = join(root, 'dist/src/cli');

const shortCommands = ['help', 'status/status', 'status/metrics', 'commands/version'].map(
  (name) => `cli/${name}`,
);
/** These need neither the statecharts nor the log, which take most of a node's time to load. */
const otherCommands = [
  ...['adopt/adopt', 'adopt/release', 'ctl/ctl', 'reset/reset', 'restore/manual-restore'],
  ...['cluster/defrag', 'cluster/edit', 'cluster/restart', 'cluster/switchover', 'cluster/pause'],
  ...['etcd/auth', 'etcd/install', 'etcd/local-backup', 'pki/issue', 'pki/renew', 'pki/rotate'],
  ...['pki/status', 'restore/recover', 'restore/restore', 'snapshot/get', 'snapshot/list'],
  ...['snapshot/prune', 'snapshot/restore-keys', 'snapshot/save', 'snapshot/verify', 'undo/undo'],
].map((name) => `cli/${name}`);
const node = ['cli/commands/run', 'base/log/create-log', 'node/run'];
const peers = ['cluster/peers/real-peers', 'adapters/discovery/finder'];

/**
 * Each chunk holds the modules that every one of its lists imports, except those in an earlier
 * chunk. `shared` keeps a node from loading the short commands, and the `common` chunks keep the
 * other commands from loading the whole node.
 */
const chunks = {
  'command-line': [['cli/run-cli']],
  shared: [shortCommands, [...node, ...peers]],
  'short-commands': [shortCommands],
  common: [[...otherCommands, 'cluster/disk/missing-disk', 'node/last-exit'], node],
  node: [node],
  peers: [peers],
  'backup-common': [otherCommands, ['node/backup-code']],
  backup: [['node/backup-code']],
  'etcd-client': [['adapters/etcd/client/vendor']],
};

/** @returns {import('rolldown').CodeSplittingGroup[]} */
function chunkGroups() {
  return Object.entries(chunks).map(([name, lists], index) => {
    /** @type {Set<string>[] | undefined} */
    let imported;
    return {
      debugName: name,
      priority: 100 - index,
      name(id, graph) {
        imported ??= lists.map((list) => {
          const ids = new Set(list.map((path) => join(root, 'src', `${path}.ts`)));
          for (const one of ids) {
            for (const next of graph.getModuleInfo(one)?.importedIds ?? []) ids.add(next);
          }
          return ids;
        });
        return imported.every((ids) => ids.has(id)) ? name : null;
      },
    };
  });
}

/** Inlines etcd3's parsed .proto files, which it would otherwise find and parse at every start. */
const parsedProtocol = {
  name: 'parsed-protocol',
  transform: {
    filter: { id: /\/etcd3\/lib\/connection-pool\.js$/ },
    /** @param {string} code @param {string} file */
    handler(code, file) {
      const call = /loadSync\)\(`[^`]+rpc\.proto`/;
      if (!call.test(code)) throw new Error(`${file} no longer loads rpc.proto as it did`);
      const loader = createRequire(file).resolve('@grpc/proto-loader');
      const { Root } = createRequire(loader)('protobufjs');
      const proto = join(dirname(file), '../proto/rpc.proto');
      const protocol = JSON.stringify(new Root().loadSync(proto, { keepCase: true }));
      return { code: code.replace(call, () => `fromJSON)(${protocol}`), map: null };
    },
  },
};

/**
 * Removes the message descriptors that gRPC's loader builds for server reflection. e2d does not use
 * them, and they take a tenth of the startup time.
 */
const withoutReflection = {
  name: 'without-reflection',
  transform: {
    filter: { id: /\/@grpc\/proto-loader\/build\/src\/index\.js$/ },
    /** @param {string} code @param {string} file */
    handler(code, file) {
      const described = [
        ['require("protobufjs/ext/descriptor")', '{}'],
        ["const messageDescriptor = message.toDescriptor('proto3');", ''],
        ['messageDescriptor.$type.toObject(messageDescriptor, descriptorOptions)', '{}'],
        ["const enumDescriptor = enumType.toDescriptor('proto3');", ''],
        ['enumDescriptor.$type.toObject(enumDescriptor, descriptorOptions)', '{}'],
        ["root.toDescriptor('proto3').file", '[]'],
        ['(0, util_1.addCommonProtos)();', ''],
      ];
      return {
        code: described.reduce((text, [from = '', to = '']) => {
          if (!text.includes(from)) throw new Error(`${file} no longer has ${from}`);
          return text.replace(from, to);
        }, code),
        map: null,
      };
    },
  },
};

/** The commit that identifies this build in the event log, or null if git is unavailable. */
function commit() {
  if (process.env['REVISION']) return process.env['REVISION'];
  const options = /** @type {const} */ ({ cwd: root, encoding: 'utf8', stdio: 'pipe' });
  try {
    return execFileSync('git', ['describe', '--always', '--dirty'], options).trim();
  } catch {
    return null;
  }
}

/** The hash of all charts. Computing it at run time would slow down every start. */
async function chartHash() {
  const bundled = await rolldown({
    input: 'src/node/chart-hash.ts',
    cwd: root,
    platform: 'node',
    tsconfig: false,
  });
  const { output } = await bundled.generate({ format: 'esm' });
  const made = await import(`data:text/javascript,${encodeURIComponent(output[0].code)}`);
  return made.ownChartHash();
}

async function bundle() {
  const define = {
    commitOfBuild: JSON.stringify(commit()),
    chartHashOfBuild: JSON.stringify(await chartHash()),
  };
  const bundled = await rolldown({
    input: {
      main: 'src/cli/main.ts',
      'code-cache': 'src/cli/code-cache.ts',
      'campaign-worker': 'src/tools/simulation/campaign-worker.ts',
    },
    cwd: root,
    platform: 'node',
    tsconfig: false,
    resolve: {
      // The bundle names its modules, and must be the same if `node_modules` is a link.
      symlinks: false,
      alias: {
        // The build that RxJS exports for Node.js cannot be tree-shaken.
        rxjs: join(root, 'node_modules/rxjs/dist/esm/index.js'),
        // `debug` imports this if it is installed, but only dev tools depend on it.
        'supports-color': false,
        // pino needs this only for transports in worker threads, which e2d does not use.
        'thread-stream': false,
      },
    },
    transform: { define },
    plugins: [parsedProtocol, withoutReflection],
  });
  const { output } = await bundled.generate({
    dir: folder,
    // V8's code cache can be used with CommonJS, but not with ES modules.
    format: 'cjs',
    comments: { legal: true, annotation: false, jsdoc: false },
    sourcemap: true,
    // Minifying saves a fifth of what a start loads. Functions keep their names.
    minify: {
      mangle: { keepNames: true },
      compress: { keepNames: { function: true, class: true } },
      codegen: { removeWhitespace: false },
    },
    entryFileNames: '[name].cjs',
    codeSplitting: { groups: chunkGroups() },
    chunkFileNames: '[name]-[hash].cjs',
  });
  return new Map(
    output.map((file) => [file.fileName, file.type === 'chunk' ? ascii(file.code) : file.source]),
  );
}

/** Bundles the e2db library. npm installs its dependencies, because its types refer to theirs. */
async function bundleLibrary() {
  const bundled = await rolldown({
    input: 'src/e2db/index.ts',
    cwd: root,
    platform: 'node',
    tsconfig: false,
    external: [/^@grpc\//, 'etcd3', 'rxjs'],
  });
  await bundled.write({ dir: join(root, 'dist/e2db'), format: 'esm', sourcemap: true });
}

/**
 * Builds the web page of `e2d inspect --web`: one script, and the static files unchanged.
 * The server offers every file in the output directory, so stale ones are removed.
 */
async function buildPage() {
  const source = join(root, 'src/tools/inspect-page/page');
  const target = join(root, 'dist/inspect-page');
  const bundled = await rolldown({
    input: join(source, 'main.ts'),
    cwd: root,
    platform: 'browser',
    tsconfig: false,
  });
  const { output } = await bundled.generate({ format: 'esm' });
  const pageFiles = new Map(output.map(({ fileName, code }) => [fileName, code]));
  for (const name of await readdir(source)) {
    if (/\.(html|css|svg)$/.test(name)) pageFiles.set(name, await readFile(join(source, name)));
  }
  await mkdir(target, { recursive: true });
  for (const [name, content] of pageFiles) await writeAtomically(join(target, name), content);
  const stale = (await readdir(target)).filter((name) => !pageFiles.has(name));
  await Promise.all(stale.map((name) => rm(join(target, name), { recursive: true, force: true })));
}

/** Builds the script and the style that `e2d usage --html` copies into its page. */
async function buildUsagePage() {
  const source = join(root, 'src/tools/usage-page/page');
  const target = join(root, 'dist/usage-page');
  const bundled = await rolldown({
    input: join(source, 'main.ts'),
    cwd: root,
    platform: 'browser',
    tsconfig: false,
    transform: { define: { 'process.env.NODE_ENV': '"production"' } },
  });
  const { output } = await bundled.generate({ format: 'iife', minify: true });
  const [{ code }] = output;
  if (/<\/script|<!--/i.test(code)) throw new Error('The script would end its own element');
  // The page is passed on without e2d's licence file, so it has the libraries' notices itself.
  const notices = await Promise.all(
    ['echarts/NOTICE', 'echarts/LICENSE', 'echarts/licenses/LICENSE-d3', 'zrender/LICENSE'].map(
      (path) => readFile(join(root, 'node_modules', path), 'utf8'),
    ),
  );
  const comment = notices.join('\n').replaceAll('\r', '').replaceAll('*/', '* /');
  await mkdir(target, { recursive: true });
  await writeAtomically(join(target, 'main.js'), `/*\n${comment}*/\n${code}`);
  await writeAtomically(join(target, 'style.css'), await readFile(join(source, 'style.css')));
}

/**
 * An e2d that starts during a build must never read a partly written file.
 * @param {string} path
 * @param {string | Uint8Array} content
 */
async function writeAtomically(path, content) {
  const temporary = join(root, 'dist', `${randomUUID()}.tmp`);
  await writeFile(temporary, content);
  await rename(temporary, path);
}

/** Escapes non-ASCII text: one character outside Latin-1 doubles V8's memory for a source file. */
function ascii(/** @type {string} */ code) {
  return code.replace(
    /[\u0080-\uffff]/g,
    (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Keeps the files of the previous build, because a running e2d may still load them. */
async function removeOld(/** @type {readonly string[]} */ names) {
  const list = join(root, 'dist/files.json');
  const before = await readFile(list, 'utf8').then(JSON.parse, () => []);
  if (String(before) === String(names)) return;
  const old = (await readdir(folder)).filter((name) => ![...names, ...before].includes(name));
  await Promise.all(old.map((name) => rm(join(folder, name), { recursive: true, force: true })));
  await writeFile(list, JSON.stringify(names));
}

/** Keeps source maps and the files of the previous build out of the npm package. */
function writeNpmIgnore(/** @type {readonly string[]} */ names) {
  const packed = names.filter((name) => !name.includes('.map')).map((name) => `!${name}\n`);
  return writeAtomically(join(folder, '.npmignore'), `*\n${packed.join('')}`);
}

const program = `#!/usr/bin/env node
import { createRequire } from 'node:module';

createRequire(import.meta.url)('./code-cache.cjs').load('main.cjs');
`;

const lazyChunk = /^(authority|backup|backup-common|etcd-client|short-commands)-.{8}\.cjs$/;

/** Runs the startup code that needs no etcd, and saves V8's code cache. */
const warmUp = (/** @type {readonly string[]} */ names) => `
const { keepCode, load } = require('./code-cache.cjs');
process.on('exit', keepCode);
process.argv = [process.execPath, 'main.js', 'simulate', '--seed', '7'];
load('main.cjs');
${JSON.stringify(names.filter((name) => lazyChunk.test(name)))}.forEach(load);
`;

await mkdir(folder, { recursive: true });
const [written] = await Promise.all([bundle(), bundleLibrary(), buildPage(), buildUsagePage()]);
written.set('main.js', program);
// Write the entry points last, so that the chunks they load already exist.
for (const [name, content] of [...written].reverse()) {
  await writeAtomically(join(folder, name), content);
}
const names = [...written.keys()];
const code = names.map((name) => `${name}.${process.versions.modules}.${process.arch}.code`);
await removeOld([...names, ...code]);
await writeNpmIgnore([...names, ...code]);
// A code cache left by the previous build would change the one that V8 generates now.
await Promise.all(code.map((name) => rm(join(folder, name), { force: true })));
// V8 accepts a code cache only with the options that it was generated with.
execFileSync(process.execPath, [...process.execArgv, '--eval', warmUp(names)], {
  cwd: folder,
  stdio: 'ignore',
});
