import { ownCharts } from '../../node/chart-model/own-charts.ts';
import type { Invocation } from '../command.ts';
import { screenOf } from '../inspect/screen.ts';
import { isOn, isVerbose, refuseBadFlags } from '../own-flags.ts';
import { renderTopic, renderTopicList } from './render.ts';
import { findTopics } from './search.ts';
import { releasedIdOf, type Topic, topicsOf } from './topics.ts';

export async function run(invocation: Invocation): Promise<number> {
  refuseBadFlags(invocation);
  const { argument, terminal } = invocation;
  const all = topicsOf(ownCharts());
  const topics = argument === undefined ? all : findTopics(argument, all);
  if (isOn('json', invocation)) {
    terminal.out(`${JSON.stringify(topics.map(withReleasedId), null, 2)}\n`);
    return 0;
  }
  const screen = screenOf({ stream: process.stdout, env: process.env });
  const shown = isVerbose(invocation) ? topics : topics.map(withoutInternals);
  const lines =
    argument === undefined
      ? renderTopicList(all, screen)
      : shown.flatMap((one, index) => [...(index === 0 ? [] : ['']), ...renderTopic(one, screen)]);
  terminal.out(`${lines.join('\n')}\n`, 'styled');
  return 0;
}

function withReleasedId(topic: Topic): Topic {
  return { ...topic, id: releasedIdOf(topic) };
}

/** The details of a rule are internal states and transitions, which an operator rarely needs. */
function withoutInternals(topic: Topic): Topic {
  return topic.kind === 'rule' ? { ...topic, details: {} } : topic;
}
