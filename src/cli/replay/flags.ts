import { choice, integer, type Kind, text, toggle } from '../../config/kinds.ts';
import { option } from '../../config/option.ts';
import { nodeSelectionFlags } from '../common-flags.ts';
import { moment } from './moment.ts';

/** A switch with an optional file: `--svg` or `--svg=now.svg`. */
const svgSwitch: Kind<string> = { ...text, placeholder: null };
const assignment: Kind<string> = {
  allowed: 'KEY=VALUE, such as health-check-timeout=1m',
  placeholder: 'KEY=VALUE',
  parse: (given) => (/^[^=]+=./s.test(given) ? given : undefined),
};

export const replayFlags = {
  until: option(moment, {
    group: 'Output',
    help: 'the last moment to look at: an entry, a time, or a duration from the start',
    defaultNote: 'the end',
  }),
  from: option(moment, {
    group: 'Output',
    help: 'the first moment to show and compare',
    defaultNote: 'the start',
  }),
  states: option(toggle, { group: 'Output', help: 'one line for each transition' }),
  why: option(moment, {
    group: 'Output',
    help: 'the event, facts, rule and reason behind the state at this moment',
  }),
  disagreements: option(toggle, {
    group: 'Output',
    help: 'where e2d would have acted otherwise than the manager that it ran beside, with --observe',
  }),
  svg: option(svgSwitch, {
    group: 'Output',
    help: 'the chart with the states marked that are active at --until; --svg=FILE writes a file',
  }),
  chart: option(
    { ...text, placeholder: 'NAME' },
    {
      group: 'Output',
      help: 'the chart to draw, such as node, member or backup',
      defaultNote: 'the chart that last changed its state',
    },
  ),
  format: option(choice('text', 'mermaid', 'svg', 'json'), {
    group: 'Output',
    help: 'text or json for what is said; mermaid or svg for a picture of the chart',
    default: 'text',
  }),
  'what-if': option(assignment, {
    group: 'Output',
    help: 'the same inputs under another configuration: the first decision that differs',
  }),
  web: option(toggle, {
    group: 'Output',
    help: 'serve a page that shows the given bundles or event logs',
  }),
  port: option(integer(0, 65_535), {
    group: 'Output',
    help: 'port of that page, on 127.0.0.1',
    defaultNote: 'a free one',
  }),
  ...nodeSelectionFlags,
} as const;
