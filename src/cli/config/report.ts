import { option } from '../../../machines/advice/wording.ts';
import type { HostEnvironment } from '../../base/config/host-environment.ts';
import { type CommandLine, examineConfig } from '../../base/config/load-config.ts';
import type { NodeConfig } from '../../base/config/node-config.ts';
import type { MutableFindings } from '../../base/config/raw-values.ts';
import { E2dError, textWithRemedy } from '../../base/errors/e2d-error.ts';
import { truncateText } from '../../base/errors/sanitize.ts';
import { say } from '../../base/errors/say.ts';
import { loadNodeConfig } from '../load-node-config.ts';
import { riskWarnings } from './risks.ts';
import { effectiveSettings, type Setting } from './settings.ts';
import { checkStart } from './start-checks.ts';

interface ConfigError {
  /** A start only warns of a tolerated error. */
  readonly kind: 'invalid' | 'rejected-flag' | 'tolerated' | 'missing';
  readonly message: string;
}

export interface ConfigReport {
  readonly file: string | null;
  readonly errors: readonly ConfigError[];
  readonly warnings: readonly string[];
  /** Empty if the config file cannot be read. */
  readonly settings: readonly Setting[];
}

/** A message may quote a value of any length. */
const maxMessageLength = 1000;

/**
 * Makes the checks of a start without changing anything. What a start would wait for, or tolerate,
 * is an error here.
 */
export async function checkConfig(
  flags: CommandLine,
  environment: HostEnvironment,
  signal: AbortSignal,
): Promise<ConfigReport> {
  const examined = await examineConfig(flags, environment);
  const { findings, file } = examined;
  // Without the file, the remaining checks would describe another node.
  const isKnown = examined.isComplete && examined.isFileBroken !== true;
  const loaded = isKnown ? examined.config : null;
  const config = loaded && (await withNodeAddress(loaded, { flags, environment, findings }));
  const flagRejections: string[] = [];
  if (config !== null) {
    findings.warnings.push(...riskWarnings(config));
    await checkStart(config, { findings, flagRejections, signal });
  }
  const tolerated = findings.tolerated.map(({ problem }) => problem);
  const errors = [
    ...findings.problems.map((message) => ({ kind: 'invalid', message }) as const),
    ...flagRejections.map((message) => ({ kind: 'rejected-flag', message }) as const),
    ...tolerated.map((message) => ({ kind: 'tolerated', message }) as const),
    ...findings.missing.map((message) => ({ kind: 'missing', message }) as const),
  ];
  const distinct = new Map(errors.map((error) => [error.message, error]));
  const shorten = (message: string) => truncateText(message, maxMessageLength);
  return {
    file,
    errors: [...distinct.values()].map(({ kind, message }) => ({
      kind,
      message: shorten(message),
    })),
    warnings: [...new Set(findings.warnings)].map(shorten),
    settings: isKnown ? effectiveSettings({ ...examined, config }) : [],
  };
}

/** Returns an error as `e2d config check` shows it. */
export function configErrorText({ kind, message }: ConfigError): string {
  return kind === 'rejected-flag' ? say`${message} Correct ${option('etcd-extra-args')}.` : message;
}

/** Like `checkConfig`, but equivalent valid files give the same report: only errors name lines. */
export async function checkConfigForComparison(
  flags: CommandLine,
  host: HostEnvironment,
  signal: AbortSignal,
): Promise<ConfigReport> {
  const environment = readingFilesOnce(host);
  const general = await checkConfig({ ...flags, hidesFileLocation: true }, environment, signal);
  const { errors } =
    general.errors.length === 0 ? general : await checkConfig(flags, environment, signal);
  return { ...general, errors, warnings: general.warnings.toSorted() };
}

/** A pipe cannot be read twice. */
function readingFilesOnce(environment: HostEnvironment): HostEnvironment {
  const files = new Map<string, Buffer>();
  const readFile = (path: string) => {
    const bytes = files.get(path) ?? environment.readFile(path);
    files.set(path, bytes);
    return bytes;
  };
  return { ...environment, readFile };
}

interface LoadContext {
  readonly flags: CommandLine;
  readonly environment: HostEnvironment;
  readonly findings: MutableFindings;
}

/** Chooses the host as a start does, because the certificates must be valid for it. */
async function withNodeAddress(
  config: NodeConfig,
  { flags, environment, findings }: LoadContext,
): Promise<NodeConfig> {
  if (findings.problems.length + findings.missing.length > 0) return config;
  try {
    return await loadNodeConfig(flags, environment);
  } catch (error) {
    if (!(error instanceof E2dError)) throw error;
    findings.problems.push(textWithRemedy(error));
    return config;
  }
}
