import { resolve } from 'node:path';
import { textOf } from '../errors/e2d-error.ts';
import { decodeText, TooLarge } from '../files/text.ts';
import { type ChosenFile, chooseConfigFile } from './choose-config-file.ts';
import type { HostEnvironment } from './host-environment.ts';
import { hasNodeData } from './node-data.ts';
import { codeGenerationProblem } from './node-runtime.ts';
import type { OptionValues } from './options.ts';
import { resolvePaths } from './paths.ts';
import {
  createFindings,
  type MutableFindings,
  maxConfigLength,
  type RawOption,
  type ToleratedProblem,
} from './raw-values.ts';
import { checkRetention } from './retention-rules.ts';
import { withShadowDefaults } from './shadow.ts';
import { type Reading, readValues } from './values.ts';
import { fromVariables } from './variables.ts';

export interface LoadedOptions extends Omit<Reading, 'findings'> {
  /** The absolute path of the config file, or null if none was read. */
  readonly file: string | null;
}

interface LoadRequest {
  readonly findings: MutableFindings;
  readonly isOfNode: boolean;
  readonly hidesFileLocation?: boolean;
}

/** Reads the options. Precedence: flag, `E2D_*` variable, config file, default. */
export async function loadOptions(
  flags: readonly RawOption[],
  environment: HostEnvironment,
  { findings, isOfNode, hidesFileLocation = false }: LoadRequest,
): Promise<LoadedOptions> {
  const runtimeProblem = codeGenerationProblem();
  if (runtimeProblem !== null) findings.tolerated.push(runtimeProblem);
  const variables = fromVariables(environment.env, findings);
  const chosen = chooseConfigFile({ flags, variables }, findings);
  const shouldRead = chosen !== null && (isOfNode || !chosen.isOwn);
  const bytes = shouldRead ? readFile(chosen, environment, findings) : null;
  const overrides = [...flags, ...variables];
  const read = (file: readonly RawOption[], fileFindings: MutableFindings): Reading => {
    const isInUse = ({ option }: { option: string }) =>
      overrides.every((one) => one.option !== option);
    const result = { ...fileFindings, tolerated: fileFindings.tolerated.filter(isInUse) };
    const given = readValues([flags, variables, file], result);
    const values = withShadowDefaults(checkRetention(given, result), given.origins);
    const tolerated = result.tolerated.map((one) => withDataLocation(one, values, environment));
    return { ...given, values, findings: { ...result, tolerated } };
  };
  const file = chosen && bytes && { ...chosen, bytes, path: resolve(environment.cwd, chosen.path) };
  const reading = file
    ? await readText({ ...file, hidesFileLocation }, read, environment)
    : read([], createFindings());
  findings.problems.push(...reading.findings.problems);
  findings.warnings.push(...reading.findings.warnings);
  findings.tolerated.push(...reading.findings.tolerated);
  return { ...reading, file: file?.path ?? null };
}

/** An operator who only corrects the path would start the node without its data. */
function withDataLocation(
  tolerated: ToleratedProblem,
  values: OptionValues,
  environment: HostEnvironment,
): ToleratedProblem {
  const paths = resolvePaths(values, environment);
  const used = { 'data-dir': paths.dataDir, 'state-dir': paths.stateDir }[tolerated.option];
  if (used === undefined || !hasNodeData(paths, environment)) return tolerated;
  const problem =
    `${tolerated.problem} This node's files are in ${used}. To keep them, set exactly that path, or ` +
    'stop e2d and etcd and move the directory first.';
  return { ...tolerated, problem };
}

function readFile(
  { path, origin, isOwn: isDefaultFile }: ChosenFile,
  environment: HostEnvironment,
  findings: MutableFindings,
): Buffer | null {
  try {
    return environment.readFile(resolve(environment.cwd, path));
  } catch (error) {
    const isAbsent = error instanceof Error && 'code' in error && error.code === 'ENOENT';
    if (isDefaultFile && isAbsent) return null;
    const remedy = isDefaultFile
      ? '. Run the command as root, or select a node with --data-dir'
      : '';
    const list = isDefaultFile ? findings.problems : findings.missing;
    // Reading stops at a larger size, which is not the limit that the file must meet.
    const problem =
      error instanceof TooLarge
        ? `is longer than ${maxConfigLength} characters`
        : `cannot be read (${textOf(error)})${remedy}`;
    list.push(`${origin} ${problem}.`);
    return null;
  }
}

interface ReadFile extends ChosenFile {
  readonly bytes: Buffer;
  readonly hidesFileLocation: boolean;
}

async function readText(
  { path, origin, isOwn: isDefaultFile, bytes, hidesFileLocation }: ReadFile,
  read: (file: readonly RawOption[], findings: MutableFindings) => Reading,
  environment: HostEnvironment,
): Promise<Reading> {
  const { fromFile } = await import('./config-file.ts');
  const placeOf = hidesFileLocation ? () => 'the config file' : undefined;
  const readAs = (decode: (bytes: Buffer) => string) => {
    const findings = createFindings();
    let given: readonly RawOption[] = [];
    try {
      given = fromFile(path, decode(bytes), findings, placeOf);
    } catch (error) {
      findings.problems.push(`${origin} cannot be read: ${textOf(error)}.`);
    }
    if (!isDefaultFile && given.length + findings.problems.length === 0) {
      findings.warnings.push(`No options are set in ${placeOf?.() ?? path}.`);
    }
    const isFileBroken = given.length === 0 && findings.problems.length > 0;
    return { ...read(given, findings), isFileBroken };
  };
  const current = readAs(decodeText);
  // Released versions did not treat a lone CR as a line ending, or NUL as a sign of binary data.
  if (!/\r(?!\n)|\0/.test(bytes.toString())) return current;
  const { chooseReading } = await import('./misread-file.ts');
  return chooseReading({ path, current, former: readAs(String) }, environment);
}
