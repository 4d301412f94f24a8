import { projectFiles, readProjectFile } from './project-files.ts';

const shellShebang = /^#!.*\b(ba|da)?sh\b/;

/** Lists the shell scripts outside of fixtures. Many have no extension, only a shebang. */
export function shellScripts(): readonly string[] {
  return projectFiles()
    .filter((path) => !path.startsWith('test/fixtures/'))
    .filter((path) => /\.(ba)?sh$/.test(path) || shellShebang.test(readProjectFile(path)));
}
