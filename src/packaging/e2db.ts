import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { writeFiles } from './program.ts';
import { projectRoot, readPackageMetadata } from './project.ts';

function manifest(): string {
  const { version, license, engines, optionalDependencies } = readPackageMetadata();
  // Version ranges let an application share one copy of RxJS and gRPC with e2db.
  const ranges = Object.entries(optionalDependencies).map(([name, exact]) => [name, `^${exact}`]);
  const fields = {
    name: 'e2db',
    version,
    description: 'Typed tables on etcd',
    license,
    type: 'module',
    private: true,
    engines,
    types: './dist/index.d.ts',
    exports: {
      '.': { types: './dist/index.d.ts', default: './dist/index.js' },
      './package.json': './package.json',
    },
    dependencies: Object.fromEntries(ranges),
  };
  return `${JSON.stringify(fields, null, 2)}\n`;
}

/** Returns the introduction of e2db's README, without links to files that the package lacks. */
function readme(): string {
  const [introduction] = readFileSync(join(projectRoot, 'src/e2db/README.md'), 'utf8').split(
    '\n[Tutorial]',
  );
  const text = `${introduction}\nThe manual is in \`docs/e2db\` of the e2d repository.\n`;
  return text.replaceAll("'e2d/e2db'", "'e2db'").replaceAll(/\[([^\]]+)\]\(\.[^)]+\)/g, '$1');
}

/** `npm run build:e2db [-- DIRECTORY]` packs e2db for applications that do not need the daemon. */
const [target = projectRoot] = process.argv.slice(2);
const directory = mkdtempSync(join(tmpdir(), 'e2db-npm-'));
try {
  cpSync(join(projectRoot, 'dist/e2db'), join(directory, 'dist'), { recursive: true });
  cpSync(join(projectRoot, 'LICENSE'), join(directory, 'LICENSE'));
  writeFiles(directory, { 'package.json': manifest(), 'README.md': readme() });
  const options = ['--silent', '--pack-destination', resolve(target)];
  execFileSync('npm', ['pack', ...options], { cwd: directory, stdio: 'inherit' });
} finally {
  rmSync(directory, { recursive: true });
}
