// `npm run check:shell`. It is not part of `npm test`, because ShellCheck is not an npm package.
import { spawnSync } from 'node:child_process';
import { projectDirectory } from './project-files.ts';
import { shellScripts } from './shell-scripts.ts';

const { status, error } = spawnSync('shellcheck', shellScripts(), {
  cwd: projectDirectory,
  stdio: 'inherit',
});
if (error !== undefined) {
  console.error(`Cannot run ShellCheck: ${error.message}. Run "apt-get install shellcheck".`);
}
process.exitCode = status ?? 1;
