import { choice, integer, type Kind, text, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';
import { nodeSelectionFlags } from '../common-flags.ts';
import { moment } from './timeline-position.ts';

/** A switch with an optional file: `--svg` or `--svg=now.svg`. */
const svgSwitch: Kind<string> = { ...text, placeholder: null };
const assignment: Kind<string> = {
  allowed: 'KEY=VALUE, such as health-check-timeout=1m',
  placeholder: 'KEY=VALUE',
  parse: (given) => (/^[^=]+=./s.test(given) ? given : undefined),
};

export const replayFlags = {
  until: option(moment, {
    help: 'end point: an entry number, a time, or a duration from the start of the log',
    defaultNote: 'the end',
  }),
  from: option(moment, {
    help: 'start point, in the same format as --until',
    defaultNote: 'the start',
  }),
  states: option(toggle, { help: 'print one line per state transition' }),
  why: option(moment, {
    help: 'explain the state at this point: its event, facts, rule and reason',
  }),
  disagreements: option(toggle, {
    help:
      'for a log from observe mode: show where e2d would have acted differently from the other ' +
      'manager',
  }),
  svg: option(svgSwitch, {
    help: 'draw the chart with the states that are active at --until; --svg=FILE writes a file',
  }),
  chart: option(
    { ...text, placeholder: 'NAME' },
    {
      help: 'chart to draw, such as node, member or backup',
      defaultNote: 'the chart that changed state last',
    },
  ),
  format: option(choice('text', 'mermaid', 'svg', 'json'), {
    help: 'output format; mermaid and svg draw the chart',
    default: 'text',
  }),
  'what-if': option(assignment, {
    help: 'replay with a changed option, and show the first decision that differs',
  }),
  web: option(toggle, { help: 'serve a web page for the given bundles or event logs' }),
  port: option(integer(0, 65_535), {
    help: 'with --web: port to listen on, on 127.0.0.1',
    defaultNote: 'any free port',
  }),
  ...nodeSelectionFlags,
} as const;
