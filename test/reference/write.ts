import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../architecture/project-files.ts';
import { referenceFile, referenceText } from './e2db-reference.ts';
import { referencePages } from './pages.ts';

for (const [path, render] of Object.entries({
  ...referencePages,
  [referenceFile]: referenceText,
})) {
  writeFileSync(join(projectDirectory, path), render());
}
