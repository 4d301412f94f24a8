import { realHostEnvironment } from '../../config/host-environment.ts';
import { sanitize } from '../../errors/sanitize.ts';
import type { Invocation } from '../command.ts';
import { countOf } from '../output/amounts.ts';
import { table } from '../output/table.ts';
import { isOn } from '../own-flags.ts';
import { untilStopped } from '../session.ts';
import { type ConfigReport, checkConfig } from './report.ts';

/** Exits with 2 if the configuration has errors, and with 0 otherwise. */
export function run(invocation: Invocation): Promise<number> {
  const { command, flags, terminal } = invocation;
  return untilStopped(command, async (signal) => {
    const report = await checkConfig(flags, realHostEnvironment(), signal);
    terminal.out(isOn('json', invocation) ? renderJson(report) : renderText(report));
    return report.errors.length === 0 ? 0 : 2;
  });
}

/** Equivalent valid files give the same JSON, so only errors name the file and the line. */
function renderJson({ file, errors, warnings, settings }: ConfigReport): string {
  const withoutLocation = (warning: string) =>
    warning
      .split(` in ${file}`)
      .map((part, index) => (index === 0 ? part : part.replace(/^:\d+/, '')))
      .join(' in the config file');
  const json = {
    valid: errors.length === 0,
    errors,
    warnings: warnings.map(withoutLocation).toSorted(),
    settings: Object.fromEntries(
      settings.map(({ name, value, source }) => [name, { value, source }]),
    ),
  };
  return `${JSON.stringify(json, null, 2)}\n`;
}

function renderText({ file, errors, warnings, settings }: ConfigReport): string {
  const verdict = errors.length === 0 ? 'valid' : `invalid, ${countOf(errors.length, 'error')}`;
  const warned = warnings.length === 0 ? '' : `, ${countOf(warnings.length, 'warning')}`;
  const rows = settings
    .filter(({ value }) => value !== null)
    .map(({ name, value, source, place }) => [name, place ?? source, [value].flat().join(' ')]);
  const lines = [
    `Configuration: ${verdict}${warned}`,
    `Config file:   ${file ?? 'none'}`,
    ...errors.map((error) => `Error: ${error}`),
    ...warnings.map((warning) => `Warning: ${warning}`),
    ...(rows.length === 0 ? [] : ['', ...table(['SETTING', 'SOURCE', 'VALUE'], rows)]),
  ];
  return `${lines.map(sanitize).join('\n')}\n`;
}
