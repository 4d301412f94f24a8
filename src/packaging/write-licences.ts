import { licences, licencesFile } from './licences.ts';
import { writeFiles } from './program.ts';
import { projectRoot } from './project.ts';

writeFiles(projectRoot, { [licencesFile]: licences() });
