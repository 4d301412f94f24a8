import { ownCharts } from '../../visualize/own-charts.ts';
import type { Invocation } from '../command.ts';
import { screenOf } from '../inspect/screen.ts';
import { isOn, refuseBadFlags } from '../own-flags.ts';
import { renderTopic, renderTopicList } from './render.ts';
import { findTopics } from './search.ts';
import { topicsOf } from './topics.ts';

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const { argument, terminal } = invocation;
  const all = topicsOf(ownCharts());
  const topics = argument === undefined ? all : findTopics(argument, all);
  if (isOn('json', invocation)) {
    terminal.out(`${JSON.stringify(topics, null, 2)}\n`);
    return 0;
  }
  const screen = screenOf({ stream: process.stdout, env: process.env });
  const lines =
    argument === undefined
      ? renderTopicList(all, screen)
      : topics.flatMap((one, index) => [...(index === 0 ? [] : ['']), ...renderTopic(one, screen)]);
  terminal.out(`${lines.join('\n')}\n`);
  return 0;
}
